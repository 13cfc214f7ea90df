using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Net;
using RaftActors.Tests.Shared;

namespace RaftActors.FaultInjection.Tests.Upgrades;

/// <summary>Processes of the template's web shop, each of which can run another build on its data.</summary>
internal sealed class Shops(int nodes) : IAsyncDisposable
{
    public const int SnapshotEvery = 10;

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(90);

    private readonly TemporaryFolder _folder = new();
    private readonly HttpClient _http = new();
    private readonly (int Raft, int Web)[] _ports = [.. Enumerable.Range(0, nodes).Select(_ => (FreePort.Next(), FreePort.Next()))];
    private readonly Dictionary<int, Process> _running = [];
    private readonly ConcurrentQueue<string> _log = new();

    public void Start(int node, string program)
    {
        string[] arguments =
        [
            program, $"--urls=http://127.0.0.1:{_ports[node - 1].Web}", $"--Raft:NodeId={node}", $"--Raft:DataPath={DataOf(node)}",
            $"--Raft:Hocon=raft-actors.stream-defaults {{ snapshot-every-entries = {SnapshotEvery}, snapshot-reserved-entries = 2 }}",
            "--Logging:LogLevel:Default=Warning", .. _ports.Select((port, i) => $"--Raft:Nodes:{i + 1}=127.0.0.1:{port.Raft}"),
        ];
        Process process = Process.Start(new ProcessStartInfo("dotnet", arguments)
        {
            WorkingDirectory = Directory.CreateDirectory(_folder.File("content")).FullName,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        _running.Add(node, process);
        process.OutputDataReceived += (_, e) => _log.Enqueue($"{node}: {e.Data}");
        process.ErrorDataReceived += (_, e) => _log.Enqueue($"{node}: {e.Data}");
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
    }

    public async Task KillAsync(int node)
    {
        _running.Remove(node, out Process? process);
        process!.Kill();
        await process.WaitForExitAsync();
        process.Dispose();
    }

    /// <summary>Brings an item to this count, however often the request has to be repeated.</summary>
    public Task SetAsync(int node, string item, int count) => UntilAsync(
        $"node {node} sets {item}",
        async () => await SendAsync(HttpMethod.Post, node, item, "/0") is { } before
            && await SendAsync(HttpMethod.Post, node, item, $"/{count - before}") == count);

    /// <summary>A linearizable read, as soon as the node serves one.</summary>
    public async Task<int> CountAsync(int node, string item)
    {
        int? count = null;
        await UntilAsync($"node {node} reads {item}", async () => (count = await SendAsync(HttpMethod.Get, node, item)) is not null);
        return count!.Value;
    }

    /// <summary>Whether the node refuses to take more than there is, with the state machine's own reason.</summary>
    public async Task<bool> RejectsAsync(int node, string item)
    {
        bool rejects = false;
        await UntilAsync($"node {node} answers for {item}", async () =>
        {
            using HttpResponseMessage answer = await _http.PostAsync(UrlOf(node, item, "/-1000000"), null);
            rejects = answer.StatusCode == HttpStatusCode.Conflict && (await answer.Content.ReadAsStringAsync()).Contains("not enough");
            return answer.StatusCode < HttpStatusCode.InternalServerError; // Not during an election.
        });
        return rejects;
    }

    /// <summary>Waits until a running node has these bytes in a snapshot. It writes snapshots in the background.</summary>
    public Task UntilInSnapshotAsync(int node, byte[] bytes) => UntilAsync($"node {node} writes a snapshot", () =>
    {
        try
        {
            return Task.FromResult(HasStored(node, "snapshots", bytes));
        }
        catch (IOException)
        {
            return Task.FromResult(false); // A file is being written or replaced.
        }
    });

    /// <summary>Whether a file in one of the node's data folders has these bytes.</summary>
    public bool HasStored(int node, string folder, ReadOnlySpan<byte> bytes)
    {
        foreach (string file in Directory.GetFiles(Path.Combine(DataOf(node), folder), "*", SearchOption.AllDirectories))
        {
            if (File.ReadAllBytes(file).AsSpan().IndexOf(bytes) >= 0)
            {
                return true;
            }
        }

        return false;
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_running.Keys.ToArray().Select(KillAsync));
        _http.Dispose();
        _folder.Dispose();
    }

    private string DataOf(int node) => _folder.File($"data{node}");

    private string UrlOf(int node, string item, string more) =>
        $"http://127.0.0.1:{_ports[node - 1].Web}/stock/{Uri.EscapeDataString(item)}{more}";

    private async Task UntilAsync(string what, Func<Task<bool>> holds)
    {
        try
        {
            await Poll.UntilAsync(holds, Limit, what);
        }
        catch (TimeoutException e)
        {
            Assert.Fail($"{e.Message}\n{string.Join('\n', _log.TakeLast(60))}");
        }
    }

    private async Task<int?> SendAsync(HttpMethod method, int node, string item, string more = "")
    {
        try
        {
            using HttpRequestMessage request = new(method, UrlOf(node, item, more));
            using HttpResponseMessage answer = await _http.SendAsync(request);
            return answer.IsSuccessStatusCode ? int.Parse(await answer.Content.ReadAsStringAsync(), CultureInfo.InvariantCulture) : null;
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }
}
