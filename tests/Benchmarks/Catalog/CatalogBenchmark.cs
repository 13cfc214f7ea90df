using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;

namespace RaftActors.Bench.Catalog;

/// <summary>Five processes hold many streams. Under load, node 3 is killed and replaced by node 6. Then every stream is read.</summary>
internal sealed class CatalogBenchmark(int streams) : IDisposable
{
    private const int ClientsPerNode = 8;
    private const int FirstPort = 21200;

    private static readonly int[] Writers = [1, 2, 4, 5];

    private readonly DirectoryInfo _data = Directory.CreateTempSubdirectory("raftactors-catalog-");
    private readonly Dictionary<int, Process> _nodes = [];
    private readonly ConcurrentQueue<string> _log = new();
    private readonly Stopwatch _clock = new();

    /// <summary>False if the run has failed, or has lost or repeated a write: its figures then mean nothing.</summary>
    public async Task<bool> RunAsync()
    {
        try
        {
            return await VerifyAsync(await ReplaceUnderLoadAsync());
        }
        catch (Exception e) when (e is IOException or TimeoutException)
        {
            await Console.Error.WriteLineAsync($"{string.Join('\n', _log.TakeLast(40))}\n{e.Message}");
            return false;
        }
    }

    public void Dispose()
    {
        Array.ForEach([.. _nodes.Keys], Kill);
        _data.Delete(recursive: true);
    }

    private static string Address(int node) => $"127.0.0.1:{FirstPort + node}";

    private async Task<BenchmarkNode.Writes[]> ReplaceUnderLoadAsync()
    {
        await StartAsync(1, 2, 3, 4, 5);
        _clock.Restart();
        await AskAsync<long[]>(1, "create");
        Console.WriteLine($"created {streams} streams in {_clock.Elapsed.TotalSeconds:0.0} s, "
            + $"{(await EndPhaseAsync()).Sum(p => p.LeaderChanges)} leader changes, including the first leader of each stream");
        Console.WriteLine($"replicas: {await AskAsync<object>(1, "list")}");

        await Task.WhenAll(Writers.Select(node => AskAsync<bool>(node, $"load {ClientsPerNode}")));
        await MeasureAsync("warm-up", () => Task.Delay(TimeSpan.FromSeconds(20)));
        await MeasureAsync("before", () => Task.Delay(TimeSpan.FromSeconds(10)));
        await MeasureAsync("replacement", ReplaceAsync);
        await MeasureAsync("after", () => Task.Delay(TimeSpan.FromSeconds(10)));
        Console.WriteLine($"replicas: {await AskAsync<object>(1, "list")}");
        return await Task.WhenAll(Writers.Select(node => AskAsync<BenchmarkNode.Writes>(node, "stop")));
    }

    private async Task ReplaceAsync()
    {
        Kill(3);
        Start(6);
        string command = $"nodes replace --node {Address(1)} --system {BenchmarkNode.SystemName} --id 3 --with 6 --address {Address(6)}";
        string[] arguments = [Path.Combine(AppContext.BaseDirectory, "RaftActors.Node.dll"), .. command.Split(' ')];
        using Process tool = Process.Start(new ProcessStartInfo("dotnet", arguments) { RedirectStandardOutput = true })!;
        string output = await tool.StandardOutput.ReadToEndAsync();
        await tool.WaitForExitAsync();
        if (tool.ExitCode != 0)
        {
            throw new IOException($"raftactors {command} ended with exit code {tool.ExitCode}:\n{output}");
        }
    }

    private async Task<bool> VerifyAsync(BenchmarkNode.Writes[] writes)
    {
        // Node 5 stays down, so the streams that it shares with node 6 need the new replicas.
        Array.ForEach([.. _nodes.Keys], Kill);
        _clock.Restart();
        await StartAsync(1, 2, 4, 6);
        Console.WriteLine($"all killed, and four restarted in {_clock.Elapsed.TotalSeconds:0.0} s");
        _clock.Restart();
        long[] balances = await AskAsync<long[]>(6, "read");
        long[] surplus = [.. balances.Select((balance, n) => balance - writes.Sum(w => w.Acknowledged[n]))];
        int lost = surplus.Count(s => s < 0);
        int repeated = surplus.Where((s, n) => s > writes.Sum(w => w.Unknown[n])).Count();
        Console.WriteLine($"all streams read in {_clock.Elapsed.TotalSeconds:0.0} s: "
            + $"{writes.Sum(w => w.Acknowledged.Sum())} writes acknowledged, {writes.Sum(w => w.Unknown.Sum())} unknown; "
            + $"{lost} streams lost a write, {repeated} repeated one");
        return lost + repeated == 0;
    }

    private async Task MeasureAsync(string name, Func<Task> work)
    {
        _clock.Restart();
        await work();
        double seconds = _clock.Elapsed.TotalSeconds;
        BenchmarkNode.Phase[] phases = await EndPhaseAsync();
        double[] ms = [.. phases.SelectMany(p => p.Latencies).Order()];
        Console.WriteLine($"{name}: {seconds:0.0} s, {ms.Length / seconds:0} writes/s, "
            + $"median {ms.ElementAtOrDefault(ms.Length / 2):0} ms, "
            + $"p99 {ms.ElementAtOrDefault((int)(ms.Length * 0.99)):0} ms, max {ms.LastOrDefault():0} ms, "
            + $"{phases.Sum(p => p.Failures)} failed, {phases.Sum(p => p.LeaderChanges)} leader changes");
    }

    // From all running nodes: those without clients win elections too.
    private Task<BenchmarkNode.Phase[]> EndPhaseAsync() =>
        Task.WhenAll(_nodes.Keys.Select(node => AskAsync<BenchmarkNode.Phase>(node, "phase")));

    private Task StartAsync(params int[] nodes)
    {
        Array.ForEach(nodes, Start);
        return Task.WhenAll(nodes.Select(node => AskAsync<object>(node, "list")));
    }

    private void Start(int node)
    {
        string[] arguments =
        [
            typeof(BenchmarkNode).Assembly.Location, "node", $"--Streams={streams}", $"--Raft:NodeId={node}",
            $"--Raft:DataPath={Path.Combine(_data.FullName, $"{node}")}", $"--Raft:Join={node == 6}", "--Raft:WaitForAllFounders=true",
            .. Enumerable.Range(1, Math.Max(node, 5)).Select(n => $"--Raft:Nodes:{n}={Address(n)}"),
        ];
        Process process = _nodes[node] = Process.Start(new ProcessStartInfo("dotnet", arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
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

        throw new IOException($"Node {node} ended before it answered '{request}'.");
    }
}
