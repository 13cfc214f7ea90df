using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting;
using Akka.Remote.Hosting;
using Akka.Serialization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Network;

/// <summary>RaftActors in an application that uses Akka.Remote and dependency injection for its own purposes.</summary>
public sealed class GuestSpec
{
    [Fact]
    public async Task Blocked_serializers_between_members_must_not_hold_up_consensus()
    {
        using ManualResetEventSlim release = new();
        using SemaphoreSlim entered = new(0);
        bool onThreadPool = false;
        await using Site site = new(3);
        ActorSystem[] nodes = await site.NodesAsync(
            more: a => a.WithCustomSerializer("slow", [typeof(Slow)], s => new SlowSerializer(s, Block)));
        ActorSystem leader = nodes[await Site.LeaderAsync(nodes)];
        RaftSession<Add, long> session = await leader.GetRaftStream<Add, long>(Site.Stream).OpenSessionAsync();
        ActorSelection[] links = [.. nodes.SelectMany(from => nodes.Where(to => to != from).Select(to => Site.EchoOf(from, to)))];
        await Task.WhenAll(links.Select(ConnectAsync));
        try
        {
            // Every reader and every writer of Akka.Remote is stuck.
            foreach (ActorSelection link in links)
            {
                link.Tell(new Slow(BlocksWriter: false));
                link.Tell(new Slow(BlocksWriter: true));
                Assert.True(await entered.WaitAsync(Site.Long) && await entered.WaitAsync(Site.Long));
            }

            for (int i = 1; i <= 50; i++)
            {
                Assert.Equal(i, await session.ProposeAsync(new Add(1), Site.Long));
            }

            Assert.False(onThreadPool);
        }
        finally
        {
            release.Set();
        }

        void Block()
        {
            onThreadPool |= Thread.CurrentThread.IsThreadPoolThread;
            entered.Release();
            release.Wait();
        }
    }

    [Fact]
    public async Task Silent_member_must_be_disconnected_and_a_silent_peer_of_the_application_must_not()
    {
        await using Site site = new(2);
        int inner = site.NewPort();
        using ForwardedPort toMember = new(inner, site.Ports[1]);
        ActorSystem member = await site.OutsiderAsync(
            $"akka.remote.dot-netty.tcp {{ port = {inner}, public-hostname = localhost, public-port = {site.Ports[1]} }}");
        ActorSystem node = await site.NodeAsync(1);

        // It cannot be dialled back either, so an answer proves that its first connection is in use.
        ActorSystem peer = await site.OutsiderAsync(
            $"akka.remote {{ transport-failure-detector.heartbeat-interval = 100 s, dot-netty.tcp.public-port = {site.NewPort()} }}");
        Assert.Equal("first", await Site.EchoOf(peer, node).Ask<string>("first", Site.Long));
        await ConnectAsync(Site.EchoOf(node, member));

        toMember.Drops = _ => true;
        await site.LoggedAsync("the member has been silent for 5 s");
        toMember.Drops = _ => false;
        toMember.Cut(tellTarget: true);

        await ConnectAsync(Site.EchoOf(node, member));
        Assert.Equal("second", await Site.EchoOf(node, peer).Ask<string>("second", Site.Long));
    }

    [Fact]
    public async Task Members_and_clients_that_stop_must_cause_no_error_or_stack_trace()
    {
        await using Site site = new(3);
        ActorSystem[] nodes = await site.NodesAsync();
        await site.ElectAsync();
        ActorSystem client = await site.ClientAsync(site.AddressOf(1));
        Assert.Equal(1, await Site.AddAsync(client, 1));

        await client.Terminate();
        await nodes[await Site.LeaderAsync(nodes)].Terminate();
        await Site.LeaderAsync([.. nodes.Where(n => !n.WhenTerminated.IsCompleted)]);
        await Task.WhenAll(nodes.Select(n => n.Terminate()));

        Assert.All(site.Log, e => Assert.False(e is Akka.Event.Error || $"{e}".Contains("   at ", StringComparison.Ordinal), $"{e}"));
    }

