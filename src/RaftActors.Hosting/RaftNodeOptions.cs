extern alias Journal;

using System.Globalization;
using Akka.Configuration;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using RaftActors.Configuration;
using Journal::RaftActors.Journal;
using RaftActors.Transport;

namespace RaftActors.Hosting;

/// <summary>The options of a node. They can be bound from a section of the application's configuration.</summary>
public sealed class RaftNodeOptions
{
    /// <summary>
    /// This node's ID, 1 to 4294967295, and one of <see cref="Nodes"/>. It belongs to the data in <see cref="DataPath"/>; never start
    /// another node on that data.
    /// </summary>
    public uint NodeId { get; set; }

    /// <summary>
    /// All nodes, the same on each: id and <c>host:port</c>, where a host name is better than an IP address that may change. They are the
    /// founding members of each new stream; for an existing stream they supply addresses only. A single node may have port 0.
    /// </summary>
    public Dictionary<string, string> Nodes { get; set; } = [];

    /// <summary>
    /// With <c>WithRaftCluster</c>, instead of a <see cref="NodeId"/>: the <c>host:port</c> of a member of the Akka.Cluster that is no
    /// voter and has no data. Port 0 chooses a free one.
    /// </summary>
    public string? Address { get; set; }

    /// <summary>
    /// True on a node that is added to a running cluster: it founds no stream, and waits for <c>raftactors members add</c>.
    /// </summary>
    public bool Join { get; set; }

    /// <summary>
    /// True, the default, to found a stream only when all <see cref="Nodes"/> have answered, because one that is down may hold its data.
    /// </summary>
    public bool WaitForAllFounders { get; set; } = true;

    /// <summary>
    /// True, the default, to replace a member that returns with an empty disk, without an operator: while the other voters are healthy,
    /// it loses its vote, catches up as a learner and votes again. Its former disk is refused from then on. Set it alike on all nodes.
    /// </summary>
    public bool HealEmptyDisks { get; set; } = true;

    /// <summary>
    /// The names or IDs of streams that have data on this node, and that the application no longer declares; or <c>all</c>. While other
    /// such data exists, a new stream is not founded, because it may be that stream under a new name.
    /// </summary>
    public IList<string> UnusedStreams { get; set; } = [];

    /// <summary>When a deployment is finalized. <see cref="FinalizeMode.Manual"/> on any node holds the whole cluster.</summary>
    public FinalizeMode Finalize { get; set; }

    /// <summary>
    /// Where log and snapshots live: on a disk that survives a restart, one folder for each node, outside the host's content root.
    /// <c>{NodeId}</c> in it stands for this node's ID. Outside of development it is required, and must be an absolute path. The default is
    /// <c>data/{NodeId}</c> below the working directory.
    /// </summary>
    public string? DataPath { get; set; }

    /// <summary>
    /// The folder for continuous backups, on another disk than <see cref="DataPath"/>: a mount that all nodes share, or a folder on each
    /// node that you copy elsewhere. <c>{NodeId}</c> in it stands for this node's ID. When null or empty, no backups are written.
    /// </summary>
    public string? BackupPath { get; set; }

    /// <summary>
    /// How far back every moment can be restored from <see cref="BackupPath"/>, from 10 seconds to 3650 days; 7 days when null. In a
    /// configuration section, write <c>7d</c>, <c>36h</c> or <c>7.00:00:00</c>.
    /// </summary>
    public TimeSpan? BackupRetention { get; set; }

    /// <summary>
    /// Lets a cluster serve from old copies of its disks, although <see cref="BackupPath"/> has later writes: the current date with a time
    /// and a zone, the same on all nodes. Those writes are given up. Later losses are still noticed, so the value can stay.
    /// </summary>
    public string? AcceptLossUntil { get; set; }

    /// <summary>
    /// Restores the cluster: a date with a time and a zone, such as <c>2027-01-02T14:02:59Z</c>, the same on all nodes. At its next start
    /// the node moves its data aside and restores that moment, or the newest state if the backups end earlier. Each value is restored
    /// only once, so it can stay.
    /// </summary>
    public string? RestoreUntil { get; set; }

    /// <summary>The backup folder or file for <see cref="RestoreUntil"/>; null for <see cref="BackupPath"/>.</summary>
    public string? RestoreFrom { get; set; }

