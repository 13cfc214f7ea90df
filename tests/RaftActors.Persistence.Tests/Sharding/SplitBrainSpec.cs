using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Hosting;
using Akka.Cluster.Hosting.SBR;
using Akka.Event;
using Akka.Hosting;
using Akka.Remote;
using RaftActors.Coordination;
using RaftActors.FaultInjection.Tests.Chaos;
using RaftActors.Tests.Shared;

namespace RaftActors.Persistence.Tests.Sharding;

/// <summary>Partitions of an Akka.Cluster that has the voters among its members.</summary>
[Collection(Alone.Name)]
public sealed class SplitBrainSpec : IAsyncLifetime
{
    private const string Warning = "knows nothing of voters";

    // Only what shortens the waits.
    private const string Quick = """
        akka.remote.retry-gate-closed-for = 200ms
        akka.coordination.lease.raft { heartbeat-timeout = 8s, heartbeat-interval = 800ms }
        akka.cluster {
          gossip-interval = 200ms, leader-actions-interval = 200ms, seed-node-timeout = 1s, retry-unsuccessful-join-after = 2s
          down-removal-margin = 100ms, split-brain-resolver.stable-after = 5s
          failure-detector { heartbeat-interval = 300ms, acceptable-heartbeat-pause = 3s }
          singleton.lease-retry-interval = 300ms
          sharding { lease-retry-interval = 300ms, retry-interval = 300ms, shard-failure-backoff = 500ms }
        }
        akka.coordinated-shutdown { default-phase-timeout = 1s, phases.cluster-exiting.timeout = 1s }
        akka.coordinated-shutdown.phases.cluster-sharding-shutdown-region.timeout = 1s
        """;

    private static readonly string[] Ids = [.. Enumerable.Range(1, 12).Select(n => $"{n}")];

    private ShardedHosts _hosts = null!;
    private PeerLinks? _links;

    [Fact]
    public Task Two_voters_must_serve_all_entities_when_they_are_cut_off_from_three_other_nodes() => CutOffTwoAsync(Quick);

