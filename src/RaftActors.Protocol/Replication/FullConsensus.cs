namespace RaftActors.Protocol;

/// <summary>
/// Makes a leader commit only what all healthy voters have on disk (NuRaft: use_full_consensus_among_healthy_members). It is safe by
/// construction: what a quorum has remains the upper bound of a commit, and this class only lowers it.
/// </summary>
internal sealed class FullConsensus(RaftState state)
{
    /// <summary>
    /// Resets which members a commit waits for under full consensus, after the options have changed: every reachable peer, and the leader's
    /// own disk.
    /// </summary>
    public void Reset(Leadership leadership)
    {
        foreach (PeerProgress peer in leadership.Peers)
        {
            peer.Flow.IsWaitedFor = IsReachable(peer);
        }

        leadership.WaitsForItself = true;
        leadership.HeldBack = null;
    }

    /// <summary>
    /// Lowers the index that a <paramref name="quorum"/> has on disk to the one that every healthy voter has, including the leader. Returns
    /// it unchanged if full consensus is off.
    /// </summary>
    public LogIndex HeldByAllWaitedFor(Leadership leadership, LogIndex quorum)
    {
        if (!state.Options.FullConsensus)
        {
            return quorum;
        }

#if RAFT_MUTANTS
        if (Mutants.Active == Mutant.FullConsensusOfQuorum)
        {
            return quorum;
        }

        LogIndex all = Mutants.Active == Mutant.FullConsensusWithoutQuorum ? state.Log.DurableIndex : quorum;
#else
        LogIndex all = quorum;
#endif
        if (leadership.WaitsForItself && state.Membership.IsVoter(state.Self))
        {
            all = LogIndex.Min(all, state.Log.DurableIndex);
        }

        foreach (PeerProgress peer in leadership.Peers)
        {
            if (peer.Flow.IsWaitedFor && IsReachable(peer) && state.Membership.IsVoter(peer.Id))
            {
                all = LogIndex.Min(all, peer.Match);
            }
        }

        return all;
    }

    /// <summary>
    /// Updates at each heartbeat which voters a commit waits for. A voter is dropped if it is unhealthy, or has held a commit back for an
    /// election timeout. It is waited for again only once it has what was committed a heartbeat ago, so that commits do not wait while it
    /// catches up.
    /// </summary>
    /// <param name="leadership">This leader's state.</param>
    /// <param name="possible">The index that a quorum alone would let the leader commit.</param>
    public void Review(Leadership leadership, LogIndex possible)
    {
        foreach (PeerProgress peer in leadership.Peers)
        {
            bool hasCaughtUp = peer.State == PeerState.Replicating && peer.Match >= leadership.CommittedBefore;
            peer.Flow.IsWaitedFor = IsReachable(peer) && (peer.Flow.IsWaitedFor || hasCaughtUp);
        }

        leadership.WaitsForItself |= state.Log.DurableIndex >= leadership.CommittedBefore;
        if (leadership.HeldBack is not { } held || held.Index <= state.CommitIndex)
        {
            leadership.HeldBack = possible > state.CommitIndex ? (possible, state.Now) : null;
        }
        else if (state.Now - held.Since >= state.Options.ElectionTimeoutMin)
        {
            foreach (PeerProgress peer in leadership.Peers)
            {
                peer.Flow.IsWaitedFor &= peer.Match >= held.Index;
            }

            leadership.WaitsForItself &= state.Log.DurableIndex >= held.Index;
            leadership.HeldBack = null;
        }
    }

    /// <summary>True if commits may wait for the peer under full consensus: it was heard recently, and is being sent entries.</summary>
    private bool IsReachable(PeerProgress peer) => peer.MayBeWaitedFor && state.IsHeard(peer);
}
