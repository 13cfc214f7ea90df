using Akka.Actor;
using Akka.Actor.Dsl;
using Akka.Cluster;
using Akka.Cluster.Hosting;
using Akka.Cluster.Hosting.SBR;
using Akka.Cluster.Sharding;
using Akka.Cluster.Tools.Singleton;
using Akka.Configuration;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using RaftActors.Coordination;
using RaftActors.Tests.Shared;

namespace RaftActors.Persistence.Tests.Sharding;

/// <summary>The settings of <c>WithRaftCluster</c>, what it refuses, and its readiness.</summary>
public sealed class ClusterSetupSpec : IAsyncLifetime
{
    internal static readonly IMessageExtractor Extractor = HashCodeMessageExtractor.Create(3, message => message as string);

    private readonly ShardedHosts _hosts = new(voters: 1) { UsesOneCall = true, Settings = ShardedHosts.QuickStop };

    [Fact]
    public async Task The_settings_of_the_application_must_stay_wherever_it_makes_them()
    {
        _hosts.Options["Hocon"] = "akka.cluster.gossip-interval = 1s";
        _hosts.Prepare = (_, akka) => akka.WithClustering(new ClusterOptions { Roles = ["web"] })
            .AddHocon("akka.cluster.sharding.retry-interval = 2s", HoconAddMode.Prepend);
        _hosts.Finish = (_, akka) => akka.AddHocon("akka.cluster.split-brain-resolver.stable-after = 9s", HoconAddMode.Append);

        await _hosts.StartNodesAsync(1);

        Config config = _hosts.System(1).Settings.Config.GetConfig("akka.cluster");
        string[] keys =
        [
            "gossip-interval", "sharding.retry-interval", "split-brain-resolver.stable-after", "down-removal-margin",
            "singleton.lease-retry-interval", "sharding.coordinator-failure-backoff", "sharded-daemon-process.sharding.retry-interval",
            "singleton-proxy.singleton-identification-interval",
        ];
        Assert.Equal("1s 2s 9s 1ms 100ms 1s 250ms 500ms", string.Join(' ', keys.Select(key => config.GetString(key))));
        Assert.Equal(["web"], Cluster.Get(_hosts.System(1)).SelfRoles);
    }

    [Fact]
    public async Task Appended_settings_of_sharding_must_not_be_hidden_by_its_defaults()
    {
        _hosts.Appended = "akka.cluster.sharding.state-store-mode = ddata";

        await _hosts.ServeAsync(1);

        ClusterShardingSettings settings = ClusterShardingSettings.Create(_hosts.System(1));
        Assert.Equal(StateStoreMode.DData, settings.StateStoreMode);
        Assert.Equal(TimeSpan.FromMilliseconds(100), settings.CoordinatorSingletonSettings.LeaseSettings!.LeaseRetryInterval);
        Assert.True(_hosts.System(1).Settings.Config.HasPath("akka.actor.serializers.akka-pubsub"));
    }

    [Fact]
    public async Task A_leftover_call_of_WithRaftLease_must_be_named()
    {
        _hosts.Finish = (_, akka) => akka.WithRaftLease();

        Assert.Contains("WithRaftCluster includes it", await RefusalAsync());
    }

    [Fact]
    public async Task A_resolver_of_the_application_must_keep_the_margins_of_Akka()
    {
        _hosts.Finish = (_, akka) => akka.WithClustering(new ClusterOptions { SplitBrainResolver = new KeepOldestOption() });

        await _hosts.ServeAsync(1);

        Assert.Equal(TimeSpan.FromSeconds(20), Cluster.Get(_hosts.System(1)).DowningProvider.DownRemovalMargin);
    }

