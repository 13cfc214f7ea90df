using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Remote;
using RaftActors.Internal.Configuration;

namespace RaftActors.Internal.Network.Adapter;

/// <summary>
/// Knows the quarantines that cut RaftActors' traffic too, so that status and health can name them. It goes by Akka.Remote's events,
/// because those are the ones that the adapter has not taken over. Thread-safe.
/// </summary>
internal sealed class QuarantineWatch : IExtension
{
    private const int MaxRemembered = 10_000;

    // A peer that refuses this system completes the handshake first, so a connection proves nothing until it has lasted.
    private static readonly TimeSpan Lasting = TimeSpan.FromSeconds(2);

    private readonly ExtendedActorSystem _system;
    private readonly ConcurrentDictionary<Endpoint, Peer> _peers = new();

    private QuarantineWatch(ExtendedActorSystem system)
    {
        _system = system;
        try
        {
            IActorRef listener = system.SystemActorOf(Props.Create(() => new Listener(this)), "raft-quarantines");
            system.EventStream.Subscribe(listener, typeof(RemotingLifecycleEvent));
        }
        catch (InvalidOperationException)
        {
            // The actor system terminates.
        }
    }

    private TimeSpan Now => _system.Scheduler.MonotonicClock;

    /// <summary>It knows of nothing that happened before the first call.</summary>
    public static QuarantineWatch Of(ActorSystem system) => system.WithExtension<QuarantineWatch, Provider>();

    /// <summary>Null in a system whose members do not use Akka.Remote.</summary>
    public static QuarantineWatch? Find(ActorSystem system) => system.TryGetExtension(out QuarantineWatch watch) ? watch : null;

    /// <summary>Whether this side's Akka.Remote has quarantined that process.</summary>
    public bool HasQuarantined(Endpoint peer, long uid) => _peers.GetValueOrDefault(peer)?.OwnUid == unchecked((int)uid);

    /// <summary>A connection has ended because of a quarantine.</summary>
    public void OnRefusal(Endpoint peer, int? ownUid = null)
    {
        if (_peers.Count >= MaxRemembered)
        {
            _peers.Clear();
        }

        _peers.AddOrUpdate(peer, new Peer(ownUid, null), (_, known) => new Peer(ownUid ?? known.OwnUid, null));
    }

    /// <summary>Adds to the reason for a failure which of these members are cut off by a quarantine, if any is.</summary>
    public string Explain(string reason, IEnumerable<string> members)
    {
        string[] cut = _peers.IsEmpty ? [] : [.. members.Where(IsCutOff)];
        return cut.Length == 0 ? reason : $"{reason}; no connection with {string.Join(" or ", cut)} has lasted since a quarantine by "
            + "Akka.Remote. It cuts consensus if either side lacks the transport adapter; then restart one of them";
    }

    private bool IsCutOff(string member) => PeerAddress.IsValid(member)
        && _peers.GetValueOrDefault(Endpoint.Of(PeerAddress.Resolve(member, _system.Provider.DefaultAddress))) is { } peer
        && !HasLasted(peer);

    private bool HasLasted(Peer peer) => Now - peer.ConnectedAt >= Lasting;

    private void OnConnection(Endpoint address, bool isOpen)
    {
        if (!_peers.TryGetValue(address, out Peer? peer))
        {
            return;
        }

        _ = HasLasted(peer)
            ? _peers.TryRemove(new(address, peer))
            : _peers.TryUpdate(address, peer with { ConnectedAt = isOpen ? Now : null }, peer);
    }

    private sealed record Peer(int? OwnUid, TimeSpan? ConnectedAt);

    private sealed class Listener(QuarantineWatch watch) : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            switch (message)
            {
                case QuarantinedEvent own:
                    watch.OnRefusal(Endpoint.Of(own.Address), own.Uid);
                    break;
                case ThisActorSystemQuarantinedEvent told:
                    watch.OnRefusal(Endpoint.Of(told.RemoteAddress));
                    break;
                case AssociationEvent change and (AssociatedEvent or DisassociatedEvent):
                    watch.OnConnection(Endpoint.Of(change.RemoteAddress), change is AssociatedEvent);
                    break;
            }
        }
    }

    private sealed class Provider : ExtensionIdProvider<QuarantineWatch>
    {
        public override QuarantineWatch CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
