namespace RaftActors.Protocol;

/// <summary>
/// A leader's side of quiescence: an idle stream stops its heartbeats and timers (CockroachDB: quiescent ranges; TiKV: hibernated regions).
/// </summary>
internal sealed class LeaderQuiescence(RaftState state, AppendSender sender)
{
    /// <summary>
    /// How many times the interval between heartbeats to the absent peers of a quiesced (idle) stream may double while they do not answer.
    /// </summary>
    private const int MaxDoublings = 4;

    /// <summary>
    /// Notes a request to this leader, or news from a follower. That restarts the idle time, and wakes the stream if it is quiesced.
    /// </summary>
    public void OnActivity(Leadership leadership)
    {
        leadership.LastActivityAt = state.Now;
        if (state.Quiescence.IsOn)
        {
            Resume(leadership, NodeId.None);
        }
    }

    /// <summary>
    /// True if the leader has so far counted the peer as reachable. A transport reports an unreachable peer again after every attempt to
    /// connect, and such a report must not wake the stream if the peer was already absent.
    /// </summary>
    public bool IsThere(Leadership leadership, NodeId peer) =>
        state.Quiescence.IsOn ? state.Quiescence.IsWatched(peer) : leadership.Find(peer) is { } there && state.IsHeard(there);

    /// <summary>
    /// Handles the report that a peer's node heartbeats (one for all streams of a node) have stopped, which restarts the idle time. If the
    /// stream has quiesced (stopped its own heartbeats) with that peer, it wakes up, so that its own heartbeats show whether the leader
    /// still has a quorum.
    /// </summary>
    public void OnPeerSilent(Leadership leadership, NodeId peer)
    {
        leadership.LastActivityAt = state.Now;
        if (state.Quiescence.IsWatched(peer))
        {
            Resume(leadership, peer);
        }
    }

    /// <summary>
    /// While the stream is quiesced, sends a heartbeat to each peer that was absent when it quiesced, and schedules the next round. A
    /// returning peer that does not campaign, such as a learner, might otherwise go unnoticed. If all absent peers would campaign, the
    /// interval doubles each time, up to a limit.
    /// </summary>
    public void AskAbsent(Leadership leadership)
    {
        bool allWouldCampaign = !state.Options.ManualElection;
        foreach (PeerProgress peer in leadership.Peers)
        {
            if (!state.Quiescence.IsWatched(peer.Id))
            {
                sender.SendHeartbeat(leadership, peer);
                allWouldCampaign &= state.Membership.IsVoter(peer.Id);
            }
        }

        leadership.AbsentAsked = allWouldCampaign ? Math.Min(leadership.AbsentAsked + 1, MaxDoublings) : 0;
        state.Timers.Start(RaftTimer.Heartbeat, state.Options.ElectionTimeoutMax * (1 << leadership.AbsentAsked));
    }

    /// <summary>
    /// Called when a heartbeat is due. Quiesces the stream (stops its heartbeats and timers) if it has been idle for long enough, all
    /// reachable peers are caught up and support quiescence, and they form a quorum with the leader. Those peers get a last heartbeat that
    /// tells them so.
    /// </summary>
    /// <returns>True if the stream has quiesced, so that the caller sends no heartbeat.</returns>
    public bool Quiesce(Leadership leadership)
    {
        bool isDue = state.Options.QuiesceAfter > TimeSpan.Zero && state.Now - leadership.LastActivityAt >= state.Options.QuiesceAfter;
        if (!isDue || !IsLeaderIdle(leadership))
        {
            return false;
        }

        List<NodeId> ready = [];

        // Nodes that a forced recovery has excluded are told so with the heartbeats, so the timer must keep running for them too.
        bool isComplete = state.Membership.Recovery is not { Excluded.IsEmpty: false };
        foreach (PeerProgress peer in leadership.Peers)
        {
            if (IsReadyToQuiesce(peer))
            {
                ready.Add(peer.Id);
            }
            else if (peer.IsLeaving || state.IsHeard(peer))
            {
                return false;
            }
            else
            {
                isComplete = false;
            }
        }

        if (!IsReadQuorum(ready))
        {
            return false;
        }

        foreach (PeerProgress peer in leadership.Peers)
        {
            if (ready.Contains(peer.Id))
            {
                AppendEntries last = new(state.Term, leadership.TakeToken(), state.Log.Last, state.CommitIndex, []) { Quiesces = true };
                sender.Send(peer, last);
            }
        }

        state.Timers.Stop(RaftTimer.StepDown);
        if (!isComplete)
        {
            leadership.AbsentAsked = 0;
            state.Timers.Start(RaftTimer.Heartbeat, state.Options.ElectionTimeoutMax);
        }

        state.Quiescence.Begin(state.Term, ready, isComplete);
        return true;
    }

