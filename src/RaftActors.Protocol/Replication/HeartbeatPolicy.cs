namespace RaftActors.Protocol;

/// <summary>
/// When a leader sends its own heartbeats. Where node heartbeats show that leader and followers are alive
/// (<see cref="RaftInput.PeerAlive"/>), it sends one only to learn something from a follower, and looks for that less often.
/// </summary>
internal sealed class HeartbeatPolicy(RaftState state, AppendSender sender)
{
    /// <summary>Beside so many batches in a heartbeat interval, heartbeats cost nothing, and <see cref="SendPolicy"/> needs them.</summary>
    private const int ManyBatches = 20;

    private TimeSpan LongInterval => state.Options.ElectionTimeoutMin / 2;

    public void Send(Leadership leadership)
    {
        leadership.ReliesOnNodeHeartbeats = MayRely(leadership);
        foreach (PeerProgress peer in leadership.Peers)
        {
            if (!leadership.ReliesOnNodeHeartbeats || IsNeeded(leadership, peer))
            {
                sender.SendHeartbeat(leadership, peer);
            }
        }

        leadership.FirstTokenSinceHeartbeat = leadership.NextToken;
    }

    public void StartTimer(Leadership leadership) =>
        state.Timers.Start(RaftTimer.Heartbeat, leadership.ReliesOnNodeHeartbeats ? LongInterval : state.Options.HeartbeatInterval);

    /// <summary>At the end of every step of a leader: whatever needs prompt heartbeats does not wait for the long interval.</summary>
    public void Continue(Leadership leadership)
    {
        if (leadership.ReliesOnNodeHeartbeats && !state.Quiescence.IsOn && !MayRely(leadership))
        {
            leadership.ReliesOnNodeHeartbeats = false;
            StartTimer(leadership);
        }
    }

    private bool MayRely(Leadership leadership)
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
            && leadership is { Transfer: null, Change: null }
            && leadership.Rate.PerSecond * state.Options.HeartbeatInterval.TotalSeconds < ManyBatches
            && LongInterval > state.Options.HeartbeatInterval;
    }

    /// <summary>A heartbeat repairs what was lost, and its answer says how far the follower has applied.</summary>
    private bool IsNeeded(Leadership leadership, PeerProgress peer)
    {
        bool hasJustAnswered = peer.AnsweredToken >= leadership.FirstTokenSinceHeartbeat;
        bool hasEverything = peer.MayQuiesce && peer.Match == state.Log.Last.Index && peer.Flow.LastApplied >= state.CommitIndex;
        return peer.AliveAt <= state.Now - LongInterval
            || peer.State != PeerState.Replicating
            || peer.IsStalled(state.Now, state.Options.HeartbeatInterval)
            || leadership.Reads.Count > 0
            || !(hasJustAnswered || hasEverything);
    }
}
