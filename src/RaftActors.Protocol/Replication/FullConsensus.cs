namespace RaftActors.Protocol;

/// <summary>
/// Full consensus among healthy members (NuRaft: use_full_consensus_among_healthy_members). It is safe by construction: what a quorum has
/// remains the upper bound of a commit, and this only lowers it.
/// </summary>
internal sealed class FullConsensus(RaftState state)
{
    /// <summary>Options have changed that may change at any time.</summary>
    public void Reset(Leadership leadership)
    {
        foreach (PeerProgress peer in leadership.Peers)
        {
            peer.Flow.IsWaitedFor = IsReachable(peer);
        }

        leadership.WaitsForItself = true;
        leadership.HeldBack = null;
    }

    /// <summary>What may be committed of what a quorum has: as much as every voter that is waited for has on disk, this leader included.</summary>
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
    /// With each heartbeat: who is no longer healthy is not waited for, nor who has held a commit back for an election timeout, whatever it
    /// answers. Anyone who has come back is waited for again as soon as it has what was committed a heartbeat ago: so that waiting for it
    /// does not begin with waiting until it has caught up.
    /// </summary>
    /// <param name="leadership">This leader's.</param>
    /// <param name="possible">What a quorum alone would let it commit.</param>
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

    /// <summary>It answers, and gets entries.</summary>
    private bool IsReachable(PeerProgress peer) => peer.MayBeWaitedFor && state.IsHeard(peer);
}