    /// <summary>
    /// True if this leader and these peers together are a read quorum, of both sides if the membership is joint. An idle stream stops its
    /// heartbeats only together with such a quorum.
    /// </summary>
    private bool IsReadQuorum(List<NodeId> peers) =>
        JointQuorum.HighestReached(
            state.Membership,
            QuorumKind.Read,
            (state.Self, Peers: peers),
            static (group, id) => id == group.Self || group.Peers.Contains(id) ? 1 : 0) > 0;

    /// <summary>
    /// Wakes the quiesced stream: restarts the heartbeat and quorum check timers, and counts the peers that had quiesced as heard just now,
    /// except for the <paramref name="silent"/> one, whose node heartbeats have stopped.
    /// </summary>
    private void Resume(Leadership leadership, NodeId silent)
    {
        foreach (PeerProgress peer in leadership.Peers)
        {
            if (peer.Id != silent && state.Quiescence.IsWatched(peer.Id))
            {
                peer.OnStreamResumed(state.Now);
            }
        }

        state.Quiescence.End(state.Now);
        state.Timers.Start(RaftTimer.Heartbeat, state.Options.HeartbeatInterval);
        if (state.Options.CheckQuorum)
        {
            state.Timers.Start(RaftTimer.StepDown, state.Options.ElectionTimeoutMin);
        }
    }

    /// <summary>
    /// True if nothing on the leader keeps the stream from quiescing: its whole log is durable, committed and applied, it is healthy, and
    /// no read, transfer, membership change or deferred work is pending. A leader with lease reads never quiesces, because the answers to
    /// its heartbeats renew the lease.
    /// </summary>
    private bool IsLeaderIdle(Leadership leadership) =>
        state.CommitIndex == state.Log.Last.Index
        && state.Log.DurableIndex == state.CommitIndex
        && state.AppliedIndex == state.CommitIndex
        && !state.Options.LeaseReads
        && state is { Fitness: Fitness.Fit, DiskSpace: DiskSpace.Enough }
        && !DiskQuorum.IsLacking(state, leadership)
        && leadership.Transfer is null
        && leadership is { Change: null, IsHealing: false }
        && leadership.Reads.Count == 0
        && !state.Membership.IsJoint
        && state.Identity.IsGiven
        && !state.Timers.IsRunning(RaftTimer.Spared)
        && !IsPreferredLeaderReachable(leadership);

    /// <summary>
    /// True if the peer needs no more heartbeats: it is reachable, has the whole log, was sent the commit index, and has said that it may
    /// quiesce.
    /// </summary>
    private bool IsReadyToQuiesce(PeerProgress peer) =>
        peer is { State: PeerState.Replicating, MayQuiesce: true, IsLeaving: false, IsAnotherIncarnation: false }
        && peer.Match == state.Log.Last.Index
        && peer.CommitSent == state.CommitIndex
        && !peer.Flow.IsPaused
        && state.IsHeard(peer);

    /// <summary>
    /// True if a reachable voter has a higher priority than this leader, and leadership is to be transferred to it. An idle stream keeps
    /// its heartbeats until then. Always false if switching by priority is off, or elections are manual.
    /// </summary>
    private bool IsPreferredLeaderReachable(Leadership leadership)
    {
        if (state.Options.PrioritySwitchAfter == TimeSpan.Zero || state.Options.ManualElection)
        {
            return false;
        }

        int own = state.Membership.Find(state.Self)?.Priority ?? 0;
        foreach (PeerProgress peer in leadership.Peers)
        {
            if (state.IsHeard(peer) && peer.Flow.Fitness != Fitness.Stopped
                && state.Membership.Find(peer.Id) is { Kind: MemberKind.Voter } member && member.Priority > own)
            {
                return true;
            }
        }

        return false;
    }
}
