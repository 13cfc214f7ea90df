using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Remote;
using RaftActors.Transport.Tests.Support;

namespace RaftActors.Transport.Tests;

/// <summary>Akka.Remote over this transport, and beside nodes that use DotNetty.</summary>
[Trait("Tier", "Quick")]
public sealed class RemotingSpec
{
    [Theory]
    [InlineData(false, false, "")]
    [InlineData(true, false, "")]
    [InlineData(false, true, "")]
    [InlineData(true, false, "akka.remote.dot-netty.tcp.byte-order = big-endian")]
    public async Task Nodes_must_understand_each_other_whichever_transport_they_use(
        bool callerIsDotNetty, bool otherIsDotNetty, string settings)
    {
        await using TestNode caller = TestNode.Start(settings, dotNetty: callerIsDotNetty);
        await using TestNode other = TestNode.Start(settings, dotNetty: otherIsDotNetty);
        Assert.Equal("akka.tcp", other.Address.Protocol);

        Assert.Equal("hello", await caller.AskAsync(other, "hello"));
        byte[] large = new byte[120_000];
        new Random(1).NextBytes(large);
        Assert.Equal(large, await caller.AskAsync(other, large));
        Assert.Equal("back", await other.AskAsync(caller, "back"));
        string[] many = await Task.WhenAll(Enumerable.Range(0, 5000).Select(i => caller.EchoOf(other).Ask<string>($"{i}", TestNode.Long)));
        Assert.Equal(Enumerable.Range(0, 5000).Select(i => $"{i}"), many);
    }

    [Fact]
    public async Task Large_frames_must_pass_up_to_the_configured_size()
    {
        const string Settings = "akka.remote.dot-netty.tcp.maximum-frame-size = 20 MiB";
        await using TestNode caller = TestNode.Start(Settings);
        await using TestNode other = TestNode.Start(Settings);
        byte[] large = new byte[19 * 1024 * 1024];
        new Random(2).NextBytes(large);

        // Sent once: on a slow machine, repeating it after two seconds would only put each copy behind the one before.
        await caller.AskAsync(other, "connected");
        byte[] answer = await caller.EchoOf(other).Ask<byte[]>(large, TestNode.Long);

        Assert.True(large.AsSpan().SequenceEqual(answer));
    }

    [Fact]
    public async Task Sixty_four_nodes_at_once_must_be_served()
    {
        await using TestNode server = TestNode.Start();
        TestNode[] clients = [.. Enumerable.Range(0, 64).Select(_ => TestNode.Start())];
        try
        {
            string[] answers = await Task.WhenAll(clients.Select((c, i) => c.AskAsync(server, $"{i}")));

            Assert.Equal(Enumerable.Range(0, 64).Select(i => $"{i}"), answers);
        }
        finally
        {
            await Task.WhenAll(clients.Select(c => c.DisposeAsync().AsTask()));
        }
    }

    [Fact]
    public async Task The_death_of_a_watched_actor_and_of_a_watched_node_must_be_told()
    {
        const string Quick = """
            akka.remote.watch-failure-detector {
              heartbeat-interval = 100 ms
              acceptable-heartbeat-pause = 1 s
              expected-response-after = 500 ms
              unreachable-nodes-reaper-interval = 100 ms
            }
            """;
        await using TestNode patient = TestNode.Start();
        TestNode other = TestNode.Start();
        Task<IActorRef> stopped = await WatchAsync(patient, other, "first");
        other.System.Stop(await other.System.ActorSelection("/user/first").ResolveOne(TestNode.Long));
        Assert.Equal("first", (await stopped.WaitAsync(TestNode.Long)).Path.Name);

        // Only now a quick one: it may take a pause of the process for the node's death, and would not talk to it again.
        await using TestNode quick = TestNode.Start(Quick);
        Task<IActorRef> lost = await WatchAsync(quick, other, "second");
        await other.DisposeAsync();
        Assert.Equal("second", (await lost.WaitAsync(TestNode.Long)).Path.Name);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_quarantined_node_must_learn_of_it_and_be_welcome_after_a_restart(bool dotNetty)
    {
        await using TestNode node = TestNode.Start(dotNetty: dotNetty);
        TestNode other = TestNode.Start(dotNetty: dotNetty);
        await node.AskAsync(other, "hello");
        AssociatedEvent associated = await node.SeenAsync<AssociatedEvent>();
        Assert.Equal(other.Address, associated.RemoteAddress);

        node.Provider.Quarantine(other.Address, AddressUidExtension.Uid(other.System));
        Assert.Equal(other.Address, (await node.SeenAsync<QuarantinedEvent>()).Address);
        TimeSpan often = TimeSpan.FromMilliseconds(100);
        other.System.Scheduler.ScheduleTellRepeatedly(often, often, other.EchoOf(node), "may I?", ActorRefs.NoSender);
        await other.SeenAsync<ThisActorSystemQuarantinedEvent>();

        await other.DisposeAsync();
        await using TestNode restarted = TestNode.Start(at: other, dotNetty: dotNetty);
        Assert.Equal("again", await node.AskAsync(restarted, "again"));
    }

    [Fact]
    public async Task A_connection_without_a_handshake_must_be_closed_after_a_while()
    {
        await using TestNode node = TestNode.Start("akka.remote.dot-netty.tcp.connection-timeout = 500 ms");
        using Socket silent = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await silent.ConnectAsync(IPAddress.Loopback, node.Address.Port!.Value);

        // A word of farewell may come before the end.
        byte[] buffer = new byte[1024];
        while (await silent.ReceiveAsync(buffer).WaitAsync(TestNode.Long) > 0)
        {
        }

        await using TestNode other = TestNode.Start();
        Assert.Equal("hello", await other.AskAsync(node, "hello"));
    }

    private static async Task<Task<IActorRef>> WatchAsync(TestNode watcher, TestNode other, string name)
    {
        other.System.ActorOf(Props.Create(() => new Idle()), name);
        IActorRef watched = await watcher.System.ActorSelection(new RootActorPath(other.Address) / "user" / name).ResolveOne(TestNode.Long);
        TaskCompletionSource watching = new();
        TaskCompletionSource<IActorRef> terminated = new(TaskCreationOptions.RunContinuationsAsynchronously);
        watcher.System.ActorOf(Props.Create(() => new Watcher(watched, watching, terminated)));
        await watching.Task.WaitAsync(TestNode.Long);
        return terminated.Task;
    }

    private sealed class Idle : ReceiveActor;

    private sealed class Watcher : ReceiveActor
    {
        public Watcher(IActorRef watched, TaskCompletionSource watching, TaskCompletionSource<IActorRef> terminated)
        {
            Receive<Terminated>(t => terminated.TrySetResult(t.ActorRef));
            Context.Watch(watched);
            watching.SetResult();
        }
    }
}
