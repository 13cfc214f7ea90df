namespace RaftActors.Protocol.Tests.Simulation;

// The heartbeats between nodes: for a quiesced member, and in some profiles for an active one too.
internal sealed partial class SimulatedMember
{
    private readonly Dictionary<NodeId, TimeSpan> _aliveAt = [];
    private QuiescenceWatch? _watch;

    /// <summary>How often its core has quiesced.</summary>
    public int Rests { get; private set; }

    private void Watch(Effect.Quiesced quiesced)
    {
        Rests++;
        QuiescenceWatch watch = new(quiesced, Clock);
        _watch = watch;
        SpeakForRested(watch);
    }

    private void SpeakForRested(QuiescenceWatch watch)
    {
        if (_watch != watch || Core is not { } core)
        {
            return;
        }

        foreach (NodeId peer in watch.Peers)
        {
            _cluster.Network.Send(Id, peer, new StillQuiescent(watch.Term), _ => _cluster[peer.Value].HearOfRested(Id, watch.Term));
        }

        NodeId silent = watch.FindSilent(Clock, core.Options.ElectionTimeoutMin);
        if (!silent.IsNone)
        {
            Take(new RaftInput.PeerSilent(silent));
        }

        Later(SimulationProfile.HeartbeatInterval, () => SpeakForRested(watch));
    }

    private void SendNodeHeartbeats()
    {
        if (Core is not { } core)
        {
            return;
        }

        (Term term, StreamIdentity identity, bool leads) = (core.Term, core.Identity, core.Role == Role.Leader);
        foreach (NodeId peer in leads ? core.Peers.Select(follower => follower.Id) : core.Leader.IsNone ? [] : [core.Leader])
        {
            _cluster.Network.Send(Id, peer, new StillQuiescent(term), _ => _cluster[peer.Value].HearNode(Id, term, identity, leads));
            if (_watch is null && _aliveAt.TryGetValue(peer, out TimeSpan at) && Clock - at >= core.Options.ElectionTimeoutMin * 0.625)
            {
                _aliveAt.Remove(peer);
                Later(TimeSpan.Zero, () => Take(new RaftInput.PeerSilent(peer)));
            }
        }

        Later(core.Options.ElectionTimeoutMin / 4, SendNodeHeartbeats);
    }

    private void HearNode(NodeId from, Term term, StreamIdentity identity, bool isLeader)
    {
        if (!IsPaused && Core?.Identity == identity && Core.Term == term)
        {
            _aliveAt[from] = Clock;
            Take(new RaftInput.PeerAlive(from, term, Clock));
            if (isLeader)
            {
                HearOfRested(from, term);
            }
        }
    }

    private void HearOfRested(NodeId from, Term term)
    {
        if (IsUp && !IsPaused)
        {
            _watch?.Heard(from, term, Clock);
        }
    }
}
