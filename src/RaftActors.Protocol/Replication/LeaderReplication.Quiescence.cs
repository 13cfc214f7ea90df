namespace RaftActors.Protocol;

// A stream that nothing happens in rests (CockroachDB: quiescent ranges; TiKV: hibernated regions). PROTOCOL.md, "Streams at rest".
internal sealed partial class LeaderReplication
{
    private const int MostDoublings = 4;

    /// <summary>Somebody wants something of this leader, or a follower says what it did not say while all rested.</summary>
    public void OnActivity(Leadership leadership)
    {
        leadership.BusyAt = _state.Now;
        if (_state.Quiescence.IsOn)
        {
            Resume(leadership, NodeId.None);
        }
    }

    /// <summary>False for somebody who was away already: transports say so whenever they have tried again.</summary>
    public bool IsThere(Leadership leadership, NodeId peer) =>
        _state.Quiescence.IsOn ? _state.Quiescence.IsWatched(peer) : leadership.Find(peer) is { } there && IsHeard(there);

    /// <summary>A follower that rested is not heard any more: whether there is still a quorum, heartbeats will tell.</summary>
    public void OnPeerSilent(Leadership leadership, NodeId peer)
    {
        leadership.BusyAt = _state.Now;
        if (_state.Quiescence.IsWatched(peer))
        {
            Resume(leadership, peer);
        }
    }

    /// <summary>
    /// Those that are away are asked now and then: one that comes back may not be one that stands for election, and so be heard. Where all of
    /// them do, less and less often.
    /// </summary>
    private void AskAbsent(Leadership leadership)
    {
        bool standByThemselves = !_state.Options.ManualElection;
        foreach (PeerProgress peer in leadership.Peers)
        {
            if (!_state.Quiescence.IsWatched(peer.Id))
            {
                SendHeartbeat(leadership, peer);
                standByThemselves &= _state.Membership.IsVoter(peer.Id);
            }
        }

        leadership.AbsentAsked = standByThemselves ? Math.Min(leadership.AbsentAsked + 1, MostDoublings) : 0;
        _state.Timers.Start(RaftTimer.Heartbeat, _state.Options.ElectionTimeoutMax * (1 << leadership.AbsentAsked));
    }

    /// <summary>
    /// With each heartbeat: lets the stream rest when nothing has happened for long enough, everybody who is there has everything and
    /// knows how to rest, and they are a quorum.
    /// </summary>
    /// <returns>True when it rests: there is no next heartbeat.</returns>
    private bool Quiesce(Leadership leadership)
    {
        bool isDue = _state.Options.QuiesceAfter > TimeSpan.Zero && _state.Now - leadership.BusyAt >= _state.Options.QuiesceAfter;
        if (!isDue || !IsAtRest(leadership))
        {
            return false;
        }

        List<NodeId> ready = [];

        // Those that a recovery has left out are told so with the heartbeats, too.
        bool isComplete = _state.Membership.Recovery is not { Excluded.IsEmpty: false };
        foreach (PeerProgress peer in leadership.Peers)
        {
            if (IsAtRest(peer))
            {
                ready.Add(peer.Id);
            }
            else if (peer.IsLeaving || IsHeard(peer))
            {
                return false;
            }
            else
            {
                isComplete = false;
            }
        }

        bool isQuorum = JointQuorum.HighestReached(_state.Membership, QuorumKind.Read, (_state.Self, ready), static (at, id) =>
            id == at.Self || at.ready.Contains(id) ? 1 : 0) > 0;
        if (!isQuorum)
        {
            return false;
        }

        foreach (PeerProgress peer in leadership.Peers)
        {
            if (ready.Contains(peer.Id))
            {
                Send(peer, new AppendEntries(_state.Term, leadership.TakeToken(), _state.Log.Last, _state.CommitIndex, []) { Quiesces = true });
            }
        }

        _state.Timers.Stop(RaftTimer.StepDown);
        if (!isComplete)
        {
            leadership.AbsentAsked = 0;
            _state.Timers.Start(RaftTimer.Heartbeat, _state.Options.ElectionTimeoutMax);
        }

        _state.Quiescence.Begin(_state.Term, ready, isComplete);
        return true;
    }

    private void Resume(Leadership leadership, NodeId silent)
    {
        foreach (PeerProgress peer in leadership.Peers)
        {
            if (peer.Id != silent && _state.Quiescence.IsWatched(peer.Id))
            {
                peer.HeardByWatch(_state.Now);
            }
        }

        _state.Quiescence.End(_state.Now);
        _state.Timers.Start(RaftTimer.Heartbeat, _state.Options.HeartbeatInterval);
        if (_state.Options.CheckQuorum)
        {
            _state.Timers.Start(RaftTimer.StepDown, _state.Options.ElectionTimeoutMin);
        }
    }

    /// <summary>Nothing is under way, and nothing will come of waiting. A leader with a lease needs the answers to its heartbeats for that.</summary>
    private bool IsAtRest(Leadership leadership) =>
        _state.CommitIndex == _state.Log.Last.Index
        && _state.Log.DurableIndex == _state.CommitIndex
        && _state.AppliedIndex == _state.CommitIndex
        && !_state.Options.LeaseReads
        && _state.Fitness == Fitness.Fit
        && leadership.Transfer is null
        && leadership.Change is null
        && leadership.Reads.Count == 0
        && !_state.Membership.IsJoint
        && (!_state.Options.Identifies || _state.Identity.IsGiven)
        && !_state.Timers.IsRunning(RaftTimer.Spared)
        && !IsAnotherWanted(leadership);

    private bool IsAtRest(PeerProgress peer) =>
        peer is { State: PeerState.Replicating, MayQuiesce: true, IsLeaving: false, IsAnotherIncarnation: false }
        && peer.Match == _state.Log.Last.Index
        && peer.CommitSent == _state.CommitIndex
        && !peer.Flow.IsPaused
        && IsHeard(peer);

    private bool IsHeard(PeerProgress peer) => _state.Now - peer.LastHeard < _state.Options.ElectionTimeoutMin;

    /// <summary>A voter with a higher priority is there, and will take over.</summary>
    private bool IsAnotherWanted(Leadership leadership)
    {
        if (_state.Options.PrioritySwitchAfter == TimeSpan.Zero || _state.Options.ManualElection)
        {
            return false;
        }

        int own = _state.Membership.Find(_state.Self)?.Priority ?? 0;
        foreach (PeerProgress peer in leadership.Peers)
        {
            if (IsHeard(peer) && peer.Flow.Fitness != Fitness.Stopped
                && _state.Membership.Find(peer.Id) is { Kind: MemberKind.Voter } member && member.Priority > own)
            {
                return true;
            }
        }

        return false;
    }
}
