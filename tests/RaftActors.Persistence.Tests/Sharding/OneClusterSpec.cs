using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Hosting;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Clustering;
using RaftActors.Hosting;
using RaftActors.Tests.Shared;
using RaftActors.Transport.Tests.Support;

namespace RaftActors.Persistence.Tests.Sharding;

/// <summary>However its nodes start, an application ends up with one Akka.Cluster that serves.</summary>
[Collection(Alone.Name)]
public sealed class OneClusterSpec
{
    private const string Founding = "forming a new cluster";

    [Fact]
    public async Task A_node_that_restarts_without_a_network_must_wait_and_then_join()
    {
        await using ShardedHosts hosts = new() { UsesOneCall = true, Settings = ShardedHosts.QuickStop };
        hosts.RelayLinks(4);
        await hosts.ServeAsync(1, 2, 3, 4);

        await hosts.StopAsync(1);
        hosts.Cut([1], [2, 3, 4]);
        await hosts.StartNodesAsync(1);
        await Task.Delay(TimeSpan.FromSeconds(6));
        Assert.Contains("no quorum of the voters answers", (await hosts.ClusterHealthAsync(1)).Description);
        hosts.Heal();

        await hosts.UntilServedByAsync(1, 2, 3, 4);
        Assert.Equal(1, hosts.CountLogged(Founding));
    }

