namespace RaftActors.Protocol;

/// <summary>
/// Decides which peers could take over from a leader, and which of them is best. Transfers, priorities, balancing, shutdown and leaders
/// that cannot serve all use these rules.
/// </summary>
internal sealed class Succession(RaftState state)
{
    /// <summary>
    /// True if the peer is a full voter whose state machine runs and that is not shutting down, as far as the leader knows.
    /// </summary>
    public bool MayLead(PeerProgress peer) => IsElectable(peer) && peer.Flow.Fitness != Fitness.Stopped;

    /// <summary>
    /// True if the peer would serve clients as soon as it led: it may lead, is reachable, and its state machine keeps up with the leader's.
    /// </summary>
    public bool CanServe(Leadership leadership, PeerProgress peer) => MayLead(peer) && state.IsHeard(peer) && KeepsUp(leadership, peer);

    /// <summary>
    /// True if the peer can serve, is replicating normally, and has reported no trouble. A leader that still works transfers leadership
    /// only to such a peer.
    /// </summary>
    public bool IsFit(Leadership leadership, PeerProgress peer) =>
        CanServe(leadership, peer)
        && peer is { State: PeerState.Replicating, Flow: { Fitness: Fitness.Fit, IsHeld: false, IsDiskFull: false } };

    /// <summary>
    /// True if the peer acknowledges appends within twice the time of the fastest voter plus a heartbeat interval, and its disk is neither
    /// clearly slower than the others' nor too slow for an election. A transfer that clients must not notice goes only to such a peer.
    /// </summary>
    public bool IsPrompt(Leadership leadership, PeerProgress peer)
    {
        TimeSpan quickest = peer.InFlight.AnswerTime;
        foreach (PeerProgress other in leadership.Peers)
        {
            if (other.InFlight.AnswerTime > TimeSpan.Zero && other.InFlight.AnswerTime < quickest && IsElectable(other))
            {
                quickest = other.InFlight.AnswerTime;
            }
        }

        TimeSpan limit = (2 * quickest) + state.Options.HeartbeatInterval;
        bool answersInTime = peer.InFlight.AnswerTime <= limit && !peer.IsStalled(state.Now, limit);
        return answersInTime && HasFastDisk(leadership, peer) && !IsTooSlowToElect(peer);
    }

    /// <summary>
    /// True if the peer's latest append is recent, and took half an election timeout or more. An election needs two writes in a row, the
    /// candidate's vote and a voter's, so with such disks clients would notice it.
    /// </summary>
    public bool IsTooSlowToElect(PeerProgress peer) =>
        HasAnsweredRecently(peer) && peer.InFlight.LatestAnswerTime >= state.Options.ElectionTimeoutMin / 2;

    /// <summary>
    /// True unless the peer's disk has recently been clearly slower than another voter's. Its network round trip does not count. The leader
    /// has to judge that, because a member that has not led since its start does not report a slow disk itself.
    /// </summary>
    public bool HasFastDisk(Leadership leadership, PeerProgress peer)
    {
        TimeSpan diskTime = RecentAnswerTime(peer) - (peer.RoundTrip.Estimate ?? TimeSpan.Zero);
        foreach (PeerProgress other in leadership.Peers)
        {
            TimeSpan otherTime = RecentAnswerTime(other);
            bool isComparable = other != peer && IsElectable(other) && state.IsHeard(other) && otherTime > TimeSpan.Zero;
            if (isComparable && diskTime >= OwnWrites.LimitFor(state.Options, otherTime) + (state.Options.HeartbeatInterval / 4))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Returns the best successor by <see cref="Rank"/> among the peers that may lead; null if there is none.</summary>
    /// <param name="leadership">This leader's state.</param>
    /// <param name="qualifies">A further condition on the peer; null for none.</param>
    public PeerProgress? Best(Leadership leadership, Func<PeerProgress, bool>? qualifies = null)
    {
        PeerProgress? best = null;
        foreach (PeerProgress peer in leadership.Peers)
        {
            bool isCandidate = MayLead(peer) && (qualifies is null || qualifies(peer));
            if (isCandidate && (best is null || Rank(leadership, peer).CompareTo(Rank(leadership, best)) > 0))
            {
                best = peer;
            }
        }

        return best;
    }

    /// <summary>True if a reachable peer may lead, and the reachable voters could elect it without this member's vote.</summary>
    public bool IsReplaceable(Leadership leadership)
    {
        Dictionary<NodeId, bool> votes = [];
        foreach (PeerProgress peer in leadership.Peers)
        {
            votes[peer.Id] = state.IsHeard(peer) && !peer.IsAnotherIncarnation;
        }

        return Best(leadership, state.IsHeard) is not null && JointQuorum.Count(state.Membership, votes) == QuorumOutcome.Won;
    }

    /// <summary>True if the peer is a full voter (neither a learner nor log-only) that has not lost its journal.</summary>
    public bool IsElectable(PeerProgress peer) =>
        state.Membership.Find(peer.Id) is { Kind: MemberKind.Voter } && !peer.IsAnotherIncarnation;

    /// <summary>True if the peer has acknowledged the leader's last entry, so that no voter refuses it for an outdated log.</summary>
    public bool HasWholeLog(PeerProgress peer) => peer.Match == state.Log.Last.Index;

    /// <summary>Returns the peer's average time to acknowledge an append; zero if the last measurement is old.</summary>
    private TimeSpan RecentAnswerTime(PeerProgress peer) => HasAnsweredRecently(peer) ? peer.InFlight.AnswerTime : TimeSpan.Zero;

    /// <summary>False if the peer last acknowledged an append so long ago that its disk may have recovered since.</summary>
    private bool HasAnsweredRecently(PeerProgress peer) => state.Now - peer.InFlight.AnsweredAt < 5 * state.Options.ElectionTimeoutMax;

    /// <summary>
    /// True if the peer's state machine keeps up: it had applied what the leader had applied one or two heartbeats before the answered
    /// message.
    /// </summary>
    private static bool KeepsUp(Leadership leadership, PeerProgress peer)
    {
#if RAFT_MUTANTS
        if (Mutants.Active == Mutant.TransferIgnoresBacklog)
        {
            return true;
        }

#endif
        return peer.Flow.LastApplied >= leadership.Applied.Before(peer.Flow.LastToken);
    }

    /// <summary>
    /// Returns the key by which successors are compared; higher is better. In order of weight: it can serve, is reachable, is fitter, has
    /// the longer log, has the higher priority, and was heard more recently.
    /// </summary>
    private (bool, bool, int, long, int, long) Rank(Leadership leadership, PeerProgress peer) =>
    (
        CanServe(leadership, peer),
        state.IsHeard(peer),
        -(int)peer.Flow.Fitness,
        peer.Match.Value,
        state.Membership.Find(peer.Id)!.Priority,
        peer.LastHeard.Ticks
    );
}
