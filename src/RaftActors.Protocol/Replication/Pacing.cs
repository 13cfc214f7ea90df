namespace RaftActors.Protocol;

/// <summary>
/// Flow control for the whole stream (DCF: DN_FLOW_CONTROL_RPO and DN_FLOW_CONTROL_RTO): the leader accepts no more proposals than its own
/// state machine and the slowest healthy peer can keep up with.
/// </summary>
internal sealed class Pacing(RaftState state)
{
    /// <summary>True if any limit on the lag of peers is set, so that a slow peer can make the leader refuse proposals.</summary>
    public static bool IsOn(RaftOptions options) =>
        options.PaceLagEntries > 0 || options.PaceLagBytes > 0
        || options.PaceLagTime > TimeSpan.Zero || options.PaceApplyTime > TimeSpan.Zero;

    /// <summary>Checks whether the leader has to refuse proposals, because its own state machine or a healthy peer lags too far.</summary>
    /// <param name="reason">A text for the client that names the limit; null if none is reached.</param>
    /// <returns><see cref="ProposalRefusal.Overloaded"/>, or null if proposals are accepted.</returns>
    public ProposalRefusal? WhyTooFast(out string? reason)
    {
        reason = null;
        if (state.IsApplyQueueFull)
        {
            long behind = Math.Max(0, state.Log.Gaps.Count(state.Log.DurableIndex, state.CommitIndex));
            reason = $"the state machine has {state.Log.Gaps.Count(state.AppliedIndex, state.CommitIndex)} committed entries to apply, "
                + $"and this member's disk lacks {behind} (max-unapplied-entries, max-unapplied-bytes)";
        }
        else if (IsOn(state.Options))
        {
            reason = FindLaggingPeer();
        }

        return reason is null ? null : ProposalRefusal.Overloaded;
    }

    /// <summary>
    /// Describes the first peer that exceeds a lag limit and sets the pace; null if there is none. It also updates which peers set the
    /// pace: a peer does from when it is healthy and within the limits, for as long as it stays healthy.
    /// </summary>
    private string? FindLaggingPeer()
    {
        foreach (PeerProgress peer in state.Leadership!.Peers)
        {
            string? lag = DescribeExceededLimit(peer);
            if (lag is not null && peer.Flow.IsPaced && IsHealthy(peer))
            {
                return lag;
            }

            peer.Flow.IsPaced = lag is null && IsHealthy(peer);
        }

        return null;
    }

    /// <summary>
    /// True if the leader may slow down for this peer. A peer that is silent, paused, removed, getting a snapshot or making no progress is
    /// not waited for, because that wait might never end.
    /// </summary>
    private bool IsHealthy(PeerProgress peer) =>
        peer.State != PeerState.InstallingSnapshot
        && !peer.Flow.IsPaused
        && !peer.IsLeaving
        && state.IsHeard(peer)
        && state.Now - peer.Flow.LastProgressAt < 2 * state.Options.ElectionTimeoutMax;

    /// <summary>
    /// Describes the first lag limit that the peer has reached: entries, bytes, time, or the time that it needs to apply its backlog.
    /// Returns null if it is within all of them.
    /// </summary>
    private string? DescribeExceededLimit(PeerProgress peer)
    {
        RaftOptions options = state.Options;
        long entries = state.Log.Gaps.Count(peer.Match, state.Log.Last.Index);
        if (options.PaceLagEntries > 0 && entries >= options.PaceLagEntries)
        {
            return $"member {peer.Id} is {entries} entries behind (pace-lag-entries)";
        }

        if (options.PaceLagBytes > 0 && state.Log.BytesAfter(peer.Match) is long bytes && bytes >= options.PaceLagBytes)
        {
            return $"member {peer.Id} is {bytes} bytes behind (pace-lag-bytes)";
        }

        if (options.PaceLagTime > TimeSpan.Zero
            && peer.Flow.LagTime(peer.Match, state.Log.Last.Index, state.Now) is TimeSpan time && time >= options.PaceLagTime)
        {
            return $"member {peer.Id} has lacked entries for {time.TotalSeconds:0.0} s (pace-lag-time)";
        }

        if (options.PaceApplyTime > TimeSpan.Zero && peer.Flow.Rate is { } rate && peer.Flow.Applied < state.Log.Last.Index)
        {
            double seconds = state.Log.Gaps.Count(peer.Flow.Applied, state.Log.Last.Index) / rate;
            if (seconds >= options.PaceApplyTime.TotalSeconds)
            {
                return $"member {peer.Id} would need {seconds:0.0} s to apply what it lacks (pace-apply-time)";
            }
        }

        return null;
    }
}