    [Theory]
    [InlineData("akka.ssl.tcp://app@127.0.0.1", "protocol")]
    [InlineData("akka.tcp://App@127.0.0.1", "name of this actor system")]
    [InlineData("akka.tcp://app@localhost", "host name")]
    public async Task A_seed_that_cannot_work_must_be_refused_with_its_correction(string seed, string reason)
    {
        _hosts.Finish = (_, akka) => akka.WithClustering(new ClusterOptions { SeedNodes = [$"{seed}:{_hosts.Port(1)}"] });

        Assert.Matches($"must be akka.tcp://app@{_hosts.Address(1)}, .*{reason}", await RefusalAsync());
    }

    [Theory]
    [InlineData("Address", "host7", "must be host:port")]
    [InlineData("Address", "akka.tcp://app@host7:1", "must be host:port")]
    [InlineData("Address", "0.0.0.0:1", "Set ListenOn")]
    [InlineData("Address", null, "is that of a voter")]
    [InlineData("Address", "", "Say which node this process is")]
    [InlineData("NodeId", "1", "that has no NodeId")]
    public async Task A_wrong_section_of_a_node_that_is_no_voter_must_be_refused(string key, string? value, string reason)
    {
        _hosts.Options[key] = value ?? _hosts.Address(1);

        Assert.Contains(reason, await RefusalAsync(node: 2));
    }

    [Fact]
    public async Task Joining_must_be_left_to_a_bootstrap_only_if_the_application_configures_one()
    {
        const string Bootstrap = "akka.management.cluster.bootstrap.new-cluster-enabled = on";
        _hosts.Prepare = (_, akka) => akka.WithActors((system, _) => system.Settings.InjectTopLevelFallback(Bootstrap));
        await _hosts.ServeAsync(1);
        _hosts.Appended = Bootstrap;
        await _hosts.StartNodesAsync(2);
        await UntilAsync(2, HealthStatus.Unhealthy, "the bootstrap of the application");

        await Cluster.Get(_hosts.System(2)).JoinSeedNodesAsync([Cluster.Get(_hosts.System(1)).SelfAddress]);

        await UntilAsync(2, HealthStatus.Healthy, "is up");
    }

    [Theory]
    [InlineData("/user/own")]
    [InlineData("/system/sharding/own")]
    public async Task A_singleton_or_region_without_a_lease_must_stop_the_start(string path)
    {
        _hosts.Finish = (_, akka) => akka.WithActors(async (system, _) =>
        {
            Config sharding = ClusterSharding.DefaultConfig().GetConfig("akka.cluster.sharding");
            ClusterShardingSettings settings =
                ClusterShardingSettings.Create(sharding, system.Settings.Config.GetConfig("akka.cluster.singleton"));
            IActorRef started = path == "/user/own"
                ? StartWithoutLease(system)
                : await ClusterSharding.Get(system).StartAsync("own", Props.Empty, settings, Extractor);
            Assert.Equal(path, started.Path.ToStringWithoutAddress());
        });

        Assert.Contains($"use-lease of {path}", await RefusalAsync());
    }

    [Fact]
    public async Task One_that_starts_later_must_be_stopped_and_degrade_its_node()
    {
        await _hosts.ServeAsync(1);

        await StartWithoutLease(_hosts.System(1)).WatchAsync().WaitAsync(Poll.Limit);

        await UntilAsync(1, HealthStatus.Degraded, "use-lease of /user/own");
        await _hosts.WarnedAsync("A singleton or shard region is refused");
    }

    [Fact]
    public async Task A_node_must_not_be_ready_before_its_region_reaches_a_coordinator()
    {
        await _hosts.ServeAsync(1);
        ActorSystem system = _hosts.System(1);
        await using (await RaftLocks.Get(system).AcquireAsync("app-singleton-akka://app/system/sharding/ownCoordinator"))
        {
            await ClusterSharding.Get(system).StartAsync("own", Props.Empty, ClusterShardingSettings.Create(system), Extractor);
            await UntilAsync(1, HealthStatus.Unhealthy, "'own' reaches no coordinator");
        }

        await UntilAsync(1, HealthStatus.Healthy, "2 shard regions");
    }

