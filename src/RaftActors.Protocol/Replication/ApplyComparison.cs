namespace RaftActors.Protocol;

/// <summary>Compares a leader's state machine with those of the voters that could replace it, for one leadership.</summary>
/// <remarks>
/// An entry that takes every member long, such as a migration or a large write, also takes them unequally long, and so does the upkeep of
/// their stores afterwards. That says nothing against the leader, so it gets more time in proportion.
/// </remarks>
internal sealed class ApplyComparison(RaftState state, Succession succession)
{
    /// <summary>
    /// While one slow entry holds up the state machines of all members, the leader's own gets a grace period before it counts as lagging.
    /// That period is this many times as long as the standstill so far.
    /// </summary>
    private const int GraceFactor = 3;

    /// <summary>
    /// The longest grace period, in maximum election timeouts, that a leader gets to catch up after an entry that was slow on all members.
    /// Afterwards a lagging state machine makes it transfer leadership.
    /// </summary>
    private const int MaxGraceInTimeouts = 30;

    /// <summary>
    /// An index that another voter has applied, and the time by which the leader has to apply it too, or count as far behind.
    /// </summary>
    private (LogIndex Index, TimeSpan Deadline) _goal;

    /// <summary>
    /// The highest index that any member has applied although more is committed, and since when it has not moved; null if some member has
    /// applied everything. It detects an entry that is slow everywhere, which is not held against the leader.
    /// </summary>
    private (LogIndex Index, TimeSpan Since)? _standstill;

    /// <summary>
    /// The end of the leader's grace period: a deadline that is set for its state machine to catch up with another voter's is never
    /// earlier. It lies in the future after an entry that has taken all members long.
    /// </summary>
    private TimeSpan _graceUntil = TimeSpan.MinValue;

    /// <summary>
    /// True if the leader has not applied, within two election timeouts or the grace period, what another voter had applied before. Called
    /// at each heartbeat; it sets the next goal whenever the leader has reached the last one.
    /// </summary>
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

    /// <summary>
    /// Tracks for how long no member has got past a committed entry. From an election timeout on, it extends the leader's grace period in
    /// proportion, because an entry that is slow everywhere says nothing against the leader.
    /// </summary>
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
