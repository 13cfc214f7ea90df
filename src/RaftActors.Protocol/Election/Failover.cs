namespace RaftActors.Protocol;

/// <summary>
/// The time just after a follower has given its leader up. The other voters do so a moment earlier or later, so a refused vote is asked for
/// again soon. This changes only when a member campaigns, never how it votes.
/// </summary>
internal sealed class Failover(RaftState state)
{
    private NodeId _lost;
    private bool _isCrash;
    private int _turns;
    private TimeSpan _contactAt;
    private TimeSpan _beganAt;

    /// <summary>Until a leader is heard, and for one election timeout at most: the leader may be alive behind a broken link.</summary>
    public bool IsOn => !_lost.IsNone && state.LeaderContactAt == _contactAt && state.Now - _beganAt < state.Options.ElectionTimeoutMax;

    /// <summary>It is on, and nobody has waited for an election timeout.</summary>
    public bool IsAfterCrash => _isCrash && IsOn;

    /// <summary>The leader that was given up, whose priority nobody waits for; none if it is not on.</summary>
    public NodeId Lost => IsOn ? _lost : NodeId.None;

    /// <summary>After a crash, every voter has had its turn.</summary>
    public bool HaveAllTried => state.Now - _beganAt >= Stagger * _turns;

    /// <summary>The least pause before a new round. It grows with the time that has passed, and so with load and slow disks.</summary>
    public TimeSpan Pause => TimeSpan.FromTicks(Math.Max(state.Options.HeartbeatInterval.Ticks / 8, (state.Now - _beganAt).Ticks / 2));

    /// <summary>
    /// Between the turns of two voters: enough to connect, and for the requests of hundreds of streams to arrive. A later turn matters only
    /// if the first voter cannot campaign, because whoever refuses it for its log takes its place at once.
    /// </summary>
    private TimeSpan Stagger => state.Options.HeartbeatInterval * 2;

    /// <summary>The leader has been silent for an election timeout.</summary>
    public void BeginAfterSilence() => (_lost, _isCrash, _contactAt, _beganAt) = (state.Leader, false, state.LeaderContactAt, state.Now);

    /// <summary>The leader's process seems to have ended.</summary>
    /// <returns>How long this member waits for its turn.</returns>
    public TimeSpan BeginAfterCrash()
    {
        ElectionTurn turn = ElectionTurns.Of(state);
        BeginAfterSilence();
        (_isCrash, _turns) = (true, turn.Of);

        // A proxy or a firewall gives the same signs while the leader serves lease reads, and a candidate votes for itself.
        TimeSpan leaseEnd = state.LeaderContactAt + state.Options.ElectionTimeoutMin;
#if RAFT_MUTANTS
        leaseEnd = Mutants.Active == Mutant.CampaignAfterCrashIgnoresLease ? state.Now : leaseEnd;
#endif
        _beganAt = state.Options.LeaseReads && leaseEnd > state.Now ? leaseEnd : state.Now;
        return _beganAt - state.Now + (Stagger * turn.Number);
    }
}