    [Fact]
    public async Task An_oldest_node_that_has_only_a_proxy_must_not_pass_for_a_rollout()
    {
        await _hosts.ServeAsync(1);

        await ClusterSharding.Get(_hosts.System(1)).StartProxyAsync("own", role: null!, Extractor);

        await Poll.UntilAsync(async () => (await _hosts.ClusterHealthAsync(1)).Status != HealthStatus.Healthy);
        Assert.Equal(HealthStatus.Unhealthy, (await _hosts.ClusterHealthAsync(1)).Status);
    }

    [Fact]
    public async Task An_actor_that_hangs_must_not_keep_the_host_of_a_downed_node_running()
    {
        _hosts.Appended = "akka.coordinated-shutdown.phases.actor-system-terminate.timeout = 1s";
        await _hosts.ServeAsync(1);
        CancellationToken stopping = _hosts[1].GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
        _hosts.System(1).ActorOf(actor => actor.OnPostStop = _ => stopping.WaitHandle.WaitOne(2 * Poll.Limit));
        Cluster cluster = Cluster.Get(_hosts.System(1));

        cluster.Down(cluster.SelfAddress);

        await Poll.UntilAsync(() => stopping.IsCancellationRequested, TimeSpan.FromSeconds(20));
    }

    [Fact]
    public async Task What_waits_for_further_nodes_must_not_block_their_start()
    {
        _hosts.Prepare = (_, akka) => akka.AddHocon("akka.cluster.min-nr-of-members = 2", HoconAddMode.Append);
        await _hosts.StartNodesAsync(1);
        await UntilAsync(1, HealthStatus.Degraded, "min-nr-of-members");
        await _hosts.StartNodesAsync(2);
        await UntilAsync(1, HealthStatus.Healthy, "1 shard regions");

        _hosts.Finish = (_, akka) => akka.WithShardRegion<ClusterSetupSpec>("new", _ => Props.Empty, Extractor, new ShardOptions())
            .WithShardRegionProxy<IMessageExtractor>("elsewhere", "backend", Extractor);
        await _hosts.StartNodesAsync(3);

        await UntilAsync(3, HealthStatus.Degraded, "'new' reaches no coordinator");
        await _hosts.StopAsync(2, 3);
        await UntilAsync(1, HealthStatus.Degraded, "fewer than min-nr-of-members");
    }

    [Fact]
    public async Task The_deployment_that_introduces_the_cluster_must_not_be_blocked()
    {
        await using ShardedHosts hosts = new() { UsesOneCall = true, Settings = ShardedHosts.QuickStop };
        hosts.Options["WaitForAllFounders"] = "true";
        await hosts.StartAllAsync();

        foreach (int node in (int[])[3, 2, 1])
        {
            await hosts.StopAsync(node);
            await hosts.StartNodesAsync(node);
            await Poll.UntilAsync(() => hosts.IsReadyAsync(node));
        }

        Assert.All(await hosts.WriteAllAsync(2), count => Assert.True(count > 0));
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _hosts.DisposeAsync();

    private static IActorRef StartWithoutLease(ActorSystem system) => system.ActorOf(
        ClusterSingletonManager.Props(
            Props.Empty, ClusterSingletonManagerSettings.Create(ClusterSingleton.DefaultConfig().GetConfig("akka.cluster.singleton"))),
        "own");

    private async Task<string> RefusalAsync(int node = 1) =>
        (await Assert.ThrowsAsync<RaftConfigurationException>(() => _hosts.StartNodesAsync(node))).Message;

    private Task<HealthReportEntry> UntilAsync(int node, HealthStatus status, string text) => Poll.UntilAsync(
        () => _hosts.ClusterHealthAsync(node),
        health => health.Status == status && health.Description!.Contains(text, StringComparison.Ordinal));
}
