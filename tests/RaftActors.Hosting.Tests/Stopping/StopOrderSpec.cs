using Akka.Actor;
using Akka.Hosting;
using Akka.Remote.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using RaftActors.Hosting.Catalog;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Stopping;

/// <summary>What still works while a host stops, and what ends. <see cref="HostCluster"/> registers services before Akka.</summary>
[Trait("Tier", "Quick")]
[Collection(VirtualTime.Name)]
public sealed class StopOrderSpec
{
    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(15);

    [Fact]
    public async Task Stopping_node_must_be_unready_and_lead_nothing_while_it_still_serves()
    {
        await using VirtualHosts cluster = new(3, AddCatalog, akka => akka.WithRaftStream<Counter>("counter"))
        {
            Timeouts = HostCluster.QuickElections,
        };
        await cluster.StartAllAsync();
        CatalogStream<Deposit> account = await Accounts(cluster[1]).CreateAsync("ann");
        RaftStreams streams = RaftStreams.Get(cluster.System(1));
        await Poll.UntilAsync(async () =>
        {
            foreach (int other in (int[])[2, 3])
            {
                RaftStreams there = RaftStreams.Get(cluster.System(other));
                await Task.WhenAll(there.Streams.Select(id => there.GetStream(id).TransferLeadershipAsync(new NodeId(1))));
            }

            return (await streams.GetStatusAsync()).Count(s => s.Role == Role.Leader) == 3;
        });

        cluster[1].GetRequiredService<IHostApplicationLifetime>().StopApplication();

        HealthReport report = await cluster[1].GetRequiredService<HealthCheckService>().CheckHealthAsync();
        Assert.Equal(HealthStatus.Unhealthy, report.Entries["raft-ready"].Status);
        Assert.Equal(HealthStatus.Healthy, report.Entries["raft-live"].Status);
        await Poll.UntilAsync(() => streams.GetStatusAsync(), all => all.All(s => s.Leader.Value > 1));
        Assert.Equal(5, await account.ProposeAsync(new Deposit(5)));
    }

    [Fact]
    public async Task Service_that_is_registered_before_Akka_must_still_use_streams_and_catalogs_when_it_stops()
    {
        long[] results = [];
        await using VirtualHosts cluster = new(
            1,
            host =>
            {
                host.Services.AddHostedService(services => new LastWords(async () => results =
                [
                    await services.GetRequiredService<ActorSystem>().GetRaftStream<Add, long>("counter").ProposeAsync(new Add(3)),
                    await (await Accounts(services).CreateAsync("last")).ProposeAsync(new Deposit(4)),
                ]));
                AddCatalog(host);
            },
            akka => akka.WithRaftStream<Counter>("counter"));
        await cluster.StartAllAsync();
        ActorSystem system = cluster.System(1);

        await cluster.StopAsync(1);

        Assert.Equal([3, 4], results);
        Assert.True(system.WhenTerminated.IsCompleted);
    }

