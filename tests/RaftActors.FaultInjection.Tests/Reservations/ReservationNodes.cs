using System.Net;
using Microsoft.Data.Sqlite;
using RaftActors.FaultInjection.Tests.Chaos;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.FaultInjection.Tests.Reservations;

/// <summary>Three processes of examples/StateMachines/Reservations, connected through links that can be cut.</summary>
internal sealed class ReservationNodes : IAsyncDisposable
{
    public static readonly int[] All = [1, 2, 3];

    private static readonly string Project = Path.Combine(Repository.Root, "examples", "StateMachines", "Reservations");
    private static readonly string BuildOutput =
        Path.GetRelativePath(Path.Combine(Repository.Root, "tests", "RaftActors.FaultInjection.Tests"), AppContext.BaseDirectory);

    private readonly Dictionary<int, (int Public, int Own)> _raftPorts;

    public ReservationNodes(ITestOutputHelper output)
    {
        Processes = new WebProcesses(output);
        _raftPorts = All.ToDictionary(node => node, node => (Processes.PortOf(node), Processes.PortOf(node, "own")));
        File.Copy(Path.Combine(Project, "appsettings.json"), Path.Combine(Processes.FolderOf(0), "appsettings.json"));
        Links = new PeerLinks(_raftPorts);
        Links.Open();
    }

    public WebProcesses Processes { get; }

    public PeerLinks Links { get; }

    /// <summary>The node that keeps almost no log from its next start on. The others keep all of it.</summary>
    public int? Compacting { get; set; }

    public async Task StartAsync(params int[] nodes)
    {
        Array.ForEach(nodes, Start);
        await Task.WhenAll(nodes.Select(node => Processes.GetAsync(node, "/health/ready")));
    }

    /// <summary>Repeats a request on one node after another, beginning with this one, until its outcome is known.</summary>
    public async Task<WebReply> SendAsync(int node, HttpMethod method, string path, string? key = null)
    {
        // A node that is cut off is soon given up. But an abandoned deletion could still run after the venue has been created again.
        TimeSpan? timeout = method == HttpMethod.Delete ? null : TimeSpan.FromSeconds(2);
        return (await Poll.UntilAsync(
            () => Processes.TrySendAsync(All[(node++ - 1) % All.Length], method, path, key, timeout),
            reply => reply is { Status: not HttpStatusCode.ServiceUnavailable },
            what: $"{method} {path}"))!;
    }

    public async Task<T> GetAsync<T>(int node, string path) => (await SendAsync(node, HttpMethod.Get, path)).As<T>();

    /// <summary>All rows of a node's projection, read from its file.</summary>
    public List<(string Venue, Seat Seat)> ProjectionOf(int node)
    {
        string file = Processes.Folder.File($"data/reservations/projection{node}.db");
        using SqliteConnection connection = new($"Data Source={file};Mode=ReadOnly;Pooling=False");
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

    public void DeleteProjection(int node) =>
        Array.ForEach(Directory.GetFiles(Processes.Folder.File("data/reservations"), $"projection{node}.db*"), File.Delete);

    public async ValueTask DisposeAsync()
    {
        Processes.Dispose();
        await Links.DisposeAsync();
    }

    private void Start(int node)
    {
        string hocon = $$"""
            akka.remote.dot-netty.tcp { port = {{_raftPorts[node].Own}}, public-port = {{_raftPorts[node].Public}} }
            raft-actors.development = on
            raft-actors.stream-defaults { snapshot-every-entries = 25, snapshot-reserved-entries = {{(node == Compacting ? 2 : 10_000)}} }
            """;
        string[] arguments =
        [
            $"--Raft:NodeId={node}", .. Processes.NodeList(All), $"--Raft:Hocon={hocon}",
            "--Logging:Console:FormatterName=simple", "--Logging:Console:FormatterOptions:SingleLine=true",
            "--Logging:LogLevel:Microsoft.Extensions.Diagnostics.HealthChecks=None",
        ];
        string assembly = Path.Combine(Project, BuildOutput, "Reservations.dll");
        Processes.Start(node, Processes.Application(node, assembly, arguments).In(Processes.FolderOf(0)));
    }

    internal sealed record Seat(string Name, string? Customer, bool Sold, int ExpiredHolds);
}
