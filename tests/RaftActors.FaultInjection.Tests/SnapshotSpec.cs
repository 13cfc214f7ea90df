using KvServer.Client;
using RaftActors.Tests.Shared;
using Xunit.Abstractions;

namespace RaftActors.FaultInjection.Tests;

/// <summary>Snapshots and compaction with processes that are killed under load.</summary>
[Trait("Tier", "Extended")]
public sealed class SnapshotSpec(ITestOutputHelper output)
{
    // Takes eight seconds to send.
    private const int BallastBytes = 512 << 10;

    private const string Often = """
        raft-actors.stream-defaults {
          snapshot-every-entries = 40
          snapshot-reserved-entries = 5
          snapshot-block-bytes = 4KiB
          snapshot-bytes-per-second = 64KiB
        }
        """;

    [Fact]
    public Task Cluster_must_lose_nothing_when_nodes_are_killed_during_a_transfer_and_amid_frequent_snapshots() => KillAsync(atRandom: 16);

    private static async Task KillDuringTransferAsync(TestCluster cluster, CheckedLoad load, int victim)
    {
        await cluster.Nodes.KillAsync(victim);
        await using RespClient client = await cluster.ConnectAsync((victim % 3) + 1);
        await client.AcknowledgedAsync("SET", "ballast", new string('x', BallastBytes));
        await CompactedAsync();
        await load.LeaveRoomAsync(cluster.Nodes.StartAsync(victim, TestCluster.Patience));
        await Poll.UntilAsync(() => SnapshotBytes() > BallastBytes / 16);
        await cluster.Nodes.KillAsync(victim);
        Assert.True(SnapshotBytes() < BallastBytes, "The transfer had ended before the kill.");

        await client.AcknowledgedAsync("DEL", "ballast");
        await CompactedAsync();
        await load.LeaveRoomAsync(cluster.Nodes.StartAsync(victim, TestCluster.Patience));

        // The first snapshot may have begun earlier, and the log keeps a few entries before each.
        async Task CompactedAsync()
        {
            Dictionary<int, int> before = cluster.Nodes.NodeIds.Except([victim]).ToDictionary(node => node, SnapshotsOf);
            await Poll.UntilAsync(() => before.All(node => SnapshotsOf(node.Key) >= node.Value + 2));
        }

        int SnapshotsOf(int node) => cluster.LogOf(node).AsSpan().Count("snapshot of entry");

        long SnapshotBytes() => new DirectoryInfo(cluster.SettingsOf(victim).DataFolder)
            .EnumerateDirectories("snapshots", SearchOption.AllDirectories)
            .SelectMany(folder => folder.EnumerateFiles("*", SearchOption.AllDirectories))
            .Sum(file => file.Exists ? file.Length : 0);
    }

    private async Task KillAsync(int atRandom)
    {
        Random random = new(TestSeed.Fresh());
        await using TestCluster cluster = await TestCluster.StartAsync(3, Often);
        CheckedLoad load = new(cluster.Nodes, clients: 4);
        load.Start();
        await KillDuringTransferAsync(cluster, load, random.Next(1, 4));
        for (int i = 0; i < atRandom; i++)
        {
            int victim = random.Next(1, 4);
            await load.ProgressAsync(random.Next(1, 300), TestCluster.Patience);
            await cluster.Nodes.KillAsync(victim);

            // Long enough to miss a snapshot or two, every other time.
            await load.ProgressAsync(i % 2 == 0 ? 600 : 1, TestCluster.Patience);
            await load.LeaveRoomAsync(cluster.Nodes.StartAsync(victim, TestCluster.Patience));
        }

        await load.ProgressAsync(100, TestCluster.Patience);
        await load.StopAsync();
        output.WriteLine($"{load.Acknowledged} acknowledged, {load.Refused} refused, {load.Unknown} unknown");
        await cluster.Nodes.WaitForAgreementAsync(TestCluster.Patience);
        foreach (int node in cluster.Nodes.NodeIds)
        {
            await load.VerifyAsync(node);
            await using RespClient client = await cluster.ConnectAsync(node);
            RespReply taken = await client.SendAsync("RAFT", "SNAPSHOT");
            Assert.Equal(RespReplyKind.Integer, taken.Kind);
        }

        string logs = string.Concat(cluster.Nodes.NodeIds.Select(cluster.LogOf));
        Assert.Contains("snapshot of entry", logs, StringComparison.Ordinal);
        Assert.Contains("is installed", logs, StringComparison.Ordinal);
        output.WriteLine($"{logs.Split("is installed").Length - 1} snapshots installed");

        // And once more from nothing but what is on disk.
        await Task.WhenAll(cluster.Nodes.NodeIds.Select(cluster.Nodes.KillAsync));
        await cluster.Nodes.StartAllAsync(TestCluster.Patience);
        await cluster.Nodes.WaitForAgreementAsync(TestCluster.Patience);
        await load.VerifyAsync(1);
    }
}
