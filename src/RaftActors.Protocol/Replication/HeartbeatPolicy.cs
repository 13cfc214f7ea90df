namespace RaftActors.Protocol;

/// <summary>
/// When a leader sends its own heartbeats. Where node heartbeats show that leader and followers are alive
/// (<see cref="RaftInput.PeerAlive"/>), it sends one only to learn something from a follower, and looks for that less often.
/// </summary>
internal sealed class HeartbeatPolicy(RaftState state, AppendSender sender)
{
    /// <summary>Beside so many batches in a heartbeat interval, heartbeats cost nothing, and <see cref="SendPolicy"/> needs them.</summary>
    private const int ManyBatches = 20;

    public void Send(Leadership leadership)
    {
        leadership.ReliesOnNodeHeartbeats = MayRely(leadership);
        foreach (PeerProgress peer in leadership.Peers)
        {
            if (!leadership.ReliesOnNodeHeartbeats || IsNeeded(leadership, peer))
            {
                sender.SendHeartbeat(leadership, peer);
                peer.Unanswered++;
            }
        }

        leadership.FirstTokenSinceHeartbeat = leadership.NextToken;
    }

    /// <summary>A peer that is away has to hear of this leader soon after its return, or it campaigns.</summary>
    public void StartTimer(Leadership leadership)
    {
        bool isAnyAway = false;
        foreach (PeerProgress peer in leadership.Peers)
        {
            isAnyAway |= !NodeHeartbeats.IsFresh(state, peer.AliveAt);
        }

        TimeSpan longInterval = state.Options.ElectionTimeoutMin / (isAnyAway ? 2 : 1);
        state.Timers.Start(RaftTimer.Heartbeat, leadership.ReliesOnNodeHeartbeats ? longInterval : state.Options.HeartbeatInterval);
    }

    public bool MayRely(Leadership leadership)
    {
        bool isAnyCovered = false;
        foreach (PeerProgress peer in leadership.Peers)
        {
            bool isCovered = peer.AliveAt > state.Now - state.Options.ElectionTimeoutMin
                && peer is { State: PeerState.Replicating, IsLeaving: false, Flow.IsHeld: false };

            // An absent peer needs only the chance to come back. Its node may have had a thousand streams.
            if (!isCovered && state.IsHeard(peer))
            {
                return false;
            }

            isAnyCovered |= isCovered;
        }

        return isAnyCovered
            && state.Options is { LeaseReads: false, FullConsensus: false }
            && !Pacing.IsOn(state.Options)
            && state.Fitness == Fitness.Fit
            && leadership is { Transfer: null, Change: null, IsHealing: false, Writes.IsOverdue: false }
            && leadership.Rate.PerSecond * state.Options.HeartbeatInterval.TotalSeconds < ManyBatches
            && state.Options.ElectionTimeoutMin > 2 * state.Options.HeartbeatInterval;
    }

    /// <summary>A heartbeat repairs what was lost, and its answer says how far the follower has applied.</summary>
    private bool IsNeeded(Leadership leadership, PeerProgress peer)
    {
        bool hasJustAnswered = peer.AnsweredToken >= leadership.FirstTokenSinceHeartbeat;

        // A stream that should have quiesced by now waits for something, perhaps for news from this peer.
        bool hasNoNews = peer is { MayQuiesce: true, Flow: { Fitness: Fitness.Fit, IsDiskFull: false } }
            && peer.Match == state.Log.Last.Index
            && peer.Flow.LastApplied >= state.CommitIndex
            && state.Now - leadership.BusyAt < state.Options.QuiesceAfter;
        return !NodeHeartbeats.IsFresh(state, peer.AliveAt)
            || peer.State != PeerState.Replicating
            || peer.IsStalled(state.Now, state.Options.HeartbeatInterval)
            || leadership.Reads.Count > 0
            || !(hasJustAnswered || hasNoNews);
    }
}
