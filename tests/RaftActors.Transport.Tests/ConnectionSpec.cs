using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Akka.Actor;
using Akka.Remote.Transport;
using Google.Protobuf;
using RaftActors.Tests.Shared;
using RaftActors.Transport.Configuration;
using RaftActors.Transport.Connections;
using RaftActors.Transport.Tests.Support;

namespace RaftActors.Transport.Tests;

/// <summary>The transport against real sockets, without Akka.Remote.</summary>
[Trait("Tier", "Quick")]
public sealed class ConnectionSpec
{
    [Theory]
    [InlineData("")]
    [InlineData("reader-threads = 0")]
    public async Task Messages_must_arrive_in_order_both_ways_and_the_last_ones_before_the_end(string settings)
    {
        await using LoneTransport server = await LoneTransport.StartAsync(settings);
        await using LoneTransport client = await LoneTransport.StartAsync(settings);
        Connection there = await client.ConnectAsync(server.Address);
        Connection here = await server.AcceptedAsync();
        Received atClient = new(there);
        Received atServer = new(here);

        for (int i = 0; i < 1000; i++)
        {
            Assert.True(there.Write(Number(i)));
            Assert.True(here.Write(Number(-i)));
        }

#pragma warning disable CS0618 // The one with a reason ends in this one.
        there.Disassociate();
        there.Disassociate();
#pragma warning restore CS0618
        for (int i = 0; i < 1000; i++)
        {
            Assert.Equal(i, BinaryPrimitives.ReadInt32LittleEndian(await atServer.FrameAsync()));
        }

        await atServer.EndAsync();
        await here.Closed.WaitAsync(TestNode.Long);
        await there.Closed.WaitAsync(TestNode.Long);
        Assert.False(there.Write(Number(0)));
        Assert.Empty(client.Transport.Connections);
        GC.KeepAlive(atClient);
    }

    [Fact]
    public async Task A_preferred_connection_must_get_a_thread_when_others_have_taken_all()
    {
        await using LoneTransport server = await LoneTransport.StartAsync("reader-threads = 1");
        await using LoneTransport client = await LoneTransport.StartAsync();
        _ = new Received(await client.ConnectAsync(server.Address));
        _ = new Received(await server.AcceptedAsync());
        Connection there = await client.ConnectAsync(server.Address);
        Connection here = await server.AcceptedAsync();
        Received received = new(here);
        Assert.DoesNotContain("raft-transport", await ReaderAsync(), StringComparison.Ordinal);

        ((Action)here.GetService(typeof(Action))!)();
        await ReaderAsync();

        Assert.Contains("raft-transport", await ReaderAsync(), StringComparison.Ordinal);

        async Task<string?> ReaderAsync()
        {
            Assert.True(there.Write(Number(7)));
            Assert.Equal(Number(7), await received.FrameAsync());
            return received.ThreadName;
        }
    }

    /// <summary>Nodes whose names stay and whose addresses change are found again without any change of theirs.</summary>
    [Fact]
    public void The_name_of_a_peer_must_be_looked_up_anew_for_each_connection()
    {
        using Socket listener = Listen(out Address address);
        bool moved = false;
        TransportSettings settings = new() { Hostname = "127.0.0.1", PublicHostname = "127.0.0.1" };
        Dialer dialer = new(settings, _ => moved ? [IPAddress.Loopback] : throw new SocketException((int)SocketError.HostNotFound));
        Assert.Throws<SocketException>(() => dialer.Connect("node", address.Port!.Value, default));

        moved = true;
        using Socket found = dialer.Connect("node", address.Port!.Value, default);
        Assert.Equal(address.Port, ((IPEndPoint)found.RemoteEndPoint!).Port);
    }

