using System.Globalization;
using System.Net.Http.Json;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests;

/// <summary>examples/WebCluster: a server that holds no member of the stream uses it all the same.</summary>
[Trait("Tier", "Full")]
public sealed class WebClusterSpec : IDisposable
{
    private readonly TemporaryFolder _data = new();

    public void Dispose() => _data.Dispose();

    [Fact]
    public async Task Fourth_server_of_a_cluster_must_count_on_the_other_three_also_when_one_is_killed()
    {
        await using WebServers servers = new(Path.Combine(AppContext.BaseDirectory, "WebCluster.dll"), _data.Path);
        int[] nodes = servers.StartNodes();
        int own = servers.Start("--Port", FreePort.Next().ToString(CultureInfo.InvariantCulture));
        await servers.UntilAsync(own, "cluster", async answer =>
        {
            string[] members = (await answer.Content.ReadFromJsonAsync<string[]>())!;
            return members.Count(m => m.EndsWith(" Up", StringComparison.Ordinal)) == 4;
        });

        // Akka.Cluster can be complete long before the stream has a leader.
        Assert.Equal(0, await servers.TotalAsync(own));
        Assert.Equal(5, await servers.AddAsync(own, 5));
        Assert.Equal(5, await servers.TotalAsync(nodes[0]));
        await servers.UntilAsync(nodes[0], "metrics", async answer =>
            (await answer.Content.ReadAsStringAsync()).Contains("raftactors_term", StringComparison.Ordinal));

        // Whether it led or not: what is under way is repeated, and counted once.
        Task<long>[] adds = [.. Enumerable.Range(0, 20).Select(_ => servers.AddAsync(own, 1))];
        servers.Kill(nodes[0]);
        await Task.WhenAll(adds);
        Assert.Equal(25, await servers.TotalAsync(own));
    }
}
