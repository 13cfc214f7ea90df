namespace RaftActors.Protocol;

/// <summary>Compares a leader's state machine with those of the voters that could replace it, for one leadership.</summary>
/// <remarks>
/// An entry that takes every member long, such as a migration or a large write, also takes them unequally long, and so does the upkeep of
/// their stores afterwards. That says nothing against the leader, so it gets more time in proportion.
/// </remarks>
internal sealed class ApplyComparison(RaftState state, Succession succession)
{
    private const int GraceFactor = 3;
    private const int MaxGraceInTimeouts = 30;

    // What another voter has applied, and by when the leader has to have done so.
    private (LogIndex Index, TimeSpan Deadline) _goal;

    // Since when no member has got beyond this index, although more is committed.
    private (LogIndex Index, TimeSpan Since)? _standstill;
    private TimeSpan _graceUntil = TimeSpan.MinValue;

    /// <summary>With each heartbeat: whether the leader has been behind another voter for two election timeouts, and any grace.</summary>
    public bool IsLeaderFarBehind(Leadership leadership)
    {
        LogIndex byOthers = LogIndex.Zero;
        foreach (PeerProgress peer in leadership.Peers)
        {
            byOthers = succession.MayLead(peer) ? LogIndex.Max(byOthers, peer.Flow.LastApplied) : byOthers;
        }

        WatchStandstill(LogIndex.Max(byOthers, state.AppliedIndex));
        if (state.AppliedIndex < _goal.Index)
        {
            return state.Now >= _goal.Deadline;
        }

        TimeSpan deadline = state.Now + (2 * state.Options.ElectionTimeoutMax);
        _goal = (byOthers, deadline > _graceUntil ? deadline : _graceUntil);
        return false;
    }

    private void WatchStandstill(LogIndex highestApplied)
    {
        if (highestApplied >= state.CommitIndex)
        {
            _standstill = null;
        }
        else if (_standstill is not { } standstill || standstill.Index != highestApplied)
        {
            _standstill = (highestApplied, state.Now);
        }
        else if (state.Now - standstill.Since >= state.Options.ElectionTimeoutMax)
        {
            TimeSpan grace = GraceFactor * (state.Now - standstill.Since);
            TimeSpan limit = MaxGraceInTimeouts * state.Options.ElectionTimeoutMax;
            TimeSpan until = state.Now + (grace < limit ? grace : limit);
            _graceUntil = until > _graceUntil ? until : _graceUntil;
        }
    }
}
