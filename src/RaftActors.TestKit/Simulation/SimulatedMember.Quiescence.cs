using RaftActors.Protocol;

namespace RaftActors.TestKit.Simulation;

// While its core rests, a member's node says so to the nodes of those that it watches, and listens to them.
public sealed partial class SimulatedMember
{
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

    private void HearOfRested(NodeId from, Term term)
    {
        if (IsUp && !IsPaused)
        {
            _watch?.Heard(from, term, Clock);
        }
    }
}
