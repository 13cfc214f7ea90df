using System.Globalization;
using System.Net;
using KvServer.Client;
using KvServer.Client.Processes;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.FaultInjection.Tests;

/// <summary>
/// KvServer nodes on the ports and folders of a <see cref="ProcessGroup"/>, with timings for one machine. The example's own
/// <see cref="KvCluster"/> launches them, as it does in the demo. A test that fails shows the ends of their logs.
/// </summary>
internal sealed class TestCluster : IAsyncDisposable
{
    public static readonly TimeSpan Patience = Poll.Limit;

    /// <summary>For tests in which the leader must not change, however busy the machine is.</summary>
    public const string OneLeader = "raft-actors.stream-defaults { election-timeout-min = 4s, election-timeout-max = 5s }";

    private const string WriteAheadLog = """
        akka.persistence.journal.plugin = ""
        raft-actors.journal.wal { segment-size = 1m, spare-segments = 1 }
        """;

    private const string Settings = """
        raft-actors.stream-defaults {
          election-timeout-min = 400ms
          election-timeout-max = 800ms
          heartbeat-interval = 60ms
          vote-retry-interval = 150ms
        }
        """;

    private readonly ProcessGroup _group = new(output: null);
    private readonly TestLog _log = TestLog.Current;

    public string Folder => _group.Folder.Path;

    public KvCluster Nodes { get; } = new([]);

    /// <summary>Makes the files of a cluster; starts nothing.</summary>
    /// <param name="count">How many nodes.</param>
    /// <param name="settings">HOCON for all of them, behind the test's own.</param>
    /// <param name="heapLimit">The most that the managed heap of each may have; 0 for no limit.</param>
    /// <param name="own">HOCON for one node, behind the others.</param>
    public static TestCluster Prepare(int count, string settings = "", long heapLimit = 0, Func<int, string>? own = null)
    {
        TestCluster cluster = new();
        IEnumerable<int> ids = Enumerable.Range(1, count);
        File.WriteAllText(Path.Combine(cluster.Folder, "cluster.json"), ClusterJson(ids.Select(cluster.PeerPortOf)));
        File.WriteAllText(Path.Combine(cluster.Folder, "node.conf"), Settings + "\n" + settings);
        foreach (int id in ids)
        {
            KvNodeSettings node = cluster.SettingsOf(id) with { LogFile = cluster.LogFileOf(id), HeapLimit = heapLimit };
            cluster.Nodes.Add(own is null ? node : node with { ConfigFile = cluster.Configure(id, own(id)) });
        }

        return cluster;
    }

    /// <summary>Makes a cluster and waits until it has a leader.</summary>
    /// <param name="count">How many nodes.</param>
    /// <param name="settings">HOCON for all of them.</param>
    /// <param name="withSql">
    /// So many of the first nodes have KvServer's SQL journal. The others have the write-ahead log, and start in half the time.
    /// </param>
    public static async Task<TestCluster> StartAsync(int count, string settings = "", int withSql = 1)
    {
        TestCluster cluster = Prepare(count, settings, own: node => node <= withSql ? "" : WriteAheadLog);
        try
        {
            await cluster.Nodes.StartAllAsync(Patience);
            await cluster.Nodes.WaitForLeaderAsync(Patience);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    public static string ClusterJson(IEnumerable<int> ports) => "[" + string.Join(",\n", ports.Select((port, i) => string.Create(
        CultureInfo.InvariantCulture,
        $$"""{"stream_id":1,"node_id":{{i + 1}},"ip":"127.0.0.1","port":{{port}},"role":"{{(i == 0 ? "LEADER" : "FOLLOWER")}}"}"""))) + "]";

    /// <summary>The node's folder and port, with the files that all nodes share.</summary>
    public KvNodeSettings SettingsOf(int node) => new()
    {
        NodeId = node,
        ClusterFile = Path.Combine(Folder, "cluster.json"),
        ConfigFile = Path.Combine(Folder, "node.conf"),
        DataFolder = Path.Combine(Folder, $"node{node}"),
        Endpoint = new IPEndPoint(IPAddress.Loopback, PortOf(node, "clients")),
    };

    /// <summary>Changes the settings that a node has of its own, from its next start on, and returns their file.</summary>
    public string Configure(int node, string settings)
    {
        string file = Path.Combine(Folder, $"node{node}.conf");
        File.WriteAllText(file, $"include \"node.conf\"\n{settings}");
        return file;
    }

    public Task<RespClient> ConnectAsync(int node) => RespClient.ConnectAsync(Nodes.EndpointOf(node));

    /// <summary>The port at which a node talks to its peers.</summary>
    public int PeerPortOf(int node) => _group.PortOf(node);

    public int PortOf(int node, string purpose) => _group.PortOf(node, purpose);

    /// <summary>Everything that a node has printed so far, former runs of it too.</summary>
    public string LogOf(int node)
    {
        using FileStream stream = new(LogFileOf(node), FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
        using StreamReader reader = new(stream);
        return reader.ReadToEnd();
    }

    /// <summary>Waits until one of these nodes has logged something: what a node logs is written behind what it does.</summary>
    public Task LoggedAsync(string text, params IEnumerable<int> nodes) => Poll.UntilAsync(
        () => nodes.Any(n => LogOf(n).Contains(text, StringComparison.Ordinal)),
        what: $"one of the nodes {string.Join(", ", nodes)} logs '{text}'");

    public async ValueTask DisposeAsync()
    {
        _log.Add("The ends of the logs", "\n" + Nodes.Tails());
        await Nodes.DisposeAsync();
        _group.Dispose();
    }

    private string LogFileOf(int node) => Path.Combine(Folder, $"node{node}.log");
}
