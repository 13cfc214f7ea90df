namespace RaftActors.Protocol;

// Back-pressure: a follower whose state machine does not keep up, or whose disk is exhausted, takes no entries, and says so.
internal sealed partial class FollowerReplication
{
    private bool _isBusy;
    private bool _awaitsLog;
    private bool _leaderKnowsLess;
    private (Term Term, ulong Token)? _heldUp;
    private Term? _declinedIn;

    private bool IsDiskFull => _state.DiskSpace != DiskSpace.Enough;

    private Fitness ReportedFitness => _state is { Fitness: Fitness.Fit, HasSlowDisk: true } ? Fitness.Impaired : _state.Fitness;

    /// <summary>
    /// The state machine has applied something. A leader that was told to wait is told to go on, without being asked: otherwise it would learn it with the next heartbeat only.
    /// </summary>
    public void OnApplied(bool awaitsLog)
    {
        _awaitsLog = awaitsLog;
        if (_heldUp is not { } heldUp || IsBusy())
        {
            return;
        }

        _heldUp = null;
        if (_state.Role == Role.Follower && !_state.Leader.IsNone && _state.Term == heldUp.Term)
        {
            LogIndex known = LogIndex.Min(_state.MatchedThisTerm, _state.Log.DurableIndex);
            AppendEntriesReply reply = new(_state.Term, heldUp.Token, true, known, Applied: _state.ReportedApplied);
            _state.Promise(JournalMark.Zero, _state.Leader, reply with { Fitness = ReportedFitness, IsDiskFull = IsDiskFull });
        }
    }

    /// <summary>Busy from the moment at which the queue is full until it is half empty, so that a leader is not stopped and started for every entry.</summary>
    private bool IsBusy()
    {
        _isBusy = _isBusy ? !_state.IsApplyQueueHalfEmpty : _state.IsApplyQueueFull;
        _declinedIn = _state.DiskSpace == DiskSpace.Exhausted ? _declinedIn : null;
        return (_isBusy && !_awaitsLog && !_leaderKnowsLess) || _declinedIn == _state.Term;
    }

    /// <summary>Nobody can read until a new leader's first entry is committed, so the append that brings it is always taken.</summary>
    private static bool CanWaitForSpace(AppendEntries message)
    {
        IEnumerable<EntryKind> kinds = message.Batches.SelectMany(static batch => batch).Select(static entry => entry.Kind);
        return kinds.Contains(EntryKind.Normal) && !kinds.Contains(EntryKind.NoOp);
    }

    /// <summary>While busy, an append is answered like a heartbeat, and its entries are not taken.</summary>
    private AppendEntries TakeWhatThereIsRoomFor(AppendEntries message)
    {
        if (_state.DiskSpace == DiskSpace.Exhausted && CanWaitForSpace(message))
        {
            _declinedIn = _state.Term;
        }

        // A restarted leader learns what is committed only by committing an entry of its own. Until then it cannot apply or skip anything.
        _leaderKnowsLess = message.Commit < _state.CommitIndex;
        if (message.Batches.Count == 0 || !IsBusy())
        {
            return message;
        }

        _heldUp = (message.Term, message.Token);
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
