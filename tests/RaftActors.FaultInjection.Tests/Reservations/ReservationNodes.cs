using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Text.Json;
using Microsoft.Data.Sqlite;
using RaftActors.FaultInjection.Tests.Chaos;
using RaftActors.Tests.Shared;

namespace RaftActors.FaultInjection.Tests.Reservations;

/// <summary>Three processes of examples/Reservations, connected through links that can be cut.</summary>
internal sealed class ReservationNodes : IAsyncDisposable
{
    public static readonly int[] All = [1, 2, 3];
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    private static readonly string Project = Path.Combine(Repository.Root, "examples", "Reservations");
    private static readonly string BuildOutput =
        Path.GetRelativePath(Path.Combine(Repository.Root, "tests", "RaftActors.FaultInjection.Tests"), AppContext.BaseDirectory);

    private readonly TemporaryFolder _folder = new();
    private readonly HttpClient _http = new();
    private readonly Dictionary<int, (int Public, int Own)> _raftPorts = All.ToDictionary(n => n, _ => (FreePort.Next(), FreePort.Next()));
    private readonly Dictionary<int, int> _webPorts = All.ToDictionary(n => n, _ => FreePort.Next());
    private readonly Dictionary<int, Process> _running = [];

    public ReservationNodes()
    {
        File.Copy(Path.Combine(Project, "appsettings.json"), _folder.File("appsettings.json"));
        Links = new PeerLinks(_raftPorts);
        Links.Open();
    }

    public PeerLinks Links { get; }

    /// <summary>The node that keeps almost no log from its next start on. The others keep all of it.</summary>
    public int? Compacting { get; set; }

    public ConcurrentQueue<string> Log { get; } = new();

    public async Task StartAsync(params int[] nodes)
    {
        Array.ForEach(nodes, Start);
        foreach (int node in nodes)
        {
            await Poll.UntilAsync(async () => await TrySendAsync(node, HttpMethod.Get, "/health/ready") is not null, Limit);
        }
    }

    public async Task KillAsync(params int[] nodes)
    {
        Array.ForEach(nodes, node => _running[node].Kill());
        foreach (int node in nodes)
        {
            using Process process = _running[node];
            _running.Remove(node);
            await process.WaitForExitAsync();
        }
    }

    /// <summary>Null if the outcome is unknown.</summary>
    public async Task<Reply?> TrySendAsync(int node, HttpMethod method, string path, string? key = null)
    {
        using HttpRequestMessage request = new(method, $"http://127.0.0.1:{_webPorts[node]}{path}");
        if (key is not null)
        {
            request.Headers.TryAddWithoutValidation("Idempotency-Key", key);
        }

        // An abandoned deletion could still run after the venue has been created again.
        using CancellationTokenSource timeout = new(method == HttpMethod.Delete ? Limit : TimeSpan.FromSeconds(2));
        try
        {
            using HttpResponseMessage response = await _http.SendAsync(request, timeout.Token);
            Reply reply = new(response.StatusCode, await response.Content.ReadAsStringAsync());
            return reply.Status == HttpStatusCode.ServiceUnavailable ? null : reply;
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException or System.Net.Sockets.SocketException)
        {
            return null;
        }
    }

    /// <summary>Repeats a request on one node after another, beginning with this one, until its outcome is known.</summary>
    public async Task<Reply> SendAsync(int node, HttpMethod method, string path, string? key = null) => (await Poll.UntilAsync(
        () => TrySendAsync(All[(node++ - 1) % All.Length], method, path, key), reply => reply is not null, Limit, $"{method} {path}"))!;

    public async Task<T> GetAsync<T>(int node, string path) => (await SendAsync(node, HttpMethod.Get, path)).As<T>();

    /// <summary>All rows of a node's projection, read from its file.</summary>
    public List<(string Venue, Seat Seat)> ProjectionOf(int node)
    {
        using SqliteConnection connection = new($"Data Source={_folder.File($"data/projection{node}.db")};Mode=ReadOnly;Pooling=False");
        connection.Open();
        using SqliteCommand command = connection.CreateCommand();
        command.CommandText = "SELECT name, seat, customer, sold, expired FROM seats LEFT JOIN venues ON id = venue ORDER BY 1, 2";
        using SqliteDataReader row = command.ExecuteReader();
        List<(string, Seat)> rows = [];
        while (row.Read())
        {
            rows.Add((row.GetString(0), new Seat(row.GetString(1), row.GetValue(2) as string, row.GetBoolean(3), row.GetInt32(4))));
        }

        return rows;
    }

    public void DeleteProjection(int node) => Array.ForEach(Directory.GetFiles(_folder.File("data"), $"projection{node}.db*"), File.Delete);

    public async ValueTask DisposeAsync()
    {
        await KillAsync([.. _running.Keys]);
        await Links.DisposeAsync();
        _http.Dispose();
        _folder.Dispose();
    }

    private void Start(int node)
    {
        string hocon = $$"""
            akka.remote.dot-netty.tcp { port = {{_raftPorts[node].Own}}, public-port = {{_raftPorts[node].Public}} }
            raft-actors.stream-defaults { snapshot-every-entries = 25, snapshot-reserved-entries = {{(node == Compacting ? 2 : 10_000)}} }
            """;
        string[] arguments =
        [
            Path.Combine(Project, BuildOutput, "Reservations.dll"), $"--urls=http://127.0.0.1:{_webPorts[node]}", $"--Raft:NodeId={node}",
            $"--Raft:Hocon={hocon}", "--Logging:Console:FormatterName=simple", "--Logging:Console:FormatterOptions:SingleLine=true",
            "--Logging:LogLevel:Microsoft.Extensions.Diagnostics.HealthChecks=None",
            .. _raftPorts.Select(ports => $"--Raft:Nodes:{ports.Key}=127.0.0.1:{ports.Value.Public}"),
        ];
        Process process = Process.Start(new ProcessStartInfo("dotnet", arguments)
        {
            WorkingDirectory = _folder.Path,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        _running.Add(node, process);
        process.OutputDataReceived += (_, e) => Log.Enqueue($"{node}: {e.Data}");
        process.ErrorDataReceived += (_, e) => Log.Enqueue($"{node}: {e.Data}");
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
    }

    internal sealed record Reply(HttpStatusCode Status, string Body)
    {
        public T As<T>()
        {
            Assert.True(Status == HttpStatusCode.OK, ToString());
            return JsonSerializer.Deserialize<T>(Body, JsonSerializerOptions.Web)!;
        }
    }

    internal sealed record Seat(string Name, string? Customer, bool Sold, int ExpiredHolds);
}
