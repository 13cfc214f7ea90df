using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Remote.Transport;
using RaftActors.Internal.Network.Adapter;
using RaftActors.Remoting;
using RaftActors.Tests.Shared;

namespace RaftActors.Tests.Network.Adapter;

/// <summary>Akka.Remote dials a peer again although its previous attempt is still open. <see cref="DialQueue"/> says when.</summary>
[Trait("Tier", "Quick")]
public sealed class SecondDialSpec : IAsyncLifetime, IDisposable
{
    private readonly InProcessCluster _cluster = new(1);
    private readonly TcpListener _peer = new(IPAddress.Loopback, 0);
    private readonly Listener _first = new();
    private ActorSystem _node = null!;

    [Fact]
    public async Task First_connection_must_finish_its_handshake_and_be_closed_by_this_side()
    {
        using TcpClient accepted = await _peer.AcceptTcpClientAsync();
        byte[] handshake = Handshake.FrameOf(_node);

        Task<AssociationHandle> second = DialAsync();
        await accepted.GetStream().WriteAsync(handshake);
        await second.WaitAsync(Poll.Limit);

        Assert.Equal([typeof(InboundPayload), typeof(Disassociated)], _first.Events.Select(ev => ev.GetType()));
    }

    [Fact]
    public async Task Handshake_that_is_not_answered_must_not_block_the_second_connection()
    {
        await DialAsync().WaitAsync(Poll.Limit);

        Assert.Empty(_first.Events);
    }

    public async Task InitializeAsync()
    {
        _peer.Start();
        _node = _cluster.StartSystem(1, setup: MemberSystem.Setup);
        (await DialAsync()).ReadHandlerSource.SetResult(_first);
    }

    public Task DisposeAsync() => _cluster.DisposeAsync().AsTask();

    public void Dispose() => _peer.Dispose();

    private Task<AssociationHandle> DialAsync() =>
        TransportAdapter.Of(_node)!.Associate(new Address("tcp", "peer", "127.0.0.1", ((IPEndPoint)_peer.LocalEndpoint).Port));

    private sealed class Listener : IHandleEventListener
    {
        public ConcurrentQueue<IHandleEvent> Events { get; } = new();

        public void Notify(IHandleEvent ev) => Events.Enqueue(ev);
    }
}