    [Fact]
    public async Task Manual_must_list_every_setting_of_Akka_that_is_changed()
    {
        await using Site site = new();
        string manual = await File.ReadAllTextAsync(Path.Combine(Repository.Root, "docs/reference/hosting.md"));
        Config node = site.WithRaft(new AkkaConfigurationBuilder(new ServiceCollection(), "a"), 1).Configuration.Value;
        Config client = new AkkaConfigurationBuilder(new ServiceCollection(), "a").WithRaftClient<Add>("a").Configuration.Value;

        Assert.All(Keys(node.Root.GetChildObject("akka").GetChildObject("remote")),
            k => Assert.Contains($"{k}`", manual, StringComparison.Ordinal));
        Assert.Equal(
            ["applied-adapters", "mailbox-type", "raft-actors", "run-by-clr-shutdown-hook", "stdout-logger-class", "transport-class"],
            Keys(client.Root).Order());
        Assert.All(Keys(client.Root), k => Assert.Contains($"{k}`", manual, StringComparison.Ordinal));

        static IEnumerable<string> Keys(Akka.Configuration.Hocon.HoconValue section) =>
            section.GetObject().Items.SelectMany(item => item.Value.IsObject() ? Keys(item.Value) : [item.Key]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Remoting_at_another_address_must_be_refused_naming_both(bool remotingFirst)
    {
        await using Site site = new();
        int port = site.NewPort();

        RaftConfigurationException refused = await Assert.ThrowsAsync<RaftConfigurationException>(() => site.StartAsync(akka => _ =
            remotingFirst
                ? site.WithRaft(akka.WithRemoting("127.0.0.1", port), 1)
                : site.WithRaft(akka, 1).WithRemoting("127.0.0.1", port)));

        Assert.Matches($"{site.AddressOf(1)}.*127.0.0.1:{port}", refused.Message);
    }

    [Fact]
    public async Task Background_service_must_get_a_stream_before_it_has_started()
    {
        await using Site site = new();

        IServiceProvider services = await site.StartAsync(
            akka => site.WithRaft(akka, 1).WithRaftStream<Counter>("a"),
            more => more.AddHostedService<Worker>().AddRaftStream<Add, long>("a").AddRaftStream<Add, long>("a"));

        await services.GetServices<IHostedService>().OfType<Worker>().Single().ExecuteTask!.WaitAsync(Site.Long);
        Assert.Equal(new Total(7), await services.GetRequiredService<RaftStream<Add, long>>().QueryAsync<Total>("total"));
    }

    [Fact]
    public async Task Streams_of_the_same_types_must_be_injected_by_key_only()
    {
        await using Site site = new();

        IServiceProvider services = await site.StartAsync(
            akka => site.WithRaft(akka, 1).WithRaftStream<Counter>("a").WithRaftStream<Counter>("b"),
            more => more.AddRaftStream<Add, long>("a").AddRaftStream<Add, long>("b"));

        Assert.All(["a", "b"], n => Assert.Equal(n, services.GetRequiredKeyedService<RaftStream<Add, long>>(n).Stream.Definition.Name));
        Assert.Matches(
            "a, b.*FromKeyedServices", Assert.Throws<InvalidOperationException>(services.GetService<RaftStream<Add, long>>).Message);
    }

    private static Task ConnectAsync(ActorSelection echo) => Poll.UntilAsync(async () =>
        (await Task.WhenAny(echo.Ask<string>("there?", TimeSpan.FromMilliseconds(500)))).IsCompletedSuccessfully);

    private sealed record Slow(bool BlocksWriter);

    private sealed class SlowSerializer(ExtendedActorSystem owner, Action block) : Serializer(owner)
    {
        public override int Identifier => 9001;

        public override bool IncludeManifest => false;

        public override byte[] ToBinary(object obj)
        {
            if (obj is Slow { BlocksWriter: true })
            {
                block();
                return [1];
            }

            return [0];
        }

        public override object FromBinary(byte[] bytes, Type type)
        {
            if (bytes is [0])
            {
                block();
            }

            return new Slow(bytes is [1]);
        }
    }

    private sealed class Worker(RaftStream<Add, long> counter) : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken) => counter.ProposeAsync(new Add(7), Site.Long, stoppingToken);
    }
}
