namespace RaftActors.Features.Messaging;

/// <summary>Asks some members of the stream a question and collects their reports.</summary>
/// <typeparam name="TReport">What is kept of an answer.</typeparam>
/// <param name="member">The member that asks.</param>
/// <param name="audience">Whose reports count. It is evaluated each time, so it may follow the membership.</param>
/// <param name="mayAsk">Who of them is sent the question; null for all.</param>
internal sealed class MemberPoll<TReport>(FeatureContext member, Func<IEnumerable<NodeId>> audience, Func<NodeId, bool>? mayAsk = null)
    : Poll<NodeId, TReport>(member, id => audience().Contains(id))
{
    private ReplicaMessage? _question;
    private TimeSpan _begunAt;

    public NodeId[] Silent => [.. audience().Where(id => !Reports.ContainsKey(id))];

    public bool IsComplete => audience().All(Reports.ContainsKey);

    public TimeSpan Age => member.Now - _begunAt;

    /// <summary>Starts a round. Reports that carry another ID are ignored from now on.</summary>
    public void Begin(long id, ReplicaMessage question)
    {
        Begin(id);
        (_question, _begunAt) = (question, member.Now);
    }

    /// <summary>Sends the question once, also to those that have reported.</summary>
    public void AskAll() => Ask(audience());

    /// <summary>Asks the silent members at every heartbeat, until the condition holds.</summary>
    public void RepeatUntil(Func<bool> isSettled, Action then) =>
        AskRepeatedly(() => Ask(Silent), member.Options.HeartbeatInterval, isSettled, then);

    private void Ask(IEnumerable<NodeId> members)
    {
        foreach (NodeId id in members.Where(id => mayAsk?.Invoke(id) != false))
        {
            member.Peers.Send(id, _question!);
        }
    }
}