    [Theory]
    [InlineData("")]
    [InlineData("reader-threads = 0")]
    public async Task A_slow_peer_must_push_back_instead_of_filling_memory(string settings)
    {
        const int Bound = 500_000;
        await using LoneTransport client = await LoneTransport.StartAsync($"write-buffer-high-water-mark = {Bound}b\n{settings}");
        using Socket listener = Listen(out Address address);
        Connection connection = await client.ConnectAsync(address);
        using Socket peer = await listener.AcceptAsync();
        ByteString frame = ByteString.CopyFrom(new byte[10_000]);

        // The peer reads nothing: the system's buffers fill up, then ours.
        int taken = 0;
        long waiting = 0;
        while (connection.Write(frame))
        {
            taken++;
            waiting = connection.WaitingBytes;
            Assert.InRange(waiting, 0, Bound);
        }

        // As it was before the refusal: the system may enlarge its buffers and take more at any time.
        Assert.InRange(waiting, Bound - frame.Length, Bound);
        byte[] buffer = new byte[64 * 1024];
        for (long left = taken * (4L + frame.Length); left > 0;)
        {
            left -= await peer.ReceiveAsync(buffer).WaitAsync(TestNode.Long);
            Assert.True(left >= 0);
        }

        Assert.True(connection.Write(frame));
    }

    [Theory]
    [InlineData("GET / HTTP/1.1\r\n\r\n")]
    [InlineData("\xff\xff\xff\xff")]
    public async Task Garbage_must_end_its_own_connection_only(string garbage)
    {
        await using LoneTransport server = await LoneTransport.StartAsync();
        await using LoneTransport client = await LoneTransport.StartAsync();
        Connection good = await client.ConnectAsync(server.Address);
        Received atServer = new(await server.AcceptedAsync());

        using Socket stranger = await server.ConnectSocketAsync();
        Received fromStranger = new(await server.AcceptedAsync());
        await stranger.SendAsync(Encoding.Latin1.GetBytes(garbage));

        await fromStranger.EndAsync();
        Assert.Equal(0, await stranger.ReceiveAsync(new byte[1]).WaitAsync(TestNode.Long));
        Assert.True(good.Write(Number(7)));
        Assert.Equal(7, BinaryPrimitives.ReadInt32LittleEndian(await atServer.FrameAsync()));
    }

    [Fact]
    public async Task A_listener_that_comes_after_the_end_must_be_told_of_it()
    {
        await using LoneTransport client = await LoneTransport.StartAsync();
        using Socket listener = Listen(out Address address);
        Connection connection = await client.ConnectAsync(address);
        await connection.LeaveAsync();

        await new Received(connection).EndAsync();
    }

    [Fact]
    public async Task A_connect_that_nobody_answers_must_end_after_the_timeout()
    {
        await using LoneTransport client = await LoneTransport.StartAsync("connection-timeout = 300 ms");

        // Connections that nobody accepts fill the system's queue; the next one hangs.
        using Socket listener = Listen(out Address address, backlog: 0);
        List<Socket> queued = [];
        try
        {
            while (queued.Count < 50)
            {
                Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
                queued.Add(socket);
                using CancellationTokenSource timeout = new();
                try
                {
                    // The time runs from the attempt on, or a pause before it would pass for a full queue.
                    ValueTask connected = socket.ConnectAsync(IPAddress.Loopback, address.Port!.Value, timeout.Token);
                    timeout.CancelAfter(200);
                    await connected;
                }
                catch (OperationCanceledException)
                {
                    break;
                }
            }

            InvalidAssociationException failure = await Assert.ThrowsAsync<InvalidAssociationException>(() => client.ConnectAsync(address));
            Assert.Contains("connection-timeout (0.3 s)", failure.Message, StringComparison.Ordinal);
        }
        finally
        {
            queued.ForEach(s => s.Dispose());
        }
    }

    [Fact]
    public async Task A_host_that_does_not_listen_must_be_named()
    {
        await using LoneTransport client = await LoneTransport.StartAsync();
        await using InProcessCluster stopped = new(1);
        Address nobody = new("tcp", "test", "127.0.0.1", stopped.Port(1));

        InvalidAssociationException failure = await Assert.ThrowsAsync<InvalidAssociationException>(() => client.ConnectAsync(nobody));

        Assert.Contains($"[{nobody}]: Connection refused", failure.Message, StringComparison.Ordinal);
    }

    private static ByteString Number(int value)
    {
        byte[] bytes = new byte[4];
        BinaryPrimitives.WriteInt32LittleEndian(bytes, value);
        return ByteString.CopyFrom(bytes);
    }

    private static Socket Listen(out Address address, int backlog = 10)
    {
        Socket listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen(backlog);
        address = new Address("tcp", "test", "127.0.0.1", ((IPEndPoint)listener.LocalEndPoint!).Port);
        return listener;
    }
}
