using Akka;
using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Hosting;
using Akka.Cluster.Hosting.SBR;
using Akka.Event;
using Akka.Hosting;
using Akka.Remote;
using RaftActors.Coordination;
using RaftActors.Hosting;
using RaftActors.Tests.Shared;

namespace RaftActors.Persistence.Tests.Sharding;

/// <summary>Partitions of an Akka.Cluster that has the voters among its members.</summary>
[Collection(Alone.Name)]
public sealed class SplitBrainSpec : IAsyncLifetime
{
    private const string Warning = "knows nothing of voters";
    private const string Provider = "akka.cluster.downing-provider-class";
    private const string OfAkka = nameof(Akka.Cluster.SBR.SplitBrainResolverProvider);

    // Only what shortens the waits.
    internal const string Quick = $$"""
        akka.remote.retry-gate-closed-for = 200ms
        akka.coordination.lease.raft { heartbeat-timeout = 8s, heartbeat-interval = 800ms }
        akka.cluster {
          gossip-interval = 200ms, leader-actions-interval = 200ms, seed-node-timeout = 1s, retry-unsuccessful-join-after = 2s
          down-removal-margin = 100ms, split-brain-resolver.stable-after = 5s
          failure-detector { heartbeat-interval = 300ms, acceptable-heartbeat-pause = 3s }
          singleton.lease-retry-interval = 300ms
          sharding { lease-retry-interval = 300ms, retry-interval = 300ms, shard-failure-backoff = 500ms }
        }
        {{ShardedHosts.QuickStop}}
        """;

    private ShardedHosts _hosts = null!;

    [Fact]
    public Task Two_voters_must_serve_all_entities_when_they_are_cut_off_from_three_other_nodes() => CutOffTwoAsync(Quick);

    [Fact]
    [Trait("Tier", "Extended")]
    public Task Two_voters_must_serve_them_with_all_defaults() => CutOffTwoAsync("");

    [Fact]
    public async Task A_broken_link_between_two_voters_must_cost_only_one_of_them()
    {
        await StartAsync(3, Quick);
        int[] ends = [.. _hosts.Founders.Take(2).OrderBy(_hosts.Port)];

        _hosts.Cut([1], [2]);

        await _hosts.UntilServedByAsync(ends[0], 3);
        await _hosts.System(ends[1]).WhenTerminated.WaitAsync(Poll.Limit);
    }

