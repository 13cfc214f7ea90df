namespace RaftActors.Protocol;

/// <summary>
/// A leader's side of quiescence: an idle stream stops its heartbeats and timers (CockroachDB: quiescent ranges; TiKV: hibernated regions).
/// </summary>
internal sealed class LeaderQuiescence(RaftState state, AppendSender sender)
{
    private const int MaxDoublings = 4;

    /// <summary>Somebody wants something of this leader, or a follower says what it did not say while all rested.</summary>
    public void OnActivity(Leadership leadership)
    {
        leadership.LastActivityAt = state.Now;
        if (state.Quiescence.IsOn)
        {
            Resume(leadership, NodeId.None);
        }
    }

    /// <summary>False for somebody who was away already: transports say so whenever they have tried again.</summary>
    public bool IsThere(Leadership leadership, NodeId peer) =>
        state.Quiescence.IsOn ? state.Quiescence.IsWatched(peer) : leadership.Find(peer) is { } there && state.IsHeard(there);

    /// <summary>A follower that rested is not heard any more: whether there is still a quorum, heartbeats will tell.</summary>
    public void OnPeerSilent(Leadership leadership, NodeId peer)
    {
        leadership.LastActivityAt = state.Now;
        if (state.Quiescence.IsWatched(peer))
        {
            Resume(leadership, peer);
        }
    }

    /// <summary>
    /// Those that are away are asked now and then: one that comes back may not be one that stands for election, and so be heard. Where all of
    /// them do, less and less often.
    /// </summary>
    public void AskAbsent(Leadership leadership)
    {
        bool standByThemselves = !state.Options.ManualElection;
        foreach (PeerProgress peer in leadership.Peers)
        {
            if (!state.Quiescence.IsWatched(peer.Id))
            {
                sender.SendHeartbeat(leadership, peer);
                standByThemselves &= state.Membership.IsVoter(peer.Id);
            }
        }

        leadership.AbsentAsked = standByThemselves ? Math.Min(leadership.AbsentAsked + 1, MaxDoublings) : 0;
        state.Timers.Start(RaftTimer.Heartbeat, state.Options.ElectionTimeoutMax * (1 << leadership.AbsentAsked));
    }

    /// <summary>
    /// With each heartbeat: lets the stream rest when nothing has happened for long enough, everybody who is there has everything and
    /// knows how to rest, and they are a quorum.
    /// </summary>
    /// <returns>True when it rests: there is no next heartbeat.</returns>
    public bool Quiesce(Leadership leadership)
    {
        bool isDue = state.Options.QuiesceAfter > TimeSpan.Zero && state.Now - leadership.LastActivityAt >= state.Options.QuiesceAfter;
        if (!isDue || !IsAtRest(leadership))
        {
            return false;
        }

        List<NodeId> ready = [];

        // Those that a recovery has left out are told so with the heartbeats, too.
        bool isComplete = state.Membership.Recovery is not { Excluded.IsEmpty: false };
        foreach (PeerProgress peer in leadership.Peers)
        {
            if (IsAtRest(peer))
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

        bool isQuorum = JointQuorum.HighestReached(state.Membership, QuorumKind.Read, (state.Self, ready), static (at, id) =>
            id == at.Self || at.ready.Contains(id) ? 1 : 0) > 0;
        if (!isQuorum)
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

    /// <summary>Nothing is under way, and nothing will come of waiting. A leader with a lease needs the answers to its heartbeats for that.</summary>
    private bool IsAtRest(Leadership leadership) =>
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
        && (!state.Options.Identifies || state.Identity.IsGiven)
        && !state.Timers.IsRunning(RaftTimer.Spared)
        && !IsAnotherWanted(leadership);

    private bool IsAtRest(PeerProgress peer) =>
        peer is { State: PeerState.Replicating, MayQuiesce: true, IsLeaving: false, IsAnotherIncarnation: false }
        && peer.Match == state.Log.Last.Index
        && peer.CommitSent == state.CommitIndex
        && !peer.Flow.IsPaused
        && state.IsHeard(peer);

    /// <summary>A voter with a higher priority is there, and will take over.</summary>
    private bool IsAnotherWanted(Leadership leadership)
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
