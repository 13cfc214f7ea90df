namespace RaftActors.Protocol;

// Back-pressure: a follower whose state machine does not keep up, or whose disk is exhausted, takes no entries, and says so.
internal sealed partial class FollowerReplication
{
    /// <summary>
    /// True from when the backlog of committed but unapplied entries reaches its limit until it has shrunk to half of it. This follower
    /// normally declines new entries meanwhile.
    /// </summary>
    private bool _isBacklogFull;

    /// <summary>
    /// True while the state machine cannot continue before a later entry is committed, such as the decision to skip a command. Entries are
    /// then accepted in spite of a full backlog.
    /// </summary>
    private bool _awaitsLog;

    /// <summary>
    /// True if the leader's last message had a lower commit index than this member's, as after the leader's restart. Entries are then
    /// accepted in spite of a full backlog, because the leader has to commit one to learn the commit index.
    /// </summary>
    private bool _leaderKnowsLess;

    /// <summary>
    /// The term and token of the last append whose entries this member has declined. When there is room again, it answers that append once
    /// more, so that the leader resumes at once. Null if no such answer is due.
    /// </summary>
    private (Term Term, ulong Token)? _declinedAppend;

    /// <summary>
    /// The term in which this member has declined commands because its disk is exhausted. It reports itself as busy in that term until
    /// there is space again. Null otherwise.
    /// </summary>
    private Term? _diskExhaustedInTerm;

    /// <summary>True if this member's disk is full or exhausted. Each acknowledgement tells the leader.</summary>
    private bool IsDiskFull => _state.DiskSpace != DiskSpace.Enough;

    /// <summary>
    /// The fitness to lead that this member reports in its acknowledgements. A slow disk makes a fit member impaired, so that the leader
    /// prefers other successors.
    /// </summary>
    private Fitness ReportedFitness => _state is { Fitness: Fitness.Fit, HasSlowDisk: true } ? Fitness.Impaired : _state.Fitness;

    /// <summary>
    /// Handles progress of the state machine. If this follower had declined entries and has room again, it tells the leader without being
    /// asked. Otherwise the leader would learn that only from the reply to its next heartbeat.
    /// </summary>
    /// <param name="awaitsLog">True if the state machine cannot continue before a later entry is committed.</param>
    public void OnApplied(bool awaitsLog)
    {
        _awaitsLog = awaitsLog;
        if (_declinedAppend is not { } declined)
        {
            return;
        }

        bool isStillBusy = UpdateIsBusy();
        if (isStillBusy)
        {
            return;
        }

        _declinedAppend = null;
        if (_state.Role == Role.Follower && !_state.Leader.IsNone && _state.Term == declined.Term)
        {
            LogIndex durableMatch = LogIndex.Min(_state.MatchedThisTerm, _state.Log.DurableIndex);
            AppendEntriesReply reply = new(_state.Term, declined.Token, true, durableMatch, Applied: _state.ReportedApplied);
            _state.Promise(JournalMark.Zero, _state.Leader, reply with { Fitness = ReportedFitness, IsDiskFull = IsDiskFull });
        }
    }

    /// <summary>
    /// Updates the back-pressure state, and returns true if this follower accepts no entries now, because of its backlog or an exhausted
    /// disk. The backlog counts from when it is full until it is half empty, so that the leader is not stopped and started for every entry.
    /// </summary>
    private bool UpdateIsBusy()
    {
        _isBacklogFull = _isBacklogFull ? !_state.IsApplyQueueHalfEmpty : _state.IsApplyQueueFull;
        if (_state.DiskSpace != DiskSpace.Exhausted)
        {
            _diskExhaustedInTerm = null;
        }

        bool mustAcceptDespiteBacklog = _awaitsLog || _leaderKnowsLess;
        return (_isBacklogFull && !mustAcceptDespiteBacklog) || _diskExhaustedInTerm == _state.Term;
    }

    /// <summary>
    /// True if a follower with an exhausted disk may decline this append: it has commands of clients and no no-op. Nobody can read until a
    /// new leader's no-op is committed, so an append with one is not declined.
    /// </summary>
    private static bool CanWaitForSpace(AppendEntries message)
    {
        IEnumerable<EntryKind> kinds = message.Batches.SelectMany(static batch => batch).Select(static entry => entry.Kind);
        return kinds.Contains(EntryKind.Normal) && !kinds.Contains(EntryKind.NoOp);
    }

    /// <summary>
    /// Returns the append as it is, or without its entries and commit index if this follower is busy. It is then answered like a heartbeat,
    /// and the leader sends the entries again later.
    /// </summary>
    private AppendEntries ApplyBackPressure(AppendEntries message)
    {
        if (_state.DiskSpace == DiskSpace.Exhausted && CanWaitForSpace(message))
        {
            _diskExhaustedInTerm = _state.Term;
        }

        // A restarted leader learns what is committed only by committing an entry of its own. Until then it cannot apply or skip anything.
        _leaderKnowsLess = message.Commit < _state.CommitIndex;
        if (message.Batches.Count == 0 || !UpdateIsBusy())
        {
            return message;
        }

        _declinedAppend = (message.Term, message.Token);
#if RAFT_MUTANTS
        if (Mutants.Active == Mutant.BusyFollowerAcknowledges)
        {
            _state.Promise(JournalMark.Zero, _state.Leader, new AppendEntriesReply(_state.Term, message.Token, true, message.LastIndex));
        }

#endif
        // The leader has chosen this commit index for a log that includes the entries.
        return message with { Batches = [], Commit = LogIndex.Zero };
    }
}
