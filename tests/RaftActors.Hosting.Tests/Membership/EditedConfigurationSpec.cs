using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.Hosting.Tests.Membership;

/// <summary>What operators do to the README's counter, as real processes.</summary>
[Trait("Tier", "Extended")]
public sealed class EditedConfigurationSpec(ITestOutputHelper output) : IDisposable
{
    private static readonly int[] Three = [1, 2, 3];
    private readonly CounterProcesses _nodes = new(output);

    public void Dispose() => _nodes.Dispose();

    [Fact]
    public async Task Listing_three_nodes_must_keep_the_data_of_the_first_and_say_how_to_add_the_others()
    {
        _nodes.Start(1, [1]);
        Assert.Equal(100, await _nodes.AddOnceAsync(1, 100));
        _nodes.Start(2, Three);
        string advice = await _nodes.LoggedAsync(2, "waits to be added to the stream, which was founded by voters 1.");
        _nodes.Start(3, Three);
        await _nodes.LoggedAsync(3, "waits to be added");
        await _nodes.KillAsync(1);
        _nodes.Start(1, Three);
        Assert.Equal(101, await _nodes.AddOnceAsync(1, 1));
        await _nodes.LoggedAsync(1, "lists voters 1,2,3, but the stored membership is voters 1.");

        await MustRunAsync(advice.Split("Run: raftactors ")[1]);
        Assert.Equal(101, await _nodes.TotalAsync(2));
    }

    [Fact]
    public async Task Node_that_lists_only_itself_must_commit_nothing_alone_and_swapped_folders_must_be_refused()
    {
        Array.ForEach(Three, node => _nodes.Start(node, Three, waitForAll: true));
        Assert.Equal(100, await _nodes.AddOnceAsync(3, 100));
        Assert.Equal("100, 100, 100", await TotalsAsync());
        await _nodes.KillAsync(Three);

        _nodes.Start(3, [3]);
        await _nodes.LoggedAsync(3, "lists voters 3, but the stored membership is voters 1,2,3.");
        await _nodes.GetAsync(3, "/health/live", "Healthy");
        Assert.Null(await _nodes.TryAddAsync(3, 7));
        await _nodes.KillAsync(3);

        _nodes.Start(1, Three, dataOf: 2);
        _nodes.Start(2, Three, dataOf: 1);
        await _nodes.LoggedAsync(1, "belongs to node 2, and this is node 1");
        await _nodes.LoggedAsync(2, "belongs to node 1, and this is node 2");
        Assert.NotEqual(0, (await _nodes[1].WaitAsync()).Code);
        Assert.NotEqual(0, (await _nodes[2].WaitAsync()).Code);

        Array.ForEach(Three, node => _nodes.Start(node, Three));
        Assert.Equal(1100, await _nodes.AddOnceAsync(1, 1000));
        Assert.Equal("1100, 1100, 1100", await TotalsAsync());
    }

    [Fact]
    public async Task History_founded_while_the_first_node_was_down_must_be_reported_on_both_sides()
    {
        _nodes.Start(1, [1]);
        Assert.Equal(100, await _nodes.AddOnceAsync(1, 100));
        await _nodes.KillAsync(1);
        _nodes.Start(2, Three);
        _nodes.Start(3, Three);
        Assert.Equal(7, await _nodes.AddOnceAsync(2, 7));
        _nodes.Start(1, Three);
        await Task.WhenAll(Three.Select(node => _nodes.LoggedAsync(node, "a separately founded history")));
        await Task.WhenAll(Three.Select(node => _nodes.GetAsync(node, "/health/ready", "Degraded")));
        await Task.WhenAll(Three.Select(node => _nodes.GetAsync(node, "/health/live", "Healthy")));
        Assert.Equal("100, 7, 7", await TotalsAsync());
    }

    [Fact]
    public async Task One_node_must_grow_to_three_under_load_and_keep_every_acknowledged_write_when_the_leader_is_killed()
    {
        _nodes.Start(1, [1]);
        await _nodes.TotalAsync(1);
        ConcurrentQueue<(int Node, long? Total)> writes = new();
        using CancellationTokenSource enough = new();
        Task load = Task.WhenAll(Three.Select(WriteAsync));
        int[] survivors;
        try
        {
            _nodes.Start(2, Three, join: true);
            _nodes.Start(3, Three, join: true);
            foreach (int node in Three[1..])
            {
                await _nodes.GetAsync(node, "/health/live", "Healthy");
                string member = $"--id {node} --address {_nodes.AddressOf(node)}";
                await MustRunAsync($"members add --node {_nodes.AddressOf(1)} --system counter --all-streams {member}");
            }

            await MoreWritesAsync(Three);
            int leader = 0;
            string[] status = ["status", "--nodes", _nodes.AddressOf(1), "--system", "counter", "--timeout", "60"];
            await Poll.UntilAsync(async () => (leader = (int)JsonNode.Parse((await Tool.RunAsync(status)).Output)!["leader"]!) != 0);
            await _nodes.KillAsync(leader);
            survivors = [.. Three.Where(node => node != leader)];
            await MoreWritesAsync(survivors);
        }
        finally
        {
            await enough.CancelAsync();
            await load;
        }

        // Each write adds 1 and answers the total, so a lost write would make a later one answer the same total again.
        long[] totals = [.. writes.Select(w => w.Total).OfType<long>()];
        Assert.Distinct(totals);
        long[] final = await Task.WhenAll(survivors.Select(node => _nodes.TotalAsync(node)));
        Assert.All(final, total => Assert.InRange(total, totals.Max(), writes.Count));

        async Task WriteAsync(int node)
        {
            while (!enough.IsCancellationRequested)
            {
                writes.Enqueue((node, await _nodes.TryAddAsync(node, 1)));
                await Task.Delay(50);
            }
        }

        Task MoreWritesAsync(int[] nodes)
        {
            int before = writes.Count;
            return Poll.UntilAsync(() => nodes.All(node => writes.Skip(before).Count(w => w.Node == node && w.Total is not null) >= 20));
        }
    }

    private async Task<string> TotalsAsync() => string.Join(", ", await Task.WhenAll(Three.Select(node => _nodes.TotalAsync(node))));

    private static async Task<string> MustRunAsync(string command) => (await Tool.RunAsync(command.Split(' '))).MustBe(0).Text;
}
