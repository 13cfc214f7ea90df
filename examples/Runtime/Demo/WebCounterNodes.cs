using System.Diagnostics;
using System.Net.ServerSentEvents;
using System.Reflection;
using System.Text.Json.Nodes;
using KvServer.Client.Processes;

namespace Demo;

/// <summary>Three processes of the README's program with its default settings, in a new folder. Disposing kills them.</summary>
internal sealed class WebCounterNodes : IDisposable
{
    public static readonly int[] Ids = [1, 2, 3];

    private readonly int[] _ports = KvCluster.FreePorts(2 * Ids.Length);
    private readonly Dictionary<int, Process> _processes = [];
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly Lock _logLock = new();

    public async Task StartAsync(string folder, CancellationToken cancellation)
    {
        if (Directory.Exists(folder))
        {
            Directory.Delete(folder, recursive: true);
        }

        Array.ForEach(Ids, node => Start(node, Path.Combine(folder, $"node{node}")));
        foreach (int node in Ids)
        {
            while (await TrySendAsync(HttpMethod.Get, node, "/health/ready", cancellation) is null)
            {
                if (Ids.FirstOrDefault(id => _processes[id].HasExited) is > 0 and int ended)
                {
                    throw new DemoException($"Node {ended} of the README's program has ended. See {folder}/node{ended}.log.");
                }

                await Task.Delay(100, cancellation);
            }
        }
    }

    /// <summary>One attempt. Returns the body of a successful answer, or null.</summary>
    public async Task<string?> TrySendAsync(HttpMethod method, int node, string path, CancellationToken cancellation)
    {
        try
        {
            using HttpRequestMessage request = new(method, UrlOf(node) + path);
            using HttpResponseMessage response = await _http.SendAsync(request, cancellation);
            return response.IsSuccessStatusCode ? await response.Content.ReadAsStringAsync(cancellation) : null;
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }

    /// <summary>As the dashboard shows it.</summary>
    public async Task<int> LeaderAsync(CancellationToken cancellation)
    {
        await using Stream events = await _http.GetStreamAsync(UrlOf(Ids[0]) + "/raft/events", cancellation);
        return await SseParser.Create(events).EnumerateAsync(cancellation)
            .Select(item => (int?)JsonNode.Parse(item.Data)!["streams"]!.AsArray().FirstOrDefault()?["leader"] ?? 0)
            .FirstAsync(leader => leader > 0, cancellation);
    }

    public void Kill(int node) => _processes[node].Kill();

    public void Dispose()
    {
        foreach (Process process in _processes.Values)
        {
            process.Kill();
            process.WaitForExit();
            process.Dispose();
        }

        _http.Dispose();
    }

    private string UrlOf(int node) => $"http://127.0.0.1:{_ports[node - 1]}";

    private void Start(int node, string folder)
    {
        string program = typeof(WebCounterNodes).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>()
            .Single(metadata => metadata.Key == "WebCounter").Value!;
        string[] arguments =
        [
            program, $"--urls={UrlOf(node)}", "--Logging:LogLevel:Default=Warning", $"--Raft:NodeId={node}",
            "--RaftDashboard:AllowLocal=true",
            .. Ids.Select(id => $"--Raft:Nodes:{id}=127.0.0.1:{_ports[Ids.Length + id - 1]}"),
        ];
        string dotnet = Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") is { Length: > 0 } host ? host : "dotnet";
        Process process = _processes[node] = Process.Start(new ProcessStartInfo(dotnet, arguments)
        {
            WorkingDirectory = Directory.CreateDirectory(folder).FullName,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        process.OutputDataReceived += Log;
        process.ErrorDataReceived += Log;
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();

        void Log(object sender, DataReceivedEventArgs line)
        {
            lock (_logLock)
            {
                File.AppendAllText($"{folder}.log", $"{line.Data}\n");
            }
        }
    }
}
