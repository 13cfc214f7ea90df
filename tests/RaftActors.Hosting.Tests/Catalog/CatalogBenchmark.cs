using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using RaftActors.Hosting.Tests.Membership;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Catalog;

/// <summary>Five processes hold many streams. Under load, node 3 is killed and replaced by node 6. Then every stream is checked.</summary>
internal sealed class CatalogBenchmark(int streams, int clientsPerNode, TimeSpan phase, Action<string> say) : IDisposable
{
    private static readonly int[] Writers = [1, 2, 4, 5];

    private readonly TemporaryFolder _data = new();
    private readonly int[] _ports = [.. Enumerable.Range(0, 7).Select(_ => FreePort.Next())];
    private readonly Dictionary<int, Process> _nodes = [];
    private readonly ConcurrentQueue<string> _log = new();
    private readonly Stopwatch _clock = new();

    public string Log => string.Join('\n', _log.TakeLast(40));

    /// <summary>As docs/CATALOG.md reports it.</summary>
    public static async Task MainAsync(int streams)
    {
        using CatalogBenchmark benchmark = new(streams, clientsPerNode: 8, TimeSpan.FromSeconds(20), Console.WriteLine);
        try
        {
            await benchmark.RunAsync();
        }
        catch
        {
            await Console.Error.WriteLineAsync(benchmark.Log);
            throw;
        }
    }

    public async Task RunAsync()
    {
        Array.ForEach([1, 2, 3, 4, 5], Start);
        await Task.WhenAll(_nodes.Keys.Select(node => AskAsync<object>(node, "list")));
        _clock.Restart();
        await AskAsync<long[]>(1, "create");
        say($"created {streams} streams in {_clock.Elapsed.TotalSeconds:0.0} s; replicas: {await AskAsync<object>(1, "list")}");

        await Task.WhenAll(Writers.Select(node => AskAsync<bool>(node, $"load {clientsPerNode}")));
        await MeasureAsync("warm-up", () => Task.Delay(phase));
        await MeasureAsync("before", () => Task.Delay(phase / 2));
        await MeasureAsync("replacement", async () =>
        {
            Kill(3);
            Start(6);
            (int code, string output) = await CounterProcesses.ToolAsync(
                $"nodes replace --node {Address(1)} --system {HostCluster.SystemName} --id 3 --with 6 --address {Address(6)}");
            Assert.True(code == 0, output);
        });
        await MeasureAsync("after", () => Task.Delay(phase / 2));
        BenchmarkNode.Writes[] writes = await Task.WhenAll(Writers.Select(node => AskAsync<BenchmarkNode.Writes>(node, "stop")));

        // If node 6 seemed away when the moves were planned, it gets its share a little later.
        Dictionary<int, int> replicas = await Poll.UntilAsync(
            () => AskAsync<Dictionary<int, int>>(1, "list"), counts => counts.ContainsKey(6), Accounts.Patience);
        say($"replicas: {JsonSerializer.Serialize(replicas)}");
        Assert.Equal([1, 2, 4, 5, 6], replicas.Keys);
        Assert.Equal(3 * streams, replicas.Values.Sum());
        (int _, string status) = await CounterProcesses.ToolAsync(
            $"status --nodes {Address(6)} --system {HostCluster.SystemName} --json --timeout 60");
        Assert.Contains("\"voters\":[1,2,4,5,6]", status.Split('\n').First(l => l.Contains("\"counter\"")), StringComparison.Ordinal);

        // Node 5 stays down, so the streams that it shares with node 6 need the new replicas.
        Array.ForEach([.. _nodes.Keys], Kill);
        _clock.Restart();
        Array.ForEach([1, 2, 4, 6], Start);
        await Task.WhenAll(_nodes.Keys.Select(node => AskAsync<object>(node, "list")));
        say($"all killed, and four restarted in {_clock.Elapsed.TotalSeconds:0.0} s");
        _clock.Restart();
        long[] balances = await AskAsync<long[]>(6, "read");
        long[] surplus = [.. balances.Select((balance, n) => balance - writes.Sum(w => w.Acknowledged[n]))];
        int lost = surplus.Count(s => s < 0);
        int repeated = surplus.Where((s, n) => s > writes.Sum(w => w.Unknown[n])).Count();
        say($"all streams read in {_clock.Elapsed.TotalSeconds:0.0} s: "
            + $"{writes.Sum(w => w.Acknowledged.Sum())} writes acknowledged, {writes.Sum(w => w.Unknown.Sum())} unknown; "
            + $"{lost} streams lost a write, {repeated} repeated one");
        Assert.Equal((0, 0), (lost, repeated));
        Assert.True(balances.Sum() > 0);
    }

    public void Dispose()
    {
        Array.ForEach([.. _nodes.Keys], Kill);
        _data.Dispose();
    }

    private string Address(int node) => $"127.0.0.1:{_ports[node]}";

    private async Task MeasureAsync(string name, Func<Task> work)
    {
        _clock.Restart();
        await work();
        double seconds = _clock.Elapsed.TotalSeconds;
        BenchmarkNode.Phase[] phases = await Task.WhenAll(Writers.Select(node => AskAsync<BenchmarkNode.Phase>(node, "phase")));
        double[] ms = [.. phases.SelectMany(p => p.Latencies).Order()];
        say($"{name}: {seconds:0.0} s, {ms.Length / seconds:0} writes/s, median {ms.ElementAtOrDefault(ms.Length / 2):0} ms, "
            + $"p99 {ms.ElementAtOrDefault((int)(ms.Length * 0.99)):0} ms, max {ms.LastOrDefault():0} ms, "
            + $"{phases.Sum(p => p.Failures)} failed");
    }

    private void Start(int node)
    {
        string[] arguments =
        [
            typeof(BenchmarkNode).Assembly.Location, nameof(BenchmarkNode), $"--Streams={streams}", $"--Raft:NodeId={node}",
            $"--Raft:DataPath={_data.File($"{node}")}", $"--Raft:Join={node == 6}", "--Raft:WaitForAllFounders=true",
            .. Enumerable.Range(1, Math.Max(node, 5)).Select(n => $"--Raft:Nodes:{n}={Address(n)}"),
        ];
        Process process = _nodes[node] = Process.Start(new ProcessStartInfo("dotnet", arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,

            // The runtime settings of the template, which this test assembly does not have.
            Environment =
            {
                ["DOTNET_ThreadPool_UnfairSemaphoreSpinLimit"] = "0",
                ["DOTNET_GCGen0MaxBudget"] = "1000000",
                ["DOTNET_TC_CallCountingDelayMs"] = "0",
            },
        })!;
        process.ErrorDataReceived += (_, e) => _log.Enqueue($"{node}: {e.Data}");
        process.BeginErrorReadLine();
    }

    private void Kill(int node)
    {
        _nodes.Remove(node, out Process? process);
        process!.Kill();
        process.WaitForExit();
        process.Dispose();
    }

    private async Task<T> AskAsync<T>(int node, string request)
    {
        Process process = _nodes[node];
        await process.StandardInput.WriteLineAsync(request);
        while (await process.StandardOutput.ReadLineAsync().WaitAsync(TimeSpan.FromMinutes(3)) is { } line)
        {
            if (line.StartsWith('='))
            {
                return JsonSerializer.Deserialize<T>(line[1..])!;
            }
        }

        throw new InvalidOperationException($"Node {node} ended before it answered '{request}':\n{Log}");
    }
}
