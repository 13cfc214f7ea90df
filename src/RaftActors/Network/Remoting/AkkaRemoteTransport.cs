using System.Collections.Concurrent;
using System.ComponentModel;
using Akka.Actor;
using Akka.Configuration;
using Akka.Remote;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Configuration.Hocon;
using RaftActors.Internal.Network.Adapter;
using RaftActors.Internal.Network.Frames;
using RaftActors.Internal.Network.Remoting;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Remoting;

/// <summary>Peers talk over Akka.Remote, to the one well-known path <c>/user/raft</c> of each node, whatever the stream.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class AkkaRemoteTransport : IPeerTransport
{
    // Akka.Remote wraps a message into an envelope with the paths of sender and recipient, serializer id and manifest.
    private const int EnvelopeBytes = 2048;

    private const string TransportsKey = "akka.remote.enabled-transports";

    private readonly ExtendedActorSystem _system;
    private readonly PeerLogFilter? _logFilter;

    // Lazy, because streams start concurrently: a second Open would hand the negotiation a bundler that nobody sends through.
    private readonly ConcurrentDictionary<Address, Lazy<Connection>> _connections = new();
    private readonly int _maxBundleBytes;
    private IActorRef _receiver = ActorRefs.Nobody;
    private IActorRef _reachability = ActorRefs.Nobody;

    /// <summary>Created by the extension.</summary>
    /// <param name="system">The actor system.</param>
    public AkkaRemoteTransport(ExtendedActorSystem system)
    {
        _system = system;
        Config config = system.Settings.Config;
        long frame = FrameSizeOf(config, out string key);
        if (frame < EnvelopeBytes * 2)
        {
            throw new RaftConfigurationException(key, config.GetString(key), $"must be at least {EnvelopeBytes * 2} bytes for frames between members");
        }

        MaxFrameBytes = (int)Math.Min(frame - EnvelopeBytes, int.MaxValue);
        bool isSet = ScalarText.TryReadSize(config.GetString("raft-actors.remoting.max-frame-bytes", "0"), out long wanted) && wanted > 0;
        _maxBundleBytes = isSet ? (int)Math.Min(wanted, MaxFrameBytes) : MaxFrameBytes;
        _logFilter = PeerLogFilter.Of(system);
        if (system.Provider is IRemoteActorRefProvider remote)
        {
            TransportCheck.Run(system, remote.RemoteSettings);
            SharedPort.Refuse(config);
            DowningCheck.Check(system);
            _ = QuarantineWatch.Of(system);
        }
    }

    /// <inheritdoc/>
    public int MaxFrameBytes { get; }

    /// <inheritdoc/>
    public void Start(IActorRef receiver)
    {
        _receiver = receiver;
        if (TransportAdapter.Of(_system) is { } adapter)
        {
            adapter.Receiver = new FrameReceiver(receiver, _system.Provider.DefaultAddress);
        }

        // It runs on Akka.Remote's threads, because the default dispatcher needs the thread pool.
        Props watch = Props.Create<MemberWatch>();
        watch = (_system.Provider as IRemoteActorRefProvider)?.RemoteSettings.ConfigureDispatcher(watch) ?? watch;
        _reachability = _system.SystemActorOf(watch, BundleNegotiation.ActorName);
    }

    /// <inheritdoc/>
    public string? WhyNot(string address) =>
        _system.Provider is not IRemoteActorRefProvider
            ? "members on other nodes need akka.actor.provider = remote"
            : PeerAddress.IsValid(address) ? null : $"'{address}' is neither host:port nor akka.tcp://system@host:port";

    /// <inheritdoc/>
    public IPeerConnection Connect(string address) =>
        _connections.GetOrAdd(PeerAddress.Resolve(address, _system.Provider.DefaultAddress), peer => new(() => Open(peer))).Value;

    internal static long FrameSizeOf(Config config, out string key)
    {
        key = config.GetStringList(TransportsKey, []).FirstOrDefault("akka.remote.dot-netty.tcp") + ".maximum-frame-size";
        return config.HasPath(key) ? config.GetByteSize(key, null) ?? 128_000 : 128_000;
    }

    private Connection Open(Address peer)
    {
        _logFilter?.Add(peer);

        // A reference without the incarnation of the actor behind it: it goes on working when the peer comes back as a new process.
        IActorRef supervisor = _system.Provider.ResolveActorRef(new RootActorPath(peer) / "user" / "raft");
        Action<PeerFrame> send = peer != _system.Provider.DefaultAddress && TransportAdapter.Of(_system) is { Receiver: { } self } adapter
            ? adapter.Associations.AddRoute(Endpoint.Of(peer), new MemberRoute(supervisor, self)).Send
            : frame => supervisor.Tell(frame, _receiver);
        FrameBundler bundler = new(_maxBundleBytes, send, WorkScheduler.TryDefer);
        _reachability.Tell(new MemberWatch.Watch(peer, peer == _system.Provider.DefaultAddress ? null : bundler));
        return new Connection(this, peer, bundler);
    }

    /// <summary>Shared by all streams that talk to this node.</summary>
    private sealed class Connection(AkkaRemoteTransport transport, Address address, FrameBundler bundler) : IPeerConnection
    {
        public void Send(PeerFrame frame) => bundler.Send(frame);

        // A peer in this very actor system has no host in its path.
        public bool IsPeer(IActorRef sender) =>
            sender.Path.Address == address || (sender.Path.Address.HasLocalScope && address == transport._system.Provider.DefaultAddress);

        public void Subscribe(IActorRef subscriber) =>
            transport._reachability.Tell(new MemberWatch.Subscribe(address, subscriber), subscriber);

        public void Unsubscribe(IActorRef subscriber) =>
            transport._reachability.Tell(new MemberWatch.Unsubscribe(address, subscriber), subscriber);

        public PeerConnectionChange Interpret(object message) => RemotingEvents.Interpret(message, address);
    }
}
