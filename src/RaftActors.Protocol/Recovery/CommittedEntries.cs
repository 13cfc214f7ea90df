namespace RaftActors.Protocol;

/// <summary>
/// What is committed stays: a leader that has another entry there leads another history, or runs on a disk that lost a part of this one.
/// Which of the two is right, no member can tell. So this one changes nothing, writes down what it knows to be committed, and stops until
/// an operator has looked.
/// </summary>
internal sealed class CommittedEntries(RaftState state, RoleTransitions roles)
{
    private (JournalMark Mark, string Reason)? _disputed;

    /// <summary>True once somebody has disputed a committed entry: this member does nothing any more.</summary>
    public bool AreDisputed { get; private set; }

    /// <summary>Looks whether an append goes on from what this member knows to be committed.</summary>
    /// <returns>False when it would take a committed entry back; then this member is about to stop.</returns>
    public bool Admit(NodeId from, AppendEntries message)
    {
        bool isNoLeader = message.Term < state.Term || (message.Term == state.Term && !state.Leader.IsNone && state.Leader != from);
        if (isNoLeader || FirstDisputed(message) is not { } index)
        {
            return true;
        }

        string own = index >= state.Log.Base.Index ? $"entry {state.Log.IdAt(index)}" : $"a snapshot that covers entry {index}";
        string reason = $"member {from}, which leads term {message.Term}, has another entry {index} than this member ({own}), "
            + $"and here entries up to {state.CommitIndex} are committed. This member keeps its log as it is and has stopped. "
            + "One of the two runs on an old copy of its disk, or on that of another cluster. "
            + "Keep the data of both, and follow 'raftactors status'";
        roles.BecomeFollower(state.Term, NodeId.None, NodeId.None, "a committed entry is disputed");
        state.Persist(state.TermState with { Committed = state.CommitIndex });
        state.StopTimers();
        _disputed = (state.LastMark, reason);
        AreDisputed = true;
        return false;
    }

    /// <summary>The disk has confirmed something: what is committed is written down, and the member may end.</summary>
    public void OnDurable()
    {
        if (_disputed is { } disputed && disputed.Mark <= state.Outbox.Durable)
        {
            _disputed = null;
            state.Emit(new Effect.CommittedEntryDisputed(disputed.Reason));
        }
    }

    private LogIndex? FirstDisputed(AppendEntries message)
    {
        if (message.Previous.Index <= state.CommitIndex && !state.Log.Matches(message.Previous))
        {
            return message.Previous.Index;
        }

        foreach (EntryBatch batch in message.Batches)
        {
            if (batch.FirstIndex > state.CommitIndex)
            {
                break;
            }

            LogIndex first = state.Log.FirstDifference(batch);
            if (first <= batch.LastIndex)
            {
                return first <= state.CommitIndex ? first : null;
            }
        }

        return null;
    }
}
