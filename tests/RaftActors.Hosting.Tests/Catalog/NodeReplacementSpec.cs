using System.Text.Json;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.Hosting.Tests.Catalog;

/// <summary>
/// Five processes hold a catalog and a declared stream. They run the application of tests/Benchmarks/Catalog, which writes on request and
/// records what was acknowledged.
/// </summary>
public sealed class NodeReplacementSpec(ITestOutputHelper output) : IDisposable
{
    private const int Streams = 20;

    private static readonly int[] Writers = [1, 2, 4, 5];

    private readonly ProcessGroup _nodes = new(output) { Intercept = (_, line) => line.StartsWith('=') };

    public void Dispose() => _nodes.Dispose();

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Killed_node_must_be_replaced_by_one_command_under_load_with_no_write_lost_or_repeated()
    {
        await StartAsync(1, 2, 3, 4, 5);
        await AskAsync<long[]>(1, "create");
        await Task.WhenAll(Writers.Select(node => AskAsync<bool>(node, "load 1 20")));
        await Poll.UntilAsync(() => AskAsync<long[]>(1, "read"), balances => balances.Sum() > 0);

        await _nodes.KillAsync(3);
        Start(6);

        // It answers once its host has started, which on a busy machine takes longer than catch-up-timeout.
        await AskAsync<object>(6, "phase");
        (await ToolAsync($"nodes replace --node {_nodes.AddressOf(1)} --id 3 --with 6 --address {_nodes.AddressOf(6)}")).MustBe(0);

        // If node 6 seemed away when the moves were planned, it gets its share a little later.
        Dictionary<int, int> replicas = await Poll.UntilAsync(
            () => AskAsync<Dictionary<int, int>>(1, "list"), counts => counts.ContainsKey(6));
        Writes[] writes = await Task.WhenAll(Writers.Select(node => AskAsync<Writes>(node, "stop")));
        Assert.Equal([1, 2, 4, 5, 6], replicas.Keys);
        Assert.Equal(3 * Streams, replicas.Values.Sum());
        ProcessResult status = await ToolAsync($"status --nodes {_nodes.AddressOf(6)} --json --timeout 60");
        Assert.Contains("\"voters\":[1,2,4,5,6]", status.Lines.First(line => line.Contains("\"declared\"")), StringComparison.Ordinal);

        // Node 5 stays down, so the streams that it shares with node 6 need the new replicas.
        await _nodes.KillAsync(1, 2, 4, 5, 6);
        await StartAsync(1, 2, 4, 6);
        Assert.All(await AskAsync<long[]>(6, "read"), (balance, stream) =>
            Assert.InRange(balance - writes.Sum(w => w.Acknowledged[stream]), 0, writes.Sum(w => w.Unknown[stream])));
    }

    private static Task<ProcessResult> ToolAsync(string command) => Tool.RunAsync(command.Split(' '));

    private Task StartAsync(params int[] nodes)
    {
        Array.ForEach(nodes, Start);
        return Task.WhenAll(nodes.Select(node => AskAsync<object>(node, "list")));
    }

    private void Start(int node) => _nodes.Start(node, TestProgram.Dotnet(
        "RaftActors.Bench.Catalog.dll",
        [
            "node", $"--Streams={Streams}", $"--Raft:Join={node == 6}", "--Raft:WaitForAllFounders=true",
            .. _nodes.RaftArguments(node, Enumerable.Range(1, Math.Max(node, 5))),
        ]));

    private async Task<T> AskAsync<T>(int node, string request)
    {
        string line = await _nodes[node].AskAsync(request);
        while (!line.StartsWith('='))
        {
            line = await _nodes[node].ReadLineAsync();
        }

        return JsonSerializer.Deserialize<T>(line[1..])!;
    }

    private sealed record Writes(long[] Acknowledged, long[] Unknown);
}
