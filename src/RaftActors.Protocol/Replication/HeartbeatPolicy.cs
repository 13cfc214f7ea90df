namespace RaftActors.Protocol;

/// <summary>
/// Decides when a leader sends its own heartbeats. Two nodes with several common streams exchange one node heartbeat for all of them
/// (<see cref="RaftInput.PeerAlive"/>). While those show that leader and followers are alive, the leader checks less often, and sends its
/// own heartbeat only to learn something from a follower.
/// </summary>
internal sealed class HeartbeatPolicy(RaftState state, AppendSender sender)
{
    /// <summary>
    /// From this many batches in a heartbeat interval, the leader keeps sending its own heartbeats. They add little to that load, and
    /// <see cref="SendPolicy"/> needs their measurements.
    /// </summary>
    private const int ManyBatches = 20;

    /// <summary>
    /// Sends a round of the leader's heartbeats. They go to all peers, or only to those that need one if node heartbeats (one for all
    /// streams of a node) can be relied on to keep the followers from campaigning.
    /// </summary>
    public void Send(Leadership leadership)
    {
        leadership.ReliesOnNodeHeartbeats = MayRelyOnNodeHeartbeats(leadership);
        foreach (PeerProgress peer in leadership.Peers)
        {
            if (!leadership.ReliesOnNodeHeartbeats || NeedsHeartbeat(leadership, peer))
            {
                sender.SendHeartbeat(leadership, peer);
                peer.Unanswered++;
            }
        }

        leadership.FirstTokenSinceHeartbeat = leadership.NextToken;
    }

    /// <summary>
    /// Schedules the next round of heartbeats. While the leader relies on node heartbeats (one for all streams of a node), the interval is
    /// a minimum election timeout. It is half of that if a peer is absent, which has to hear this leader soon after its return, or it
    /// campaigns.
    /// </summary>
    public void StartTimer(Leadership leadership)
    {
        bool isAnyAbsent = false;
        foreach (PeerProgress peer in leadership.Peers)
        {
            isAnyAbsent |= !NodeHeartbeats.IsFresh(state, peer.AliveAt);
        }

        TimeSpan longInterval = state.Options.ElectionTimeoutMin / (isAnyAbsent ? 2 : 1);
        state.Timers.Start(RaftTimer.Heartbeat, leadership.ReliesOnNodeHeartbeats ? longInterval : state.Options.HeartbeatInterval);
    }

    /// <summary>
    /// True if node heartbeats (one for all streams of a node) can replace this leader's frequent ones. They must cover every reachable
    /// peer, and nothing may need prompt answers: no lease, full consensus, lag limit, transfer, membership change, trouble of the leader,
    /// or high write rate.
    /// </summary>
    public bool MayRelyOnNodeHeartbeats(Leadership leadership) =>
        AreReachablePeersCovered(leadership)
        && state.Options is { LeaseReads: false, FullConsensus: false }
        && !Pacing.IsOn(state.Options)
        && state.Fitness == Fitness.Fit
        && leadership is { Transfer: null, Change: null, IsHealing: false, Writes.IsOverdue: false }
        && leadership.Rate.PerSecond * state.Options.HeartbeatInterval.TotalSeconds < ManyBatches
        && state.Options.ElectionTimeoutMin > 2 * state.Options.HeartbeatInterval;

    /// <summary>
    /// True if every reachable peer, and at least one, is replicating normally and was named by a recent heartbeat of its node. Absent
    /// peers do not matter. They only need a chance to return, and frequent heartbeats of a thousand streams to a dead node would be
    /// wasted.
    /// </summary>
    private bool AreReachablePeersCovered(Leadership leadership)
    {
        bool isAnyCovered = false;
        foreach (PeerProgress peer in leadership.Peers)
        {
            bool isCovered = peer.AliveAt > state.Now - state.Options.ElectionTimeoutMin
                && peer is { State: PeerState.Replicating, IsLeaving: false, Flow.IsHeld: false };
            if (!isCovered && state.IsHeard(peer))
            {
                return false;
            }

            isAnyCovered |= isCovered;
        }

        return isAnyCovered;
    }

    /// <summary>
    /// True if a peer needs the leader's own heartbeat although node heartbeats (one for all streams of a node) are relied on. It does if
    /// its node is silent, something may have been lost, reads wait for confirmation, or its answer would bring news, such as how far it
    /// has applied.
    /// </summary>
    private bool NeedsHeartbeat(Leadership leadership, PeerProgress peer)
    {
        bool hasJustAnswered = peer.AnsweredToken >= leadership.FirstTokenSinceHeartbeat;

        // A stream that should have quiesced by now waits for something, perhaps for news from this peer.
        bool hasNoNews = peer is { MayQuiesce: true, Flow: { Fitness: Fitness.Fit, IsDiskFull: false } }
            && peer.Match == state.Log.Last.Index
            && peer.Flow.LastApplied >= state.CommitIndex
            && state.Now - leadership.LastActivityAt < state.Options.QuiesceAfter;
        return !NodeHeartbeats.IsFresh(state, peer.AliveAt)
            || peer.State != PeerState.Replicating
            || peer.IsStalled(state.Now, state.Options.HeartbeatInterval)
            || leadership.Reads.Count > 0
            || !(hasJustAnswered || hasNoNews);
    }
}
