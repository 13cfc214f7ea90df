namespace RaftActors.Protocol;

/// <summary>
/// Tracks the period just after a follower has given its leader up. The other voters do so a moment earlier or later, so a refused vote is
/// requested again soon. This changes only when a member campaigns, never how it votes.
/// </summary>
internal sealed class Failover(RaftState state)
{
    /// <summary>
    /// The leader that this member gave up most recently; none if it never has. During the failover that follows, no voter waits for that
    /// member because of its priority.
    /// </summary>
    private NodeId _lostLeader;

    /// <summary>
    /// True if the leader was given up because its process seemed to have ended; false if after an election timeout. After a crash, the
    /// voters campaign at short intervals instead of waiting for election timeouts.
    /// </summary>
    private bool _isCrash;

    /// <summary>
    /// The number of voters that campaign one after another, at fixed intervals, after the leader's crash. It tells when all have had their
    /// chance, so that a member that would be a poor leader may try too.
    /// </summary>
    private int _turns;

    /// <summary>
    /// The time of the last contact with a leader, as it was when this member gave its leader up. Once the member's current time of contact
    /// differs, a leader has been heard again, which ends the failover and its quick retries of votes.
    /// </summary>
    private TimeSpan _contactAt;

    /// <summary>
    /// When the failover (the period of quick election retries after the loss of a leader) began. Its end, the pause between retries and
    /// the voters' staggered campaigns count from here. After a crash this can lie in the future, at the end of a lease that the leader may
    /// still hold.
    /// </summary>
    private TimeSpan _beganAt;

    /// <summary>
    /// True during a failover: from giving a leader up until a leader is heard. It lasts one maximum election timeout at most, because the
    /// old leader may be alive behind a broken link. Meanwhile, refused vote rounds are repeated quickly.
    /// </summary>
    public bool IsActive =>
        !_lostLeader.IsNone && state.LeaderContactAt == _contactAt && state.Now - _beganAt < state.Options.ElectionTimeoutMax;

    /// <summary>
    /// True during a failover that began with evidence of the leader's crash, without waiting for an election timeout. The voters then
    /// campaign at short intervals, one after another.
    /// </summary>
    public bool IsAfterCrash => _isCrash && IsActive;

    /// <summary>The leader that was given up, so that no voter waits for it because of its priority; none outside of a failover.</summary>
    public NodeId LostLeader => IsActive ? _lostLeader : NodeId.None;

    /// <summary>The leader that was given up, for however long no leader is heard; otherwise none.</summary>
    public NodeId MissingLeader => state.LeaderContactAt == _contactAt ? _lostLeader : NodeId.None;

    /// <summary>
    /// True once enough time has passed since the leader's crash for every voter to have begun its staggered campaign. A member that would
    /// be a poor leader, for example because its disk is slow, campaigns only then.
    /// </summary>
    public bool HaveAllTried => state.Now - _beganAt >= Stagger * _turns;

    /// <summary>
    /// The minimum pause before another vote round during a failover, the period just after this member has given its leader up. It grows
    /// with the time that has passed, and so adapts to load and slow disks.
    /// </summary>
    public TimeSpan RetryDelay => TimeSpan.FromTicks(Math.Max(state.Options.HeartbeatInterval.Ticks / 8, (state.Now - _beganAt).Ticks / 2));

    /// <summary>
    /// The delay between the campaigns of two voters after a crash: enough to connect, and for the requests of hundreds of streams to
    /// arrive. A later turn matters only if the first voter cannot campaign, because a voter that refuses it for its log campaigns at once.
    /// </summary>
    private TimeSpan Stagger => state.Options.HeartbeatInterval * 2;

    /// <summary>
    /// Begins a failover because the leader has been silent for an election timeout. The values recorded here steer the election that
    /// follows: refused votes are retried quickly, no voter waits for the lost leader because of its priority, and the failover ends when a
    /// leader is heard, or after the maximum election timeout.
    /// </summary>
    public void BeginAfterSilence()
    {
        _lostLeader = state.Leader;
        _isCrash = false;
        _contactAt = state.LeaderContactAt;
        _beganAt = state.Now;
    }

    /// <summary>
    /// Begins a failover because the leader's process seems to have ended. The voters do not wait for an election timeout then, but
    /// campaign one after another in an agreed order.
    /// </summary>
    /// <returns>
    /// How long this member waits before it campaigns: until any lease has ended, and the voters before it have had their turns.
    /// </returns>
    public TimeSpan BeginAfterCrash()
    {
        ElectionTurn turn = ElectionTurns.Of(state);
        BeginAfterSilence();
        _isCrash = true;
        _turns = turn.Of;

        // A proxy or a firewall can look like a crash while the leader still serves lease reads. A candidate votes for itself, so it has to
        // wait for the end of the lease like any voter.
        TimeSpan leaseEnd = state.LeaderContactAt + state.Options.ElectionTimeoutMin;
#if RAFT_MUTANTS
        leaseEnd = Mutants.Active == Mutant.CampaignAfterCrashIgnoresLease ? state.Now : leaseEnd;
#endif
        _beganAt = state.Options.LeaseReads && leaseEnd > state.Now ? leaseEnd : state.Now;
        return _beganAt - state.Now + (Stagger * turn.Number);
    }
}