    [Fact]
    [Trait("Tier", "Extended")]
    public Task Two_voters_must_serve_them_with_all_defaults() => CutOffTwoAsync("");

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task A_broken_link_between_two_voters_must_cost_only_one_of_them()
    {
        await StartAsync(3, Quick);
        int[] ends = [.. _hosts.Founders.Take(2).OrderBy(_hosts.Port)];

        Cut([1], [2]);

        await UntilServedByAsync(ends[0], 3);
        await _hosts.System(ends[1]).WhenTerminated.WaitAsync(Poll.Limit);
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task A_partition_without_any_majority_must_down_nobody()
    {
        await StartAsync(4, Quick);

        Cut([1, 4], [2, 3]);
        Cut([2], [3]);
        await _hosts.WarnedAsync("downs nobody");
        await Poll.UntilAsync(() => _hosts.Entities.IsEmpty);
        _links!.HealAll();

        await UntilServedByAsync(1, 2, 3, 4);
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task One_of_two_lost_voters_that_restarts_must_bring_the_cluster_back()
    {
        await StartAsync(3, Quick);

        Cut([1], [2, 3]);
        Cut([2], [3]);
        await _hosts.StopAsync(2, 3);
        _links!.HealAll();
        await _hosts.StartNodesAsync(2);

        await UntilServedByAsync(1, 2);
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Voters_that_have_all_quarantined_each_other_must_restart_one_at_a_time()
    {
        await StartAsync(3, Quick);
        Cluster[] all = [.. _hosts.Founders.Select(node => Cluster.Get(_hosts.System(node)))];

        Cut([1], [2, 3]);
        Cut([2], [3]);
        foreach ((Cluster by, UniqueAddress on) in from a in all from b in all where a != b select (a, b.SelfUniqueAddress))
        {
            ((IRemoteActorRefProvider)by.System.Provider).Quarantine(on.Address, on.Uid);
        }

        await _hosts.WarnedAsync("downs nobody");
        _links!.HealAll();

        for (int restarts = 1; restarts <= 2; restarts++)
        {
            await Poll.UntilAsync(() => _hosts.Running.Any(HasEnded));
            await Task.Delay(TimeSpan.FromSeconds(restarts == 1 ? 15 : 0));
            int ended = Assert.Single(_hosts.Running, HasEnded);
            await _hosts.StopAsync(ended);
            await _hosts.StartNodesAsync(ended);
        }

        await UntilServedByAsync(1, 2, 3);

        bool HasEnded(int node) => _hosts.System(node).WhenTerminated.IsCompleted;
    }

    /// <param name="calls">R is our resolver, C clustering with Akka's default, and K with the application's choice.</param>
    /// <param name="isOurs">Whether ours is in force. Otherwise there is a warning.</param>
    [Theory]
    [InlineData("RC", true)]
    [InlineData("CR", true)]
    [InlineData("RK", false)]
    [InlineData("KR", false)]
    [InlineData("C", false)]
    public async Task The_choice_of_the_application_must_stay_and_be_warned_of(string calls, bool isOurs)
    {
        await using HostCluster cluster = new(1, streams: akka => calls.Aggregate(akka.WithRaftLease(), (_, call) => call switch
        {
            'R' => akka.WithRaftSplitBrainResolver(),
            'C' => akka.WithClustering(),
            _ => akka.WithClustering(new ClusterOptions { SplitBrainResolver = new KeepMajorityOption() }),
        }));
        await cluster.StartAllAsync();
        cluster.System(1).Log.Warning("The end.");
        await cluster.WarnedAsync("The end.");

        Assert.Equal(isOurs, Cluster.Get(cluster.System(1)).DowningProvider is not Akka.Cluster.SBR.SplitBrainResolverProvider);
        Assert.Equal(!isOurs, cluster.HasLogged(Warning, LogLevel.WarningLevel));
    }

    [Fact]
    public async Task Singletons_and_shards_without_leases_must_be_refused()
    {
        await using HostCluster cluster = new(1, streams: akka => akka
            .WithRaftLease(lease => lease.GuardSingletonsAndShards = false).WithRaftSplitBrainResolver().WithClustering());

        Assert.Contains("use-lease", (await Assert.ThrowsAsync<RaftConfigurationException>(cluster.StartAllAsync)).Message);
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        if (_links is not null)
        {
            await _hosts.DisposeAsync();
            await _links.DisposeAsync();
        }
    }

    private async Task CutOffTwoAsync(string settings)
    {
        await StartAsync(5, settings);
        int[] others = [1, 4, 5];
        Task[] ends = [.. others.Select(node => _hosts.System(node).WhenTerminated)];

        Cut([2, 3], others);

        await UntilServedByAsync(2, 3);
        bool[] ready = await Task.WhenAll(_hosts.Running.Select(_hosts.IsReadyAsync));
        Assert.Equal([false, true, true, false, false], ready);
        _links!.HealAll();
        await Task.WhenAll(ends).WaitAsync(Poll.Limit);
        await UntilServedByAsync(2, 3);
        Assert.False(_hosts.HasLogged(Warning));
    }

    private async Task StartAsync(int size, string settings)
    {
        int[] nodes = [.. Enumerable.Range(1, size)];
        _hosts = new() { Settings = settings };
        Dictionary<int, (int Public, int Own)> ports = nodes.ToDictionary(node => node, node => (_hosts.Port(node), _hosts.NewPort()));
        _hosts.Prepare = (node, akka) => akka.AddHocon(
            $"akka.remote.dot-netty.tcp {{ port = {ports[node].Own}, public-port = {ports[node].Public} }}", HoconAddMode.Prepend);
        (_links = new(ports)).Open();
        await _hosts.StartNodesAsync(nodes);
        await _hosts.UntilMembersAsync(nodes);
        await Task.WhenAll(Ids.Select(id => _hosts.WriteAsync(1, id)));
    }

    private void Cut(int[] these, int[] those)
    {
        foreach ((int a, int b) in these.SelectMany(a => those.Select(b => (a, b))))
        {
            _links!.Cut(a, b);
            _links.Cut(b, a);
        }
    }

    private async Task UntilServedByAsync(params int[] nodes)
    {
        await _hosts.UntilMembersAsync(nodes);
        await Poll.UntilAsync(
            () => Task.FromResult(_hosts.Entities.Keys.ToArray()),
            running => running.Length == Ids.Length && running.All(entity => nodes.Contains(entity.Node)));
        long[] counts = await Task.WhenAll(Ids.Select(id => Poll.RetryAsync(
            () => _hosts.WriteAsync(nodes[0], id, TimeSpan.FromSeconds(5)), e => e is AskTimeoutException)));
        Assert.All(counts, count => Assert.True(count > 1));
    }
}
