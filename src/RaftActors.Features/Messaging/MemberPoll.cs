namespace RaftActors.Features.Messaging;

/// <summary>Asks some members a question and collects their reports. Every feature polls through this class.</summary>
/// <typeparam name="TReport">What is kept of an answer.</typeparam>
/// <param name="member">The member that asks.</param>
/// <param name="audience">Whose reports count. It is evaluated each time, so it may follow the membership.</param>
/// <param name="mayAsk">Who of them is sent the question; null for all.</param>
internal sealed class MemberPoll<TReport>(FeatureContext member, Func<IEnumerable<NodeId>> audience, Func<NodeId, bool>? mayAsk = null)
{
    private readonly SortedDictionary<NodeId, TReport> _reports = [];
    private (Func<bool> IsSettled, Action Then)? _repetition;
    private ReplicaMessage? _question;
    private FeatureTimer? _timer;
    private TimeSpan _begunAt;
    private long? _id;

    /// <summary>In the order of the members' IDs.</summary>
    public IReadOnlyDictionary<NodeId, TReport> Reports => _reports;

    public NodeId[] Silent => [.. audience().Where(id => !_reports.ContainsKey(id))];

    public bool IsComplete => audience().All(_reports.ContainsKey);

    public bool IsRepeating => _repetition is not null;

    public TimeSpan Age => member.Now - _begunAt;

    /// <summary>Starts a round. Reports that carry another ID are ignored from now on.</summary>
    public void Begin(long id, ReplicaMessage question)
    {
        End();
        (_id, _question, _begunAt) = (id, question, member.Now);
    }

    /// <summary>Sends the question once, also to those that have reported.</summary>
    public void AskAll() => Ask(audience());

    /// <summary>Asks the silent members at every heartbeat. The condition is checked now, then, and after each report.</summary>
    public void RepeatUntil(Func<bool> isSettled, Action then)
    {
        _repetition = (isSettled, then);
        Repeat();
    }

    /// <summary>False if the report does not belong to this round. A later report of a member replaces its earlier one.</summary>
    public bool Take(NodeId from, long id, TReport report)
    {
        if (id != _id || !audience().Contains(from))
        {
            return false;
        }

        _reports[from] = report;
        TrySettle();
        return true;
    }

    /// <summary>Forgets the round.</summary>
    public void End()
    {
        (_id, _repetition) = (null, null);
        _reports.Clear();
        _timer?.Cancel();
    }

    private void Ask(IEnumerable<NodeId> members)
    {
        foreach (NodeId id in members.Where(id => mayAsk?.Invoke(id) != false))
        {
            member.Peers.Send(id, _question!);
        }
    }

    private void Repeat()
    {
        if (!TrySettle())
        {
            Ask(Silent);
            (_timer ??= new FeatureTimer(member, Repeat)).Start(member.Options.HeartbeatInterval);
        }
    }

    private bool TrySettle()
    {
        if (_repetition is not var (isSettled, then) || !isSettled())
        {
            return false;
        }

        _repetition = null;
        _timer?.Cancel();
        then();
        return true;
    }
}