    [Fact]
    public async Task A_stray_cluster_of_the_first_seed_must_not_be_ready_take_no_lease_and_end_itself()
    {
        await using ShardedHosts hosts = new() { Settings = SplitBrainSpec.Quick };
        hosts.RelayLinks(3);
        await hosts.ServeAsync(1, 2, 3);
        await hosts.StopAsync(1);
        hosts.Cut([1], [2, 3]);

        // Only the stray cluster has it, so its lease is free.
        hosts.Finish = (_, akka) => akka.WithSingleton<OneClusterSpec>("stray", Props.Empty);
        await hosts.StartNodesAsync(1);
        await Poll.UntilAsync(() => Cluster.Get(hosts.System(1)).IsUp);
        Task end = hosts.System(1).WhenTerminated;
        hosts.Heal();

        await Poll.UntilAsync(async () => end.IsCompleted || await hosts.IsReadyAsync(1));
        Assert.True(end.IsCompleted && hosts.HasLogged("in a second Akka.Cluster"));
        Assert.False(hosts.HasLogged("started singleton actor [akka://app/user/stray"));
        await hosts.UntilServedByAsync(2, 3);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Tier", "Extended")]
    public async Task One_of_two_clusters_without_a_quorum_must_end(bool areVotersOutside)
    {
        await using ShardedHosts hosts =
            new() { UsesOneCall = true, AreVotersOutside = areVotersOutside, Settings = ShardedHosts.QuickStop };
        hosts.Prepare = (node, akka) =>
            akka.AddHocon($"akka.cluster.seed-nodes = [\"akka.tcp://app@{hosts.Address(node)}\"]", HoconAddMode.Append);
        int[] rivals = areVotersOutside ? [4, 5] : [1, 2];
        await hosts.StartNodesAsync([.. rivals.Union([1, 2])]);

        await Poll.UntilAsync(() => rivals.Any(hosts.HasEnded));
        int ended = Assert.Single(rivals, hosts.HasEnded);
        await hosts.StopAsync(ended);
        hosts.Prepare = null;
        await hosts.StartNodesAsync(ended);

        await hosts.WriteAllAsync(ended);
        await hosts.UntilServedByAsync(rivals);
    }

    [Theory]
    [InlineData("the cluster has continued without it")]
    [InlineData("another cluster has been founded without it")]
    [Trait("Tier", "Extended")]
    public async Task A_node_that_was_left_behind_must_end_even_if_all_who_knew_it_have_restarted(string reason)
    {
        await using ShardedHosts hosts = new() { UsesOneCall = true, Settings = ShardedHosts.QuickStop };
        hosts.RelayLinks(3);
        await hosts.ServeAsync(1, 2, 3);
        hosts.Cut([2], [1, 3]);
        if (reason.Contains("founded", StringComparison.Ordinal))
        {
            await hosts.StopAsync(1, 3);
            await hosts.StartNodesAsync(1, 3);
        }

        await hosts.UntilServedByAsync(1, 3);
        await hosts.StopAsync(1, 3);
        hosts.Heal();
        await hosts.StartNodesAsync(1, 3);

        await Poll.UntilAsync(() => hosts.HasEnded(2));
        await hosts.UntilServedByAsync(1, 3);
        Assert.True(hosts.HasLogged(reason));
    }

    [Fact]
    public async Task Nodes_must_find_each_other_through_voters_outside_their_cluster()
    {
        await using ShardedHosts hosts = new() { UsesOneCall = true, AreVotersOutside = true, Settings = ShardedHosts.QuickStop };
        await hosts.StartNodesAsync(1, 2, 3);

        await hosts.ServeAsync(4, 5, 6);

        await hosts.UntilServedByAsync(4, 5, 6);
        Assert.Equal(1, hosts.CountLogged(Founding));
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task The_survivor_of_two_such_nodes_must_be_degraded_and_then_serve_alone()
    {
        await using ShardedHosts hosts = new(voters: 1) { UsesOneCall = true, AreVotersOutside = true, Settings = ShardedHosts.QuickStop };
        hosts.RelayLinks(3);
        (int lost, int survivor) = hosts.Port(2) < hosts.Port(3) ? (2, 3) : (3, 2);
        await hosts.StartNodesAsync(1);
        await hosts.ServeAsync(survivor);
        await hosts.ServeAsync(lost);

        hosts.Cut([lost], [1, survivor]);

        await Poll.UntilAsync(() => hosts.ClusterHealthAsync(survivor), health => health.Status == HealthStatus.Degraded);
        await hosts.UntilServedByAsync(survivor);
    }

    [Fact]
    public async Task A_test_node_must_be_ready_when_its_host_has_started()
    {
        await using ShardedHosts hosts = new(voters: 1);
        await hosts.StartHostAsync(1, host => host.Services.AddRaftTestNode().AddHealthChecks(), (akka, _) => akka
            .WithRaftCluster(node => node.Address = hosts.Address(2))
            .WithShardRegion<OneClusterSpec>("own", _ => Props.Empty, ClusterSetupSpec.Extractor, new ShardOptions()));

        Assert.Equal(HealthStatus.Healthy, (await hosts.ClusterHealthAsync(1)).Status);
    }

    /// <param name="snapshotAfter">The coordinator's registrations are in events, or in a snapshot.</param>
    [Theory]
    [InlineData(1000)]
    [InlineData(9)]
    public async Task Remembered_entities_must_return_after_TLS_is_switched_on(int snapshotAfter)
    {
        await using ShardedHosts hosts =
            new() { UsesOneCall = true, Settings = $"{ShardedHosts.QuickStop}\nakka.cluster.sharding.snapshot-after = {snapshotAfter}" };
        await hosts.ServeAsync(1, 2, 3);
        await hosts.StopAllAsync();
        using TestAuthority authority = new("wallets");
        authority.IssueTo(hosts.Folder.File("node.pfx"));
        await File.WriteAllTextAsync(hosts.Folder.File("authority.pem"), authority.Pem);
        hosts.Options["Tls:Certificate"] = hosts.Folder.File("node.pfx");
        hosts.Options["Tls:Password"] = TestAuthority.Password;
        hosts.Options["Tls:Authority"] = hosts.Folder.File("authority.pem");

        await hosts.StartNodesAsync(1, 2, 3, 4);

        await hosts.UntilServedByAsync(1, 2, 3, 4);
        Assert.Equal("akka.ssl.tcp", Cluster.Get(hosts.System(4)).SelfAddress.Protocol);
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task A_restore_at_other_addresses_must_serve_and_leave_the_original_alone()
    {
        await using ShardedHosts original = new() { UsesOneCall = true, Settings = ShardedHosts.QuickStop };
        await using ShardedHosts copy = new() { UsesOneCall = true, Settings = ShardedHosts.QuickStop };
        await original.ServeAsync(1, 2, 3);
        string file = original.Folder.File("all.backup");
        await RaftBackup.WriteAsync(original.System(1), file);
        copy.Prepare = (_, akka) =>
            akka.WithActors((system, _) => RaftBackup.RestoreAsync(system, [file], new() { Purpose = RestorePurpose.Production }));

        await copy.StartNodesAsync(1, 2, 3);

        await copy.UntilServedByAsync(1, 2, 3);
        await original.UntilServedByAsync(1, 2, 3);
    }
}
