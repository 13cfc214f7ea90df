using System.Globalization;
using System.Net;
using KvServer.Client;
using KvServer.Client.Processes;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.FaultInjection.Tests;

/// <summary>A KvServer cluster on the SQLite journals and snapshots that an earlier release has written.</summary>
public sealed class ReleasedSqliteSpec
{
    private const long LastApplied = 210;

    [Fact]
    public async Task Everything_that_an_earlier_release_stored_must_be_there_and_stay()
    {
        using ReleasedFolders data = new("e286768-kv-sqlite.tar.gz");
        using ProcessGroup ports = new(output: null);

        // The data names the peer ports 21201 to 21203, which FreePort never hands out.
        await using KvCluster cluster = new(Enumerable.Range(1, 3).Select(id => new KvNodeSettings
        {
            NodeId = id,
            ClusterFile = Path.Combine(data.Path, "cluster.json"),
            DataFolder = Path.Combine(data.Path, "old-sqlite", id.ToString(CultureInfo.InvariantCulture)),
            Endpoint = new IPEndPoint(IPAddress.Loopback, ports.PortOf(id, "clients")),
        }));
        await cluster.StartAllAsync(TestCluster.Patience);
        int leader = await cluster.WaitForLeaderAsync(TestCluster.Patience);
        await using (RespClient client = await RespClient.ConnectAsync(cluster.EndpointOf(leader)))
        {
            await ExpectAllAsync(client, keys: 202);
            await client.AcknowledgedAsync("SET", "since", "now");
        }

        // One state on all three, and nothing was applied that had been before.
        IReadOnlyList<KvStatus> all = await cluster.WaitForAgreementAsync(TestCluster.Patience);
        Assert.All(all, status => Assert.InRange(status.Applied, LastApplied + 1, LastApplied + 20));
        Assert.All(all, status => Assert.True(status.Term > 1, $"node {status.Node} is in term {status.Term}; the data is of term 1"));

        await Task.WhenAll(cluster.NodeIds.Select(cluster.KillAsync));
        await cluster.StartAllAsync(TestCluster.Patience);
        leader = await cluster.WaitForLeaderAsync(TestCluster.Patience);
        await using RespClient again = await RespClient.ConnectAsync(cluster.EndpointOf(leader));
        await ExpectAllAsync(again, keys: 203);
    }

    private static async Task ExpectAllAsync(RespClient client, int keys)
    {
        Assert.Equal(keys.ToString(CultureInfo.InvariantCulture), (await client.AcknowledgedAsync("DBSIZE")).ToString());
        Assert.Equal("1", (await client.AcknowledgedAsync("GET", "first")).Text);
        Assert.Equal("5", (await client.AcknowledgedAsync("GET", "session-counter")).Text);
        Assert.Equal("yes", (await client.AcknowledgedAsync("GET", "after-snapshot")).Text);
        Assert.Equal("0", (await client.AcknowledgedAsync("EXISTS", "key7")).ToString());
        foreach (int n in Enumerable.Range(1, 200).Where(n => n != 7))
        {
            Assert.Equal(n <= 150 ? $"value-{n}-ÄÖ雪" : $"value-{n}", (await client.AcknowledgedAsync("GET", $"key{n}")).Text);
        }
    }
}