    [Fact]
    public async Task Services_that_cannot_be_stopped_before_Akka_must_be_named()
    {
        await using VirtualHosts cluster = new(
            1, host => host.Services.AddTransient<IHostedService>(_ => new LastWords(() => Task.CompletedTask)));

        await cluster.StartAllAsync();

        await cluster.WarnedAsync($"{nameof(LastWords)} stop after the actor system");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Host_that_stops_its_services_in_another_order_must_be_reported(bool ignoresOurOrder)
    {
        await using VirtualHosts cluster = new(1, host => host.Services.AddHostedService<Idler>());
        await cluster.StartAllAsync();
        if (ignoresOurOrder)
        {
            // Such a host would not use our decorator of Akka's service either.
            IHostedService[] services = (IHostedService[])cluster[1].GetServices<IHostedService>();
            CoordinatedShutdown shutdown = CoordinatedShutdown.Get(cluster.System(1));
            services[0] = new LastWords(() => shutdown.Run(CoordinatedShutdown.ClrExitReason.Instance));
            services.AsSpan().Reverse();
        }

        await cluster.StopAsync(1);

        Assert.Equal(ignoresOurOrder, cluster.HasLogged($"{nameof(Idler)} stop after the actor system"));
    }

    [Fact]
    public async Task Process_with_only_a_client_must_stop_its_actor_system_last()
    {
        await using VirtualHosts cluster = new(1, streams: akka => akka.WithRaftStream<Counter>("counter"));
        await cluster.StartAllAsync();
        long total = 0;
        int outsider = cluster.NewOutsider();
        await cluster.StartHostAsync(
            outsider,
            host => host.Services.AddHostedService(services => new LastWords(async () =>
                total = await services.GetRequiredService<IRequiredActor<Add>>().ActorRef.Ask<long>(new Add(7), Soon))),
            (akka, _) => akka
                .WithRemoting("127.0.0.1", cluster.Port(outsider))
                .WithRaftClient<Add>("counter", client => client.Members = [cluster.Address(1)]));

        await cluster.StopAsync(outsider);

        Assert.Equal(7, total);
    }

    [Fact]
    public async Task Program_that_never_stops_its_host_must_still_lose_its_actor_system_after_the_shutdown_timeout()
    {
        await using VirtualHosts cluster = new(
            1, host => host.Services.Configure<HostOptions>(options => options.ShutdownTimeout = TimeSpan.FromMilliseconds(100)));
        await cluster.StartAllAsync();

        cluster[1].GetRequiredService<IHostApplicationLifetime>().StopApplication();

        await cluster.System(1).WhenTerminated.WaitAsync(Soon);
    }

    [Fact]
    public async Task Projections_must_see_the_commands_of_requests_that_finish_while_the_host_stops()
    {
        await using VirtualHosts cluster = new(
            1, streams: akka => akka.WithRaftStream<Counter>("counter", stream => stream.Settings = "stop-timeout = 1m"));
        await cluster.StartAllAsync();
        RaftStream<Add, long> counter = cluster.Counter(1);
        await counter.ProposeAsync(new Add(1));
        Task<long[]> begunBefore = ProjectAsync();

        cluster[1].GetRequiredService<IHostApplicationLifetime>().StopApplication();
        await Poll.UntilAsync(() => counter.Stream.GetStatusAsync(), status => !status.IsReady);
        Task<long[]> begunAfter = ProjectAsync();
        await counter.ProposeAsync(new Add(2));

        Assert.All(await Task.WhenAll(begunBefore, begunAfter).WaitAsync(Soon), amounts => Assert.Equal([1, 2], amounts));
        Task<int> untilTheEnd = counter.SubscribeAsync().CountAsync().AsTask();
        await cluster.StopAsync(1);
        await untilTheEnd.WaitAsync(Soon);

        async Task<long[]> ProjectAsync() => await counter.SubscribeAsync().Take(2).Select(add => add.Command.Amount).ToArrayAsync();
    }

    [Fact]
    public async Task Catalog_calls_must_end_when_the_stream_of_the_catalog_has_stopped_here()
    {
        await using VirtualHosts cluster = new(3, AddCatalog);
        await cluster.StartAsync(1);
        Task withoutQuorum = Accounts(cluster[1]).CreateAsync("ann");

        await RaftStreams.Get(cluster.System(1)).StopAllAsync();

        RaftActorsException e = await Assert.ThrowsAsync<RaftActorsException>(() => withoutQuorum.WaitAsync(Soon));
        Assert.Contains("stopped on this node", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Drain_must_not_hold_up_the_stop()
    {
        await using VirtualHosts cluster = await Catalog.Accounts.StartVirtualAsync(3, options => options.Replicas = 1);
        CatalogView view = cluster[1].GetRequiredKeyedService<CatalogHost>("accounts").Link.View;
        await Poll.UntilAsync(() => view.State.Nodes.Count == 3);
        CatalogStream<Deposit> account = await Accounts(cluster[1]).CreateAsync("ann", [new NodeId(3)]);
        await cluster.StopAsync(3);

        // Its only replica is down, so it cannot move.
        Task drain = Accounts(cluster[1]).DrainAsync(new NodeId(3));
        await Poll.UntilAsync(() => account.IsMoving);
        cluster[1].GetRequiredService<IHostApplicationLifetime>().StopApplication();

        RaftActorsException e = await Assert.ThrowsAsync<RaftActorsException>(() => drain.WaitAsync(Soon));
        Assert.Contains("host is stopping", e.Message, StringComparison.Ordinal);
    }

    private static void AddCatalog(IHostApplicationBuilder host) => host.Services.AddRaftCatalog<Account, Deposit>("accounts");

    private static RaftCatalog<Deposit> Accounts(IServiceProvider services) => services.GetRequiredService<RaftCatalog<Deposit>>();

    private sealed class Idler : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken) => Task.Delay(Timeout.Infinite, stoppingToken);
    }
}
