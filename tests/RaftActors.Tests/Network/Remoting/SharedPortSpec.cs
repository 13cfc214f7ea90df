using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using RaftActors.Internal.Network.Remoting;
using RaftActors.Remoting;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Network.Remoting;

/// <summary>A node that is started twice must not share its port.</summary>
[Trait("Tier", "Quick")]
public sealed class SharedPortSpec
{
    [Fact]
    public async Task Second_system_at_a_port_that_Akka_lets_it_share_must_be_refused_by_the_extension()
    {
        await using InProcessCluster cluster = new(2);
        int port = cluster.Port(1);
        Config shared = $"akka.remote.dot-netty.tcp {{ tcp-reuse-addr = on, port = {port} }}";
        _ = RaftStreams.Get(cluster.StartSystem(1, shared.WithFallback(TestConfig.Fast)));

        ActorSystem second = cluster.StartSystem(2, shared.WithFallback(TestConfig.Fast));
        RaftConfigurationException refused = Assert.Throws<RaftConfigurationException>(() => RaftStreams.Get(second));

        Assert.Contains($"'{port}'", refused.Message, StringComparison.Ordinal);
        Assert.Contains("in use by another process", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Port_with_one_listener_for_each_address_must_be_accepted_while_other_sockets_open_and_close()
    {
        // Linux hands out its socket table in parts, and may repeat a socket at each seam. All of 127.0.0.0/8 is local there.
        await using InProcessCluster cluster = new(2);
        int port = cluster.Port(1);
        Config config = ConfigurationFactory.ParseString($"akka.remote.dot-netty.tcp.port = {port}");
        TcpListener[] listeners = [.. Enumerable.Range(1, OperatingSystem.IsLinux() ? 250 : 1).Select(host => Listen(host, port))];
        using CancellationTokenSource enough = new();
        Task churn = Task.Factory.StartNew(
            () =>
            {
                while (!enough.IsCancellationRequested)
                {
                    Array.ForEach([.. Enumerable.Range(0, 100).Select(_ => Listen(1, 0))], listener => listener.Dispose());
                }
            },
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default);
        try
        {
            Assert.All(Enumerable.Range(0, 25), _ => SharedPort.Refuse(config));
        }
        finally
        {
            await enough.CancelAsync();
            await churn;
            Array.ForEach(listeners, listener => listener.Dispose());
        }

        static TcpListener Listen(int host, int port)
        {
            TcpListener listener = new(new IPAddress([127, 0, 0, (byte)host]), port);
            listener.Start();
            return listener;
        }
    }

    [Fact]
    public async Task Second_system_made_for_members_must_not_get_the_port()
    {
        await using InProcessCluster cluster = new(2);
        Config samePort = $"akka.remote.dot-netty.tcp.port = {cluster.Port(1)}";
        cluster.StartSystem(1, setup: MemberSystem.Setup);
        Assert.ThrowsAny<Exception>(() => cluster.StartSystem(2, samePort, MemberSystem.Setup));
        await cluster.StopAsync(1);

        // The port is free at once.
        cluster.StartSystem(2, samePort, MemberSystem.Setup);
    }
}