    /// <summary>
    /// What a restored cluster is for: <c>production</c>, <c>rehearsal</c> or <c>rehearsal-with-jobs</c>. Only a node that restores its own
    /// backups at its own address needs none. See docs/operations/backup.md.
    /// </summary>
    public string? RestoreAs { get; set; }

    /// <summary>The address to listen on, when it is not the host of this node in <see cref="Nodes"/>, for instance <c>0.0.0.0</c> in a container.</summary>
    public string? ListenOn { get; set; }

    /// <summary>
    /// A secret of at least 32 characters, the same for all nodes, clients and tools. It gives mutual TLS without certificates, and all
    /// rights to whoever has it. <c>raftactors secret</c> generates one. To replace it, list two with a comma between them: the node
    /// shows the first, and accepts both. When null, the environment variable <c>Raft__Secret</c> is used if it is set.
    /// </summary>
    public string? Secret { get; set; }

    /// <summary>Mutual TLS with certificates and roles, in place of a <see cref="Secret"/>.</summary>
    public RaftTlsOptions? Tls { get; set; }

    /// <summary>
    /// True to listen beyond loopback without a <see cref="Secret"/> or <see cref="Tls"/>. Something else must then protect the port.
    /// </summary>
    public bool AllowPlaintext { get; set; }

    /// <summary>
    /// More settings as HOCON, read strictly. They take precedence over all other options, but cannot switch TLS off.
    /// </summary>
    public string? Hocon { get; set; }

    /// <summary>It is the node that <see cref="Bind"/> sets up for a developer who has listed none.</summary>
    internal bool IsDevelopmentNode { get; set; }

    /// <summary>Set by <see cref="Bind"/> for a single node of production that writes no backups.</summary>
    internal bool HasOnlyCopy { get; set; }

    internal string Id => NodeId.ToString(CultureInfo.InvariantCulture);

    /// <summary>
    /// Reads the options as <c>AddRaftDatabase</c> does. In development, a section that does not describe a node means one node on
    /// loopback, with its data in the folder <c>.raft</c> of the content root.
    /// </summary>
    /// <param name="section">Usually the section <c>Raft</c> of the application's configuration.</param>
    /// <param name="environment">The host's environment.</param>
    /// <exception cref="RaftConfigurationException">An option is unknown, missing or invalid.</exception>
    public void Bind(IConfiguration section, IHostEnvironment environment)
    {
        ArgumentNullException.ThrowIfNull(section);
        ArgumentNullException.ThrowIfNull(environment);
        NodeDefaults.Bind(this, section, environment);
    }

    internal Config ToConfig()
    {
        Config placement = Placement();
        Config own = ConfigurationFactory.ParseString(
            $$"""
            raft-actors {
              {{(Finalize == FinalizeMode.Automatic ? "" : $"finalize = {Finalize}")}}
              {{(WaitForAllFounders ? "" : "stream-defaults.wait-for-all-founders = off")}}
              {{(HealEmptyDisks ? "" : "stream-defaults.heal-empty-disks = off")}}
              {{(UnusedStreams.Count == 0 ? "" : $"unused-streams = [{string.Join(", ", UnusedStreams.Select(Quoted))}]")}}
              {{(string.IsNullOrWhiteSpace(BackupPath) ? "" : $"backup.directory = {Quoted(WithNodeId(BackupPath))}")}}
              {{(string.IsNullOrWhiteSpace(RestoreUntil) ? "" : $"backup.restore-until = {Quoted(RestoreUntil)}")}}
              {{(string.IsNullOrWhiteSpace(RestoreFrom) ? "" : $"backup.restore-from = {Quoted(RestoreFrom)}")}}
              {{(string.IsNullOrWhiteSpace(RestoreAs) ? "" : $"backup.restore-as = {Quoted(RestoreAs)}")}}
              {{(string.IsNullOrWhiteSpace(AcceptLossUntil) ? "" : $"backup.accept-loss-until = {Quoted(AcceptLossUntil)}")}}
              {{(BackupRetention is { } retention ? $"backup.retention = {RetentionText.ToHocon(retention)}" : "")}}
            }
            """);
        return WithRemoting(placement.WithFallback(own)).WithFallback(RaftJournal.DefaultConfig());
    }

