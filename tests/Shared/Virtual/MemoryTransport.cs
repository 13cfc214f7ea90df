using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Configuration;
using Akka.Remote.Transport;

namespace RaftActors.Tests.Shared.Virtual;

/// <summary>Takes the place of TCP below Akka.Remote and the product's transport adapter. It opens no socket.</summary>
internal sealed class MemoryTransport : Akka.Remote.Transport.Transport
{
    private readonly TaskCompletionSource<IAssociationEventListener> _acceptor = new();
    private readonly Address _address;
    private bool _isClosed;

    public MemoryTransport(ActorSystem system, Config config)
    {
        (System, Config, SchemeIdentifier, MaximumPayloadBytes) = (system, config, "tcp", 128_000);
        Machine = Machine.Of(system);
        int port = config.GetInt("port") is > 0 and int configured ? configured : Machine.Network.NextPort();
        _address = new Address("tcp", system.Name, config.GetString("hostname"), port);
    }

    public Machine Machine { get; }

    public ConcurrentDictionary<MemoryConnection, bool> Connections { get; } = new(ReferenceEqualityComparer.Instance);

    private bool IsUp => !_isClosed && !Machine.IsKilled;

    public override bool IsResponsibleFor(Address remote) => true;

    public override Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
    {
        Machine.Network.Listeners[KeyOf(_address)] = this;
        return Task.FromResult((_address, _acceptor));
    }

    public override Task<AssociationHandle> Associate(Address remoteAddress)
    {
        TaskCompletionSource<AssociationHandle> dial = new();
        MemoryTransport? peer = Machine.Network.Listeners.GetValueOrDefault(KeyOf(remoteAddress));
        if (IsUp)
        {
            Machine.Network.Dialled[KeyOf(remoteAddress)] = true;
        }

        if (!IsUp || peer is not { IsUp: true, _acceptor.Task.IsCompleted: true }
            || !Machine.Reaches(peer.Machine) || !peer.Machine.Reaches(Machine))
        {
            EventLoop.Current.After(
                TimeSpan.FromMilliseconds(200),
                () => dial.SetException(new InvalidAssociationException($"Cannot connect to [{remoteAddress}]: Connection refused.")));
            return dial.Task;
        }

        Address source = _address.WithPort(Machine.Network.NextPort());
        MemoryConnection outbound = new(this, source, remoteAddress);
        MemoryConnection inbound = new(peer, peer._address, source) { Other = outbound };
        outbound.Other = inbound;
        EventLoop.Current.After(TimeSpan.Zero, () =>
        {
            peer._acceptor.Task.Result.Notify(new InboundAssociation(inbound));
            dial.SetResult(outbound);
        });
        return dial.Task;
    }

    public override Task<bool> Shutdown()
    {
        Close();
        return Task.FromResult(true);
    }

    public void Close()
    {
        _isClosed = true;
        Machine.Network.Listeners.TryRemove(new(KeyOf(_address), this));
        foreach (MemoryConnection connection in Connections.Keys)
        {
            connection.Close();
        }
    }

    private static string KeyOf(Address address) => $"{address.Host}:{address.Port}";
}
