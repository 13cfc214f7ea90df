namespace RaftActors.Protocol;

/// <summary>
/// Flow control of the whole stream (DCF: DN_FLOW_CONTROL_RPO and DN_FLOW_CONTROL_RTO): the leader takes in no more than its own state
/// machine and the slowest healthy member can keep up with.
/// </summary>
internal sealed class Pacing(RaftState state)
{
    public static bool IsOn(RaftOptions options) =>
        options.PaceLagEntries > 0 || options.PaceLagBytes > 0
        || options.PaceLagTime > TimeSpan.Zero || options.PaceApplyTime > TimeSpan.Zero;

    /// <summary>Why a leader takes in nothing now, although its log has room; null when it does.</summary>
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
            foreach (PeerProgress peer in state.Leadership!.Peers)
            {
                string? behind = WhyBehind(peer);
                if (behind is not null && peer.Flow.IsPaced && IsHealthy(peer))
                {
                    reason = behind;
                    break;
                }

                peer.Flow.IsPaced = behind is null && IsHealthy(peer);
            }
        }

        return reason is null ? null : ProposalRefusal.Overloaded;
    }

    /// <summary>
    /// Waiting for a member has an end: one that is silent, paused, being restored or that does not move at all keeps nobody waiting. When it comes back it counts from the moment on at
    /// which it has caught up.
    /// </summary>
    private bool IsHealthy(PeerProgress peer) =>
        peer.State != PeerState.InstallingSnapshot
        && !peer.Flow.IsPaused
        && !peer.IsLeaving
        && state.IsHeard(peer)
        && state.Now - peer.Flow.MovedAt < 2 * state.Options.ElectionTimeoutMax;

    private string? WhyBehind(PeerProgress peer)
    {
        RaftOptions options = state.Options;
        long entries = state.Log.Gaps.Count(peer.Match, state.Log.Last.Index);
        if (options.PaceLagEntries > 0 && entries >= options.PaceLagEntries)
        {
            return $"member {peer.Id} is {entries} entries behind (pace-lag-entries)";
        }

        if (options.PaceLagBytes > 0 && state.Log.BytesBehind(peer.Match) is long bytes && bytes >= options.PaceLagBytes)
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
