using System.Diagnostics;
using System.Globalization;
using KvServer.Client;
using KvServer.Client.Processes;
using RaftActors.Tests.Shared;
using Xunit.Abstractions;

namespace RaftActors.FaultInjection.Tests.Upgrades;

/// <summary>Nodes of two versions form one cluster, and each can take over from the other on the same data.</summary>
[Trait("Tier", "Extended")]
public sealed class UpgradeSpec(ITestOutputHelper output)
{
    // Snapshots so often that a node which changes its version gets one from a node of the other.
    private const string Often = """
        raft-actors.stream-defaults {
          snapshot-every-entries = 40
          snapshot-reserved-entries = 5
        }
        """;

    // For the node that never goes back, so that nodes of both versions receive compressed entries.
    private const string Compressed = "raft-actors.stream-defaults { compression = lz4, compression-threshold = 64b }";
    private const int CompressingNode = 2;

    private const int EntriesBetweenSnapshots = 40;

    private readonly Stopwatch _watch = Stopwatch.StartNew();

    [Fact]
    public async Task Cluster_must_lose_nothing_while_its_nodes_get_the_new_version_one_by_one_and_the_earlier_one_back()
    {
        string earlier = await EarlierVersion.Latest.BuildAsync("examples/Runtime/KvServer");
        Say($"version {EarlierVersion.Latest.Commit} is built");
        string files = Directory.CreateTempSubdirectory("kv-upgrade-").FullName;
        try
        {
            // The third node has the write-ahead log, the others the SQL journal: both must be read by either version.
            await using TestCluster cluster = TestCluster.Prepare(3, Often, own: node => node == 3 ? WriteAheadLogIn(files) : "");
            await Task.WhenAll(cluster.Nodes.NodeIds.Select(n => cluster.Nodes.Launch(n, earlier).WaitReadyAsync(TestCluster.Patience)));
            await cluster.Nodes.WaitForLeaderAsync(TestCluster.Patience);
            await ChangeVersionsAsync(cluster, earlier);
        }
        finally
        {
            Directory.Delete(files, recursive: true);
        }
    }

    private static string WriteAheadLogIn(string folder) => $$"""
        raft-actors {
          journal { plugin = raft-actors.journal.wal, snapshot-plugin = raft-actors.snapshot-store.file }
          journal.wal { class = "RaftActors.Journal.WalJournal, RaftActors.Journal", directory = {{TestHocon.Quote($"{folder}/wal")}} }
          snapshot-store.file {
            class = "RaftActors.Journal.FileSnapshotStore, RaftActors.Journal"
            directory = {{TestHocon.Quote($"{folder}/snapshots")}}
          }
        }
        """;

    private async Task ChangeVersionsAsync(TestCluster cluster, string earlier)
    {
        CheckedLoad load = new(cluster.Nodes, clients: 2);
        load.Start();
        await load.ProgressAsync(200, TestCluster.Patience);
        foreach (int node in (int[])[1, 2, 3])
        {
            if (node == CompressingNode)
            {
                cluster.Configure(node, Compressed);
            }

            await MoveAsync(cluster, load, node, null);
        }

        foreach (int node in (int[])[3, 1])
        {
            await MoveAsync(cluster, load, node, earlier);
        }

        foreach (int node in (int[])[1, 3])
        {
            await MoveAsync(cluster, load, node, null);
        }

        await load.StopAsync();
        int installed = cluster.Nodes.NodeIds.Sum(n => cluster.LogOf(n).Split("is installed").Length - 1);
        Say($"{installed} snapshots installed");
        Assert.True(installed > 0, "No node got a snapshot from one of the other version.");
        Say($"{load.Acknowledged} acknowledged, {load.Refused} refused, {load.Unknown} unknown");
        await cluster.Nodes.WaitForAgreementAsync(TestCluster.Patience);
        foreach (int node in cluster.Nodes.NodeIds)
        {
            await load.VerifyAsync(node);
        }
    }

    /// <summary>Starts a node in another version, on its data, and lets it follow and then lead.</summary>
    private async Task MoveAsync(TestCluster cluster, CheckedLoad load, int node, string? program)
    {
        cluster.Nodes[node].Terminate();
        Assert.Equal(0, await cluster.Nodes[node].WaitForExitAsync(TestCluster.Patience));
        await MissSnapshotAsync(cluster);
        await load.LeaveRoomAsync(cluster.Nodes.Launch(node, program).WaitReadyAsync(TestCluster.Patience));
        await CatchUpAsync(cluster, node);
        await LeadAsync(cluster, node);
        await load.ProgressAsync(200, TestCluster.Patience);
        Say($"node {node} leads with {(program is null ? "today's version" : "the earlier version")}");
    }

    private static async Task<long> CommittedAsync(TestCluster cluster) => (await cluster.Nodes.StatusAsync()).Max(s => s?.Commit ?? 0);

    /// <summary>Waits until the log has forgotten what a node needs that is not there.</summary>
    private static async Task MissSnapshotAsync(TestCluster cluster)
    {
        long goal = await CommittedAsync(cluster) + (EntriesBetweenSnapshots * 3 / 2);
        await Poll.UntilAsync(async () => await CommittedAsync(cluster) >= goal, what: $"two nodes commit entry {goal}");
    }

    private static async Task CatchUpAsync(TestCluster cluster, int node)
    {
        long goal = await CommittedAsync(cluster);
        await Poll.UntilAsync(
            async () => (await KvStatus.TryAskAsync(cluster.Nodes.EndpointOf(node)))?.Applied >= goal,
            what: $"node {node} applies entry {goal}");
    }

    private static Task LeadAsync(TestCluster cluster, int node) => Poll.UntilAsync(
        async () =>
        {
            if (await cluster.Nodes.LeaderAsync() == node)
            {
                return true;
            }

            await using RespClient client = await cluster.ConnectAsync(node);
            _ = await client.TryAsync("RAFT", "TRANSFER", node.ToString(CultureInfo.InvariantCulture));
            return false;
        },
        what: $"node {node} leads");

    private void Say(string what) =>
        output.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{_watch.Elapsed.TotalSeconds,6:0.0} s  {what}"));
}