    /// <summary>Adds <see cref="Hocon"/>, TLS, and the settings of Akka.Remote that every node has.</summary>
    internal Config WithRemoting(Config own)
    {
        Config remoting = ConfigurationFactory.ParseString(
            $$"""
            akka.actor.provider = remote
            {{FilteringLoggerMailbox.Setting}}
            {{(AllowPlaintext ? "akka.remote.dot-netty.tcp.ssl.allow-plaintext = on" : "")}}
            akka.remote {
              retry-gate-closed-for = 200 ms
              transport-failure-detector.heartbeat-interval = 1 s
              dot-netty.tcp {
                send-buffer-size = 0b
                receive-buffer-size = 0b
              }
            }
            """);
        return NodeConfiguration.Overrides(this).WithFallback(RaftTransport.Config).WithFallback(own).WithFallback(remoting)
            .WithFallback(RaftSettings.Serializers());
    }

    internal string Listener(string host, int port) =>
        $"akka.remote.dot-netty.tcp {{ hostname = {Quoted(ListenOn ?? host)}, public-hostname = {Quoted(host)}, port = {port} }}";

    /// <summary>Which node this is, and where it listens and stores its data.</summary>
    internal Config Placement()
    {
        (string host, int port) = OwnAddress();
        if (port == 0)
        {
            throw new RaftConfigurationException(
                $"{nameof(Nodes)}:{NodeId}",
                Nodes[Id],
                "must be host:port with a fixed port, at which others find this node. Port 0 is for a single node that joins no cluster, "
                + "and the tool does not accept it");
        }

        string data = DataFolder();
        string nodes = string.Join('\n', Nodes.Select(n => $"{Quoted(n.Key)} = {Quoted(n.Value)}"));
        return ConfigurationFactory.ParseString(
            $$"""
            {{Listener(host, port)}}
            raft-actors {
              node-id = {{NodeId}}
              join = {{(Join ? "on" : "off")}}
              nodes {
                {{nodes}}
              }
              journal { plugin = {{RaftJournal.JournalPluginId}}, snapshot-plugin = {{RaftJournal.SnapshotStorePluginId}} }
              journal.wal.directory = {{Quoted(Path.Combine(data, "log"))}}
              snapshot-store.file.directory = {{Quoted(Path.Combine(data, "snapshots"))}}
              state-directory = {{Quoted(StateFolder())}}
            }
            """);
    }

    private static string Quoted(string text) => $"\"{text.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal)}\"";

    private string WithNodeId(string path) => path.Replace($"{{{nameof(NodeId)}}}", Id, StringComparison.OrdinalIgnoreCase);

    internal string StateFolder() => Path.Combine(DataFolder(), "state");

    internal string DataFolder()
    {
        string literal = DataPath ?? Path.Combine("data", Id);
        string expanded = WithNodeId(literal);

        // Releases up to 0.4.0 took the placeholder literally. So does a script that only creates the folder.
        return expanded == literal || !HasData(literal) ? expanded
            : !HasData(expanded) ? literal
            : throw new RaftConfigurationException(
                nameof(DataPath), DataPath, $"both this folder and {expanded} hold a node's data. Move away the one that is not in use");

        static bool HasData(string folder) =>
            ((string[])["log", "snapshots", "state"]).Any(part => Directory.Exists(Path.Combine(folder, part)));
    }

    internal (string Host, int Port) OwnAddress()
    {
        if (Nodes.Count == 0)
        {
            throw new RaftConfigurationException(
                nameof(Nodes),
                null,
                "must name all nodes, for instance \"Nodes\": { \"1\": \"localhost:4001\" }. If appsettings.json lists them, check that "
                + $"the host has read that file: by default it looks in the working directory, {Environment.CurrentDirectory}");
        }

        if (!Nodes.TryGetValue(Id, out string? address))
        {
            throw new RaftConfigurationException(
                nameof(NodeId),
                Id,
                $"must be one of {nameof(Nodes)} ({string.Join(", ", Nodes.Keys)}). Say which node this process is, for instance with "
                + $"--Raft:NodeId {Nodes.Keys.First()}{(NodeId == 0 ? "" : $". If it is a new node, add {Id} to {nameof(Nodes)}")}");
        }

        return Split($"{nameof(Nodes)}:{NodeId}", address);
    }

    internal static (string Host, int Port) Split(string key, string address)
    {
        int colon = address.LastIndexOf(':');
        return colon > 0 && int.TryParse(address.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out int port) && port <= 65535
            ? (address[..colon].Trim('[', ']'), port)
            : throw new RaftConfigurationException(key, address, "must be host:port");
    }
}
