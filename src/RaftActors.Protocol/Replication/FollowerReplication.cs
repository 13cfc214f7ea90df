namespace RaftActors.Protocol;

/// <summary>
/// The follower's side of log replication (Raft paper section 5.3 and figure 2): checks appends against the log, stores their entries,
/// acknowledges them once they are durable, and advances the commit index.
/// </summary>
internal sealed partial class FollowerReplication
{
    private readonly RaftState _state;
    private readonly RoleTransitions _roles;

    public FollowerReplication(RaftState state, RoleTransitions roles)
    {
        _state = state;
        _roles = roles;
    }

    /// <summary>
    /// Handles an append or a heartbeat. It is rejected if its term is stale, or the log lacks its previous entry. Otherwise its entries
    /// are appended and acknowledged, unless this member has no room for them, and the commit index advances.
    /// </summary>
    /// <returns>False if the message is invalid, because another member leads its term.</returns>
    public bool OnAppendEntries(NodeId from, AppendEntries message)
    {
        // "Reply false if term < currentTerm": the stale leader learns of the newer term and steps down.
        if (message.Term < _state.Term)
        {
            Refuse(from, message, default);
            return true;
        }

        // "At most one leader can be elected in a given term": anyone who claims to be a second one is not believed.
        bool isSecondLeader = message.Term == _state.Term && !_state.Leader.IsNone && _state.Leader != from;
        if (isSecondLeader)
        {
            return false;
        }

        AcceptLeader(from, message.Term);
        _state.HeardOfCommit(message.Commit);
        if (!_state.Log.Matches(message.Previous))
        {
            Refuse(from, message, ConflictSearch.HintFor(_state.Log, message.Previous, _state.CommitIndex));
            return true;
        }

        message = ApplyBackPressure(message);
        Append(message);
        if (message.Token != AppendEntries.NoAnswer)
        {
            Acknowledge(from, message);
        }

        // Entries after the last one of this message are not known to match: "min(leaderCommit, index of last new entry)".
#if RAFT_MUTANTS
        if (Mutants.Active == Mutant.CommitWithoutMin)
        {
            _state.AdvanceCommit(LogIndex.Min(message.Commit, _state.Log.Last.Index));
        }

#endif
        _state.AdvanceCommit(LogIndex.Min(message.Commit, message.LastIndex));
        _state.Forgotten.OnAppendAccepted();
        if (message.Quiesces && IsReadyToQuiesce(message))
        {
            _state.Clock.Stop();
            _state.Quiescence.Begin(_state.Term, [from], isComplete: true);
        }

        return true;
    }

    /// <summary>
    /// Recognizes the sender of an append or a snapshot as the leader of <paramref name="term"/>. This member becomes its follower if it is
    /// not yet, wakes up if it was quiesced (idle, with its timers stopped), and postpones its election timeout.
    /// </summary>
    public void AcceptLeader(NodeId from, Term term)
    {
        if (term > _state.Term || _state.Role != Role.Follower)
        {
            _roles.BecomeFollower(term, from, NodeId.None, $"member {from} leads");
        }
        else if (_state.Leader != from)
        {
            _roles.Follow(from, $"member {from} leads");
        }

        if (_state.Quiescence.End(_state.Now))
        {
            _state.Clock.Restart(_state.Now, ElectionTurns.Of(_state));
        }

        _state.WasRemoved = false;
        _state.LeaderHeardAt = _state.Now;
        _state.LeaderContactAt = _state.Now;
        _state.Clock.HeardLeader(_state.Now);
    }

    /// <summary>
    /// Persists the entries of the message that the log lacks. A late or duplicate append finds all of them there and changes nothing. Only
    /// a real conflict truncates the log (Raft paper section 5.3, "existing entry conflicts with a new one").
    /// </summary>
    private void Append(AppendEntries message)
    {
        for (int i = 0; i < message.Batches.Count; i++)
        {
            EntryBatch batch = message.Batches[i];
            LogIndex first = _state.Log.FirstDifference(batch);
#if RAFT_MUTANTS
            if (Mutants.Active == Mutant.TruncateOnEveryAppend)
            {
                first = LogIndex.Max(batch.FirstIndex, _state.CommitIndex.Next);
            }

#endif
            if (first <= batch.LastIndex)
            {
                _state.Persist(new EntriesAppended(batch.From(first)));
            }
        }

        _state.MatchedUpTo(message.LastIndex);
    }

    /// <summary>
    /// Acknowledges a message as soon as its last entry is on disk, which for a heartbeat is usually at once. The reply covers everything
    /// that matches the leader's log and is durable by now, so it also makes up for lost replies.
    /// </summary>
    private void Acknowledge(NodeId to, AppendEntries message)
    {
        LogIndex durableMatch = LogIndex.Min(_state.MatchedThisTerm, _state.Log.DurableIndex);
        LogIndex acknowledged = LogIndex.Max(message.LastIndex, durableMatch);
        bool isBusy = UpdateIsBusy();
        AppendEntriesReply reply = new(_state.Term, message.Token, true, acknowledged, Applied: _state.ReportedApplied, Busy: isBusy)
        {
            MayQuiesce = IsReadyToQuiesce(message),
            Fitness = ReportedFitness,
            IsDiskFull = IsDiskFull,
        };
        _state.Promise(_state.Log.MarkOf(message.LastIndex), to, reply);
    }

    /// <summary>
    /// True if this follower is ready to quiesce (stop its election timer while the stream is idle): the option is set, it is an
    /// established member, its log ends where the message does, and all of it is committed and applied.
    /// </summary>
    private bool IsReadyToQuiesce(AppendEntries message) =>
        _state.Options.QuiesceAfter > TimeSpan.Zero
        && message.LastIndex == _state.Log.Last.Index
        && message.Commit >= message.LastIndex
        && _state.AppliedIndex == message.LastIndex
        && !_state.IsJoining;

    /// <summary>
    /// Rejects an append, once this member's term is durable. The reply names the end of this log and a <paramref name="hint"/> at the
    /// conflicting term, so that the leader knows where to try next.
    /// </summary>
    private void Refuse(NodeId to, AppendEntries message, EntryId hint) =>
        _state.Promise(JournalMark.Zero, to, new AppendEntriesReply(_state.Term, message.Token, false, _state.Log.Last.Index, hint));
}
