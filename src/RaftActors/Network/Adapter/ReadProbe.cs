using System.Text;
using Akka.Actor;
using Akka.Remote.Transport;

namespace RaftActors.Internal.Network.Adapter;

/// <summary>
/// Tells whether Akka.Remote reads a connection. If a peer reconnects while Akka.Remote is replacing its endpoint for that peer, it may
/// complete the handshake and then never hand the connection to an endpoint. Heartbeats still flow, so neither side would notice.
/// </summary>
/// <remarks>
/// The probe is a local message that precedes the peer's first one. So a slow serializer of the application delays it only if that keeps
/// Akka.Remote busy with the peer's previous connection.
/// </remarks>
internal sealed class ReadProbe(ExtendedActorSystem system) : MinimalActorRef, IDisposable
{
    // Less than Akka.Cluster needs to call the peer unreachable.
    private const int MaxTicks = 3;

    private volatile bool _hasArrived;
    private int _ticks;

    public override ActorPath Path { get; } = system.Provider.TempPath();

    public override IActorRefProvider Provider => system.Provider;

    public void Send(IHandleEventListener akka)
    {
        Provider.RegisterTempActor(this, Path);
        akka.Notify(new InboundPayload(new WireEnvelope
        {
            Recipient = Encoding.UTF8.GetBytes(Path.ToString()),
            Message = WireMessage.OfBytes([0]),
        }.ToPdu()));
    }

    /// <summary>Called every second. True if the probe is overdue.</summary>
    public bool Tick() => !_hasArrived && Interlocked.Increment(ref _ticks) >= MaxTicks;

    public void Dispose() => Provider.UnregisterTempActor(Path);

    protected override void TellInternal(object message, IActorRef sender)
    {
        _hasArrived = true;
        Dispose();
    }
}
