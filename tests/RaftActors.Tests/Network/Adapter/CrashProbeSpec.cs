using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using RaftActors.Internal.Network.Adapter;
using RaftActors.Remoting;
using RaftActors.Tests.Shared;

namespace RaftActors.Tests.Network.Adapter;

/// <summary>What a new dial shows, on real sockets. A late answer counts for nothing, so after a pause the probe is repeated.</summary>
[Trait("Tier", "Quick")]
public sealed class CrashProbeSpec
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Member_must_count_as_down_if_its_port_or_its_proxy_refuses(bool isBehindProxy)
    {
        await using InProcessCluster cluster = new(1);
        ActorSystem system = cluster.StartSystem(1, setup: MemberSystem.Setup);
        int port = cluster.NewPort();
        using TcpListener proxy = new(IPAddress.Loopback, port);
        TaskCompletionSource down = new();
        if (isBehindProxy)
        {
            proxy.Start();
        }

        for (int attempt = 0; attempt < 10 && !down.Task.IsCompleted; attempt++)
        {
            Probe(system, port, () => down.TrySetResult());
            (isBehindProxy ? await proxy.AcceptSocketAsync().WaitAsync(Poll.Limit) : null)?.Dispose();
            await Task.WhenAny(down.Task, Task.Delay(TimeSpan.FromSeconds(1)));
        }

        Assert.True(down.Task.IsCompleted);
    }

    [Fact]
    public async Task Member_that_keeps_the_connection_must_get_no_bytes_and_not_count_as_down()
    {
        await using InProcessCluster cluster = new(1);
        ActorSystem system = cluster.StartSystem(1, setup: MemberSystem.Setup);
        int port = cluster.NewPort();
        using TcpListener member = new(IPAddress.Loopback, port);
        member.Start();
        bool isDown = false;

        Probe(system, port, () => isDown = true);

        using Socket accepted = await member.AcceptSocketAsync().WaitAsync(Poll.Limit);
        Assert.Equal(0, await accepted.ReceiveAsync(new byte[1]).WaitAsync(Poll.Limit));
        Assert.False(isDown);
    }

    private static void Probe(ActorSystem system, int port, Action onDown) =>
        CrashProbe.Start(TransportAdapter.Of(system)!, system.Scheduler, new Endpoint(system.Name, "127.0.0.1", port), onDown);
}