    [Fact]
    public async Task A_partition_without_any_majority_must_down_nobody()
    {
        await StartAsync(4, Quick);

        _hosts.Cut([1, 4], [2, 3]);
        _hosts.Cut([2], [3]);
        await _hosts.WarnedAsync("downs nobody");
        await Poll.UntilAsync(() => _hosts.Entities.IsEmpty);
        _hosts.Heal();

        await _hosts.UntilServedByAsync(1, 2, 3, 4);
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task One_of_two_lost_voters_that_restarts_must_bring_the_cluster_back()
    {
        await StartAsync(3, Quick);

        _hosts.Cut([1], [2, 3]);
        _hosts.Cut([2], [3]);
        await _hosts.StopAsync(2, 3);
        _hosts.Heal();
        await _hosts.StartNodesAsync(2);

        await _hosts.UntilServedByAsync(1, 2);
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Voters_that_have_all_quarantined_each_other_must_restart_one_at_a_time()
    {
        await StartAsync(3, Quick);
        Cluster[] all = [.. _hosts.Founders.Select(ClusterOf)];

        _hosts.Cut([1], [2, 3]);
        _hosts.Cut([2], [3]);
        foreach ((Cluster by, UniqueAddress on) in from a in all from b in all where a != b select (a, b.SelfUniqueAddress))
        {
            ((IRemoteActorRefProvider)by.System.Provider).Quarantine(on.Address, on.Uid);
        }

        await _hosts.WarnedAsync("downs nobody");
        _hosts.Heal();

        for (int restarts = 1; restarts <= 2; restarts++)
        {
            await Poll.UntilAsync(() => _hosts.Running.Any(_hosts.HasEnded));
            await Task.Delay(TimeSpan.FromSeconds(restarts == 1 ? 15 : 0));
            int ended = Assert.Single(_hosts.Running, _hosts.HasEnded);
            await _hosts.StopAsync(ended);
            await _hosts.StartNodesAsync(ended);
        }

        await _hosts.UntilServedByAsync(1, 2, 3);

        // Connections that replace each other in a loop cause hundreds of these lines.
        Assert.InRange(_hosts.Log.Count(line => $"{line.Message}".Contains("can be reached again", StringComparison.Ordinal)), 1, 100);
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task A_cluster_without_voters_must_still_down_a_lost_node()
    {
        await StartAsync(6, new ShardedHosts { Settings = Quick, AreVotersOutside = true });

        _hosts.Cut([6], [1, 2, 3, 4, 5]);

        await _hosts.UntilServedByAsync(4, 5);
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Nodes_that_know_the_voters_by_other_names_must_leave_the_decision_to_them()
    {
        ShardedHosts hosts = new() { Settings = Quick };
        hosts.Alias = voter => $"localhost:{hosts.Port(voter)}";
        await StartAsync(4, hosts);

        // Akka's resolver would down a node that is alone.
        _hosts.Cut([4], [1, 2, 3]);

        await _hosts.WarnedAsync("downs nobody");
        Assert.Equal(MemberStatus.Up, Cluster.Get(_hosts.System(4)).SelfMember.Status);
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task A_node_that_exits_while_it_misses_another_must_not_block_the_cluster()
    {
        await StartAsync(4, $"{Quick}\nakka.coordinated-shutdown.phases.cluster-exiting.timeout = 90s");
        (Cluster first, Cluster missed, Cluster leaving) = (ClusterOf(1), ClusterOf(2), ClusterOf(4));
        TaskCompletionSource<Done> handOver = new();
        CoordinatedShutdown.Get(leaving.System).AddTask(CoordinatedShutdown.PhaseClusterExiting, "slow", () => handOver.Task);
        leaving.Leave(leaving.SelfAddress);
        await Poll.UntilAsync(() => leaving.SelfMember.Status == MemberStatus.Exiting);

        ((IRemoteActorRefProvider)leaving.System.Provider).Quarantine(missed.SelfAddress, missed.SelfUniqueAddress.Uid);
        await Poll.UntilAsync(() => first.State.Unreachable.Count > 0);
        handOver.SetResult(Done.Instance);

        await _hosts.UntilServedByAsync(1, 2, 3);
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task A_node_that_has_quarantined_a_voter_must_be_downed_and_then_forgotten()
    {
        await StartAsync(4, Quick);

        ((IRemoteActorRefProvider)ClusterOf(4).System.Provider).Quarantine(ClusterOf(1).SelfAddress, ClusterOf(1).SelfUniqueAddress.Uid);

        await _hosts.UntilMembersAsync(1, 2, 3);
        await Task.Delay(TimeSpan.FromSeconds(3));
        _hosts.Log.Clear();
        await Task.Delay(TimeSpan.FromSeconds(12));
        await _hosts.UntilServedByAsync(1, 2, 3);
        Assert.False(_hosts.HasLogged($"[{ClusterOf(1).SelfAddress}] are still unreachable"));
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task A_former_voter_that_has_missed_its_removal_must_not_decide()
    {
        await StartAsync(3, $"{Quick}\nakka.cluster.split-brain-resolver.stable-after = 15s");
        int[] ends = [.. _hosts.Founders.Take(2).OrderBy(_hosts.Port)];
        await _hosts.StopAsync(3);
        foreach (int removed in (int[])[3, ends[0]])
        {
            // Either of the two may lead, and the other one refuses.
            NodeId id = new((uint)removed);
            await Poll.UntilAsync(
                () => Task.WhenAll(ends.Select(end => _hosts.System(end).GetRaftStream("raft-locks").RemoveMemberAsync(id))),
                answers => answers.Any(answer => answer is MembershipCommitted));
        }

        // It would be the first to decide, and by the old voters it would down the only one that is left.
        _hosts.Prepare += (_, akka) => akka.AddHocon("akka.cluster.split-brain-resolver.stable-after = 5s", HoconAddMode.Prepend);
        await _hosts.StartNodesAsync(3);
        await _hosts.UntilMembersAsync(1, 2, 3);
        _hosts.Cut([1], [2]);

        await _hosts.UntilServedByAsync(ends[1], 3);
    }

    /// <param name="calls">
    /// R is our resolver and C clustering with Akka's default. The application's choices: K in the options, and in appended HOCON
    /// S a strategy, P Akka's provider, and N none.
    /// </param>
    /// <param name="provider">The one in force. There is a warning of Akka's.</param>
    [Theory]
    [InlineData("RC", "DowningProvider")]
    [InlineData("CR", "DowningProvider")]
    [InlineData("RK", OfAkka)]
    [InlineData("KR", OfAkka)]
    [InlineData("RCS", OfAkka)]
    [InlineData("SCR", OfAkka)]
    [InlineData("RCP", OfAkka)]
    [InlineData("RCN", nameof(NoDowning))]
    [InlineData("C", OfAkka)]
    public async Task The_choice_of_the_application_must_stay_and_be_warned_of(string calls, string provider)
    {
        await using HostCluster cluster = new(1, streams: akka => calls.Aggregate(akka.WithRaftLease(), (_, call) => call switch
        {
            'R' => akka.WithRaftSplitBrainResolver(),
            'C' => akka.WithClustering(),
            'S' => akka.AddHocon("akka.cluster.split-brain-resolver.active-strategy = keep-oldest", HoconAddMode.Append),
            'P' => akka.AddHocon($"{Provider} = \"Akka.Cluster.SBR.{OfAkka}, Akka.Cluster\"", HoconAddMode.Append),
            'N' => akka.AddHocon($"{Provider} = \"\"", HoconAddMode.Append),
            _ => akka.WithClustering(new ClusterOptions { SplitBrainResolver = new KeepMajorityOption() }),
        }));
        await cluster.StartAllAsync();

        Assert.Equal(provider, Cluster.Get(cluster.System(1)).DowningProvider.GetType().Name);
        Assert.Equal(provider == OfAkka ? 1 : 0, await WarningsAsync(cluster, 1));
    }

    [Theory]
    [InlineData("", 1)]
    [InlineData("akka.tcp://raftactors@", 0)]
    public async Task A_node_that_is_no_voter_must_be_warned_if_its_resolver_can_down_them(string system, int warnings)
    {
        await using HostCluster cluster = new(1);
        string[] voters = [system + cluster.Address(1)];
        await cluster.StartHostAsync(2, null, (akka, _) => akka
            .AddHocon($"akka.remote.dot-netty.tcp {{ hostname = \"{cluster.HostName}\", port = {cluster.Port(2)} }}", HoconAddMode.Append)
            .WithRaftPersistence(journal => journal.Voters = voters).WithRaftLease(lease => lease.Voters = voters).WithClustering());

        await Poll.UntilAsync(async () => await WarningsAsync(cluster, 2) >= warnings);
        Assert.Equal(warnings, await WarningsAsync(cluster, 2));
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
        if (_hosts is not null)
        {
            await _hosts.DisposeAsync();
        }
    }

    private static async Task<int> WarningsAsync(HostCluster cluster, int node)
    {
        string end = $"{Guid.NewGuid()}";
        cluster.System(node).Log.Warning(end);
        await cluster.WarnedAsync(end);
        return cluster.Log.Count(
            line => line.LogLevel() == LogLevel.WarningLevel && $"{line.Message}".Contains(Warning, StringComparison.Ordinal));
    }

    private Cluster ClusterOf(int node) => Cluster.Get(_hosts.System(node));

    private async Task CutOffTwoAsync(string settings)
    {
        await StartAsync(5, settings);
        int[] others = [1, 4, 5];
        Task[] ends = [.. others.Select(node => _hosts.System(node).WhenTerminated)];

        _hosts.Cut([2, 3], others);

        await _hosts.UntilServedByAsync(2, 3);
        await Poll.UntilAsync(
            () => Task.WhenAll(_hosts.Running.Select(_hosts.IsReadyAsync)), ready => ready is [false, true, true, false, false]);
        _hosts.Heal();
        await Task.WhenAll(ends).WaitAsync(Poll.Limit);
        await _hosts.UntilServedByAsync(2, 3);
        Assert.False(_hosts.HasLogged(Warning));
    }

    private Task StartAsync(int size, string settings) => StartAsync(size, new ShardedHosts { Settings = settings });

    private async Task StartAsync(int size, ShardedHosts hosts)
    {
        int[] nodes = [.. Enumerable.Range(1, size)];
        _hosts = hosts;
        _hosts.RelayLinks(size);
        await _hosts.StartNodesAsync(nodes);
        int[] members = hosts.AreVotersOutside ? nodes[3..] : nodes;
        await _hosts.UntilMembersAsync(members);
        await _hosts.WriteAllAsync(members[0]);
    }
}
