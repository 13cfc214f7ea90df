using System.Net.Http.Json;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.Hosting.Tests;

/// <summary>examples/StateMachines/WebCluster: a server that holds no member of the stream uses it all the same.</summary>
[Trait("Tier", "Extended")]
public sealed class WebClusterSpec(ITestOutputHelper output) : IDisposable
{
    private const int Outsider = 4;

    private static readonly int[] Members = [1, 2, 3];

    private readonly WebProcesses _servers = new(output) { Host = "localhost" };

    public void Dispose() => _servers.Dispose();

    [Fact]
    public async Task Fourth_server_of_a_cluster_must_count_on_the_other_three_also_when_one_is_killed()
    {
        await StartAsync();

        // Akka.Cluster can be complete long before the stream has a leader.
        Assert.Equal(0, await _servers.TotalAsync(Outsider));
        Assert.Equal(5, await AddAsync(Outsider, 5));
        Assert.Equal(5, await _servers.TotalAsync(1));
        await _servers.GetAsync(1, "/metrics", "raftactors_term");

        // Whether it led or not: what is under way is repeated, and counted once.
        Task<long>[] adds = [.. Enumerable.Range(0, 20).Select(_ => AddAsync(Outsider, 1))];
        await _servers.KillAsync(1);
        await Task.WhenAll(adds);
        Assert.Equal(25, await _servers.TotalAsync(Outsider));
    }

    [Fact]
    public async Task Servers_must_answer_their_requests_and_leave_the_cluster_on_SIGTERM()
    {
        await StartAsync();
        Assert.Equal(0, await _servers.TotalAsync(Outsider));

        int acknowledged = 0;
        foreach ((int server, int remaining) in new[] { (Outsider, 3), (3, 2) })
        {
            int busy = acknowledged + 20;
            Task[] clients = [.. Enumerable.Range(0, 8).Select(_ => AddUntilRefusedAsync(server))];
            await Poll.UntilAsync(() => Volatile.Read(ref acknowledged) >= busy);
            (await _servers[server].TerminateAsync()).MustBe(0);
            await Task.WhenAll(clients);

            // A member that had merely vanished would be listed until the split brain resolver acts, after 20 seconds.
            await MembersAsync(1, remaining).WaitAsync(TimeSpan.FromSeconds(15));
            Assert.Equal(acknowledged, await _servers.TotalAsync(1));
        }

        async Task AddUntilRefusedAsync(int server)
        {
            try
            {
                while (true)
                {
                    await AddAsync(server, 1);
                    Interlocked.Increment(ref acknowledged);
                }
            }
            catch (HttpRequestException e) when (e.StatusCode is null)
            {
                // It no longer listens.
            }
        }
    }

    private Task StartAsync()
    {
        Array.ForEach(Members, node => Start(node, _servers.RaftArguments(node, Members)));
        Start(Outsider, [$"--Port={_servers.PortOf(Outsider)}", .. _servers.NodeList(Members)]);
        return MembersAsync(Outsider, 4);

        void Start(int node, string[] arguments) => _servers.Start(node, _servers.Application(node, "WebCluster.dll", arguments));
    }

    // One attempt: the example's client repeats a write through elections by itself.
    private async Task<long> AddAsync(int server, long amount)
    {
        using HttpResponseMessage answer = await _servers.Http.PostAsync(_servers.UrlOf(server, $"/add/{amount}"), null);
        return await answer.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<long>();
    }

    private Task MembersAsync(int asked, int count) => _servers.SendAsync(asked, HttpMethod.Get, "/cluster", reply =>
        reply.IsSuccess && reply.As<string[]>() is var members
        && members.Length == count && members.All(member => member.EndsWith(" Up", StringComparison.Ordinal)));
}
