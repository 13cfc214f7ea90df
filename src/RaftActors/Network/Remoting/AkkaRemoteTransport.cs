using System.Collections.Concurrent;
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

/// <summary>
/// The default transport between members. It sends frames over Akka.Remote, to the one well-known actor <c>/user/raft</c> of each node,
/// whatever their stream.
/// </summary>
internal sealed class AkkaRemoteTransport : IPeerTransport
{
    /// <summary>
    /// The bytes of Akka.Remote's <c>maximum-frame-size</c> that are reserved for its envelope around a frame: the paths of sender and
    /// recipient, the serializer id and the manifest.
    /// </summary>
    private const int EnvelopeBytes = 2048;

    /// <summary>The setting that lists Akka.Remote's transports. The first one's section has the frame size limit.</summary>
    private const string TransportsKey = "akka.remote.enabled-transports";

    private readonly ExtendedActorSystem _system;

    /// <summary>
    /// The filter for Akka.Remote's own log lines about peers, which is told each peer's address; null if the system has none.
    /// </summary>
    private readonly PeerLogFilter? _logFilter;

    /// <summary>
    /// The one connection to each peer node, shared by all streams. The values are lazy, because streams start concurrently, and a second
    /// <see cref="Open"/> would give the bundle negotiation a bundler that nobody sends through.
    /// </summary>
    private readonly ConcurrentDictionary<Address, Lazy<Connection>> _connections = new();

    /// <summary>
    /// The largest frame that a bundler may produce: <c>remoting.max-frame-bytes</c> if that is set and lower than the transport's limit.
    /// </summary>
    private readonly int _maxBundleBytes;

    /// <summary>
    /// This node's <c>/user/raft</c>, which receives frames and is the sender of outgoing ones. Set by <see cref="Start"/>.
    /// </summary>
    private IActorRef _receiver = ActorRefs.Nobody;

    /// <summary>
    /// The <see cref="MemberWatch"/> actor, which follows Akka.Remote's connections and reports their changes to subscribers. Set by
    /// <see cref="Start"/>.
    /// </summary>
    private IActorRef _reachability = ActorRefs.Nobody;

    /// <summary>
    /// Derives the frame size limits from the configuration, and checks that Akka.Remote's settings suit RaftActors. The extension creates
    /// one for each actor system.
    /// </summary>
    /// <param name="system">The actor system.</param>
    public AkkaRemoteTransport(ExtendedActorSystem system)
    {
        _system = system;
        Config config = system.Settings.Config;
        long frame = FrameSizeOf(config, out string key);
        if (frame < EnvelopeBytes * 2)
        {
            throw new RaftConfigurationException(
                key, config.GetString(key), $"must be at least {EnvelopeBytes * 2} bytes for frames between members");
        }

        MaxFrameBytes = (int)Math.Min(frame - EnvelopeBytes, int.MaxValue);
        bool isSet = ScalarText.TryReadSize(config.GetString("raft-actors.remoting.max-frame-bytes", "0"), out long wanted) && wanted > 0;
        _maxBundleBytes = isSet ? (int)Math.Min(wanted, MaxFrameBytes) : MaxFrameBytes;
        _logFilter = PeerLogFilter.Of(system.Settings);
        if (system.Provider is IRemoteActorRefProvider remote)
        {
            TransportCheck.Run(system, remote.RemoteSettings);
            SharedPort.Refuse(config);
            DowningCheck.Check(system);
            _ = QuarantineWatch.Of(system);
        }
    }

    /// <summary>The largest frame, in bytes, that fits into one message of Akka.Remote together with its envelope.</summary>
    public int MaxFrameBytes { get; }

    /// <summary>
    /// Registers the actor that receives frames, so that the adapter can deliver them directly, and starts the actor that watches the
    /// connections. Called once, before any connection is opened.
    /// </summary>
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

    /// <summary>
    /// Returns why a member at this address can never be reached: remoting is off, or the address is malformed. Null if it can be.
    /// </summary>
    public string? WhyNot(string address)
    {
        if (_system.Provider is not IRemoteActorRefProvider)
        {
            return "members on other nodes need akka.actor.provider = remote";
        }

        return PeerAddress.IsValid(address) ? null : $"'{address}' is neither host:port nor akka.tcp://system@host:port";
    }

    /// <summary>
    /// Returns the connection to the node at this address, which all streams share, and creates it on first use. It neither blocks nor
    /// fails when the node is down.
    /// </summary>
    public IPeerConnection Connect(string address) =>
        _connections.GetOrAdd(PeerAddress.Resolve(address, _system.Provider.DefaultAddress), peer => new(() => Open(peer))).Value;

    /// <summary>
    /// Returns the <c>maximum-frame-size</c> in bytes of Akka.Remote's first transport, or Akka's default, and the key of that setting.
    /// </summary>
    internal static long FrameSizeOf(Config config, out string key)
    {
        key = config.GetStringList(TransportsKey, []).FirstOrDefault("akka.remote.dot-netty.tcp") + ".maximum-frame-size";
        return config.HasPath(key) ? config.GetByteSize(key, null) ?? 128_000 : 128_000;
    }

    /// <summary>
    /// Sets up the way to a peer node: a bundler, which transmits through a <see cref="MemberRoute"/> if the adapter is present and the
    /// peer is another system, and otherwise by ordinary messages. It also has the connection watched.
    /// </summary>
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

    /// <summary>The way to one peer node, shared by all streams that talk to it.</summary>
    private sealed class Connection(AkkaRemoteTransport transport, Address address, FrameBundler bundler) : IPeerConnection
    {
        /// <summary>
        /// Sends a frame to the node without blocking, possibly in a bundle with frames of other streams. It may be lost.
        /// </summary>
        public void Send(PeerFrame frame) => bundler.Send(frame);

        /// <summary>
        /// Returns whether the sender of a frame is an actor at this peer's address. A peer in this very actor system has no host in its
        /// path.
        /// </summary>
        public bool IsPeer(IActorRef sender) =>
            sender.Path.Address == address || (sender.Path.Address.HasLocalScope && address == transport._system.Provider.DefaultAddress);

        /// <summary>
        /// Has the actor told when the connection to this node opens or breaks, in messages that <see cref="Interpret"/> understands.
        /// </summary>
        public void Subscribe(IActorRef subscriber) =>
            transport._reachability.Tell(new MemberWatch.Subscribe(address, subscriber), subscriber);

        /// <summary>Stops telling the actor about changes of the connection to this node.</summary>
        public void Unsubscribe(IActorRef subscriber) =>
            transport._reachability.Tell(new MemberWatch.Unsubscribe(address, subscriber), subscriber);

        /// <summary>Translates a message that a subscriber has got into what it means for the connection to this node.</summary>
        public PeerConnectionChange Interpret(object message) => RemotingEvents.Interpret(message, address);
    }
}
