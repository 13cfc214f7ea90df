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
        await MembersAsync(servers, own, 4);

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

    [Fact]
    public async Task Servers_must_answer_their_requests_and_leave_the_cluster_on_SIGTERM()
    {
        await using WebServers servers = new(Path.Combine(AppContext.BaseDirectory, "WebCluster.dll"), _data.Path);
        int[] nodes = servers.StartNodes();
        int own = servers.Start("--Port", FreePort.Next().ToString(CultureInfo.InvariantCulture));
        await MembersAsync(servers, own, 4);
        Assert.Equal(0, await servers.TotalAsync(own));

        int acknowledged = 0;
        foreach ((int server, int remaining) in new[] { (own, 3), (nodes[2], 2) })
        {
            int busy = acknowledged + 20;
            Task[] clients = [.. Enumerable.Range(0, 8).Select(_ => AddUntilRefusedAsync(server))];
            await Poll.UntilAsync(() => Volatile.Read(ref acknowledged) >= busy);
            Assert.Equal(0, await servers.TerminateAsync(server));
            await Task.WhenAll(clients);

            // A member that had merely vanished would be listed until the split brain resolver acts, after 20 seconds.
            await MembersAsync(servers, nodes[0], remaining).WaitAsync(TimeSpan.FromSeconds(15));
            Assert.Equal(acknowledged, await servers.TotalAsync(nodes[0]));
        }

        async Task AddUntilRefusedAsync(int server)
        {
            try
            {
                while (true)
                {
                    await servers.AddAsync(server, 1);
                    Interlocked.Increment(ref acknowledged);
                }
            }
            catch (HttpRequestException e) when (e.StatusCode is null)
            {
                // It no longer listens.
            }
        }
    }

    private static Task MembersAsync(WebServers servers, int asked, int count) => servers.UntilAsync(asked, "cluster", async answer =>
    {
        string[] members = (await answer.Content.ReadFromJsonAsync<string[]>())!;
        return members.Length == count && members.All(m => m.EndsWith(" Up", StringComparison.Ordinal));
    });
}
