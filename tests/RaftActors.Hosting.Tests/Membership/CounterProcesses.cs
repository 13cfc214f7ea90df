using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Membership;

/// <summary>Up to three processes of the README's counter, each with an appsettings.json of its own and default timings.</summary>
internal sealed class CounterProcesses : IAsyncDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly HttpClient _client = new();
    private readonly int[] _ports = [.. Enumerable.Range(0, 6).Select(_ => FreePort.Next())];
    private readonly Dictionary<int, Process> _running = [];
    private readonly ConcurrentQueue<(int Node, string? Line)> _log = new();

    public string Address(int node) => $"127.0.0.1:{_ports[node - 1]}";

    /// <summary>Runs the operator's tool to its end.</summary>
    public static async Task<(int Code, string Output)> ToolAsync(string arguments)
    {
        using Process tool = Process.Start(Program("RaftActors.Node.dll", arguments.Split(' ')))!;
        string[] output = await Task.WhenAll(tool.StandardOutput.ReadToEndAsync(), tool.StandardError.ReadToEndAsync());
        await tool.WaitForExitAsync();
        return (tool.ExitCode, string.Concat(output));
    }

    public void Start(int node, int[] listed, int? dataOf = null, bool join = false, bool waitForAll = false)
    {
        ProcessStartInfo info = Program("WebCounter.dll", "--urls", Url(node));
        info.WorkingDirectory = Directory.CreateDirectory(_folder.File($"app{node}")).FullName;
        File.WriteAllText(Path.Combine(info.WorkingDirectory, "appsettings.json"), JsonSerializer.Serialize(new
        {
            Raft = new
            {
                NodeId = node,
                Nodes = listed.ToDictionary(n => n, Address),
                DataPath = _folder.File($"data{dataOf ?? node}"),
                Join = join,
                WaitForAllFounders = waitForAll,
            },
            Logging = new { LogLevel = new { Default = "Warning" } },
        }));
        Process process = Process.Start(info)!;
        _running.Add(node, process);
        process.OutputDataReceived += (_, e) => _log.Enqueue((node, e.Data));
        process.ErrorDataReceived += (_, e) => _log.Enqueue((node, e.Data));
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
    }

    /// <summary>As kill -9.</summary>
    public async Task KillAsync(params int[] nodes)
    {
        foreach (int node in nodes)
        {
            _running[node].Kill();
            await EndedAsync(node);
        }
    }

    public async Task<int> EndedAsync(int node)
    {
        await _running[node].WaitForExitAsync().WaitAsync(TimeSpan.FromMinutes(2));
        using Process process = _running[node];
        _running.Remove(node);
        return process.ExitCode;
    }

    /// <summary>The new total; null when the write was not acknowledged.</summary>
    public async Task<long?> TryAddAsync(int node, long amount) => Number(await SendAsync(HttpMethod.Post, node, $"add/{amount}"));

    /// <summary>Adds exactly once: a write with an unknown outcome is repeated only if a later write shows that it was lost.</summary>
    public async Task<long> AddAsync(int node, long amount)
    {
        long before = await TotalAsync(node);
        long? total = null;
        await UntilAsync($"node {node} adds {amount}", async () =>
            (total = await TryAddAsync(node, 0)) is not null && (total != before || (total = await TryAddAsync(node, amount)) is not null));
        return total!.Value;
    }

    /// <summary>A linearizable read, as soon as the node serves one.</summary>
    public async Task<long> TotalAsync(int node)
    {
        long? total = null;
        await UntilAsync($"node {node} serves", async () => (total = Number(await SendAsync(HttpMethod.Get, node, ""))) is not null);
        return total!.Value;
    }

    public Task AnswersAsync(int node, string path, string text) => UntilAsync(
        $"{path} of node {node} is {text}",
        async () => (await SendAsync(HttpMethod.Get, node, path))?.Contains(text, StringComparison.Ordinal) == true);

    public async Task<string> LoggedAsync(int node, string text)
    {
        await UntilAsync($"node {node} logs '{text}'", () => Task.FromResult(Find() is not null));
        return Find()!;

        string? Find() => _log.FirstOrDefault(l => l.Node == node && l.Line?.Contains(text, StringComparison.Ordinal) == true).Line;
    }

    public async Task UntilAsync(string what, Func<Task<bool>> holds)
    {
        Stopwatch waited = Stopwatch.StartNew();
        while (!await holds())
        {
            if (waited.Elapsed > TimeSpan.FromSeconds(90))
            {
                Assert.Fail($"Not in time: {what}\n{string.Join('\n', _log.TakeLast(60))}");
            }

            await Task.Delay(50);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync([.. _running.Keys]);
        _client.Dispose();
        _folder.Dispose();
    }

    private static ProcessStartInfo Program(string assembly, params string[] arguments) =>
        new("dotnet", [Path.Combine(AppContext.BaseDirectory, assembly), .. arguments])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };

    private static long? Number(string? text) => text is null ? null : long.Parse(text, CultureInfo.InvariantCulture);

    private string Url(int node) => $"http://127.0.0.1:{_ports[node + 2]}";

    private async Task<string?> SendAsync(HttpMethod method, int node, string path)
    {
        try
        {
            using HttpRequestMessage request = new(method, $"{Url(node)}/{path}");
            using HttpResponseMessage answer = await _client.SendAsync(request);
            return answer.IsSuccessStatusCode ? await answer.Content.ReadAsStringAsync() : null;
        }
        catch (Exception e) when (e is HttpRequestException or System.Net.Sockets.SocketException)
        {
            return null;
        }
    }
}
