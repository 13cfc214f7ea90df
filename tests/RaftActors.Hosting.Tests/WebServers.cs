using System.Diagnostics;
using System.Globalization;
using System.Net.Http.Json;
using RaftActors.Hosting.Tests.Operations;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests;

/// <summary>Processes of a web application that counts, each on a free port.</summary>
/// <param name="program">The application's assembly.</param>
/// <param name="data">Where the nodes keep their data.</param>
internal sealed class WebServers(string program, string data) : IAsyncDisposable
{
    private readonly HttpClient _client = new();
    private readonly string[] _nodes = [.. Enumerable.Range(1, 3).SelectMany(n => new[] { $"--Raft:Nodes:{n}", $"localhost:{FreePort.Next()}" })];
    private readonly Dictionary<int, Process> _servers = [];

    /// <summary>Starts the nodes 1, 2 and 3 of the stream.</summary>
    /// <returns>Their web ports.</returns>
    public int[] StartNodes() => [.. Enumerable.Range(1, 3).Select(n =>
    {
        string id = n.ToString(CultureInfo.InvariantCulture);
        return Start("--Raft:NodeId", id, "--Raft:DataPath", Path.Combine(data, id));
    })];

    /// <summary>Starts a server that knows the nodes.</summary>
    /// <returns>Its web port.</returns>
    public int Start(params string[] options)
    {
        int port = FreePort.Next();
        string[] arguments = [program, "--urls", $"http://localhost:{port}", "--Logging:LogLevel:Default", "Warning"];
        _servers[port] = Process.Start(new ProcessStartInfo("dotnet", [.. arguments, .. options, .. _nodes]))!;
        return port;
    }

    /// <summary>Where a node listens for the others.</summary>
    public string AddressOf(int node) => _nodes[(2 * node) - 1];

    public void Kill(int port) => _servers[port].Kill();

    /// <summary>Sends SIGTERM, and returns the exit code.</summary>
    public async Task<int> TerminateAsync(int port)
    {
        (await Child.RunAsync(data, "kill", "-TERM", _servers[port].Id.ToString(CultureInfo.InvariantCulture))).MustBe(0);
        await EndedAsync(port).WaitAsync(TimeSpan.FromMinutes(1));
        return _servers[port].ExitCode;
    }

    public Task EndedAsync(int port) => _servers[port].WaitForExitAsync();

    public async Task<long> AddAsync(int port, long amount)
    {
        HttpResponseMessage answer = await _client.PostAsync($"http://localhost:{port}/add/{amount}", null);
        answer.EnsureSuccessStatusCode();
        return await answer.Content.ReadFromJsonAsync<long>();
    }

    /// <summary>
    /// For a program without sessions, whose write fails when a pause causes an election. It is repeated only if a later write shows that
    /// it was lost, so nobody else may write meanwhile.
    /// </summary>
    public async Task<long> AddOnceAsync(int port, long amount)
    {
        long before = await TotalAsync(port);
        long? total = await TryAddAsync(amount);
        await Poll.UntilAsync(async () => (total ??= await SettleAsync()) is not null, TimeSpan.FromSeconds(90));
        return total!.Value;

        async Task<long?> SettleAsync() => await TryAddAsync(0) is var now && now == before ? await TryAddAsync(amount) : now;

        async Task<long?> TryAddAsync(long by)
        {
            using HttpResponseMessage answer = await _client.PostAsync($"http://localhost:{port}/add/{by}", null);
            return answer.IsSuccessStatusCode ? await answer.Content.ReadFromJsonAsync<long>() : null;
        }
    }

    /// <summary>The first total that the server answers.</summary>
    public async Task<long> TotalAsync(int port)
    {
        long total = 0;
        await UntilAsync(port, "", async answer =>
        {
            total = await answer.Content.ReadFromJsonAsync<long>();
            return true;
        });
        return total;
    }

    /// <summary>Refused connections and a stream without a leader are what a start and a failover look like.</summary>
    public async Task UntilAsync(int port, string path, Func<HttpResponseMessage, Task<bool>>? holds = null)
    {
        using CancellationTokenSource late = new(TimeSpan.FromSeconds(90));
        while (true)
        {
            try
            {
                using HttpResponseMessage answer = await _client.GetAsync($"http://localhost:{port}/{path}", late.Token);
                if (answer.IsSuccessStatusCode && (holds is null || await holds(answer)))
                {
                    return;
                }
            }
            catch (HttpRequestException)
            {
            }

            await Task.Delay(100, late.Token);
        }
    }

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        foreach (Process server in _servers.Values)
        {
            server.Kill();
            await server.WaitForExitAsync();
            server.Dispose();
        }
    }
}
