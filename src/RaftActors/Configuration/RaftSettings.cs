using System.Collections.Immutable;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using RaftActors.Dispatch;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Configuration.Hocon;

namespace RaftActors.Configuration;

/// <summary>
/// The validated section <c>raft-actors</c> of an actor system's configuration. reference.conf explains each setting and its trade-off.
/// </summary>
public sealed class RaftSettings
{
    internal const string Root = ReferenceConf.Root;

    /// <summary>The element of <c>unused-streams</c> that stands for every stream.</summary>
    internal const string AllStreams = "all";

    private readonly Config _streamDefaults;
    private readonly ConditionalWeakTable<Config, StreamSettings> _parsedOverrides = [];
    private readonly Config _referenceStreamDefaults;

    /// <summary>Reads and checks the settings.</summary>
    /// <param name="config">An actor system's configuration; what it does not set comes from <see cref="Reference"/>.</param>
    /// <exception cref="RaftConfigurationException">A key is unknown or a value invalid.</exception>
    public RaftSettings(Config config)
    {
        Config reference = Reference().GetConfig(Root);
        if (config.HasPath(Root) && !config.GetValue(Root).IsObject())
        {
            throw new RaftConfigurationException(Root, config.GetString(Root), "must be a section { ... }");
        }

        if (SettingsKeys.Keys(config).Keys.FirstOrDefault(k => k != Root && k.Equals(Root, StringComparison.OrdinalIgnoreCase)) is { } other)
        {
            throw new RaftConfigurationException(other, null, $"must be written {Root}; otherwise it would be ignored");
        }

        Config own = config.HasPath(Root) ? config.GetConfig(Root) : reference;
        SettingsKeys.Check(own, reference, Root);
        Config merged = own.WithFallback(reference);
        _streamDefaults = merged.GetConfig("stream-defaults");
        _referenceStreamDefaults = reference.GetConfig("stream-defaults");

        SettingsReader root = new(merged, Root);
        NodeId = ParseNodeId(merged.GetString("node-id"), $"{Root}.node-id", allowNone: true);
        AdministrationEnabled = new SettingsReader(merged.GetConfig("administration"), $"{Root}.administration").Switch("enabled");
        Join = root.Switch("join");
        HoldsFinalization = root.Text("finalize").ToLowerInvariant() switch
        {
            "automatic" => false,
            "manual" => true,
            _ => throw root.Bad("finalize", "must be automatic or manual"),
        };
        StateDirectory = root.Text("state-directory");
        if (Disk.ConfiguredPath.WhyMisread(StateDirectory) is { } misread)
        {
            throw new RaftConfigurationException("raft-actors.state-directory", null, misread);
        }

        HostDirectory = root.Text("host-directory");
        IsDevelopment = root.Text("development").Equals("auto", StringComparison.OrdinalIgnoreCase) ? null : root.Switch("development");
        UnusedStreams = SettingsKeys.Elements(merged.GetValue("unused-streams")) is { } unused && unused.All(name => name.IsString())
            ? [.. unused.Select(name => name.GetString())]
            : throw new RaftConfigurationException($"{Root}.unused-streams", null, "must be a list of names or IDs, such as [ orders, 7 ]");
        MinFreeDiskSpace = root.Text("min-free-disk-space") == "auto" ? null : root.Size("min-free-disk-space", 0, 1L << 50, true);
        Backup = BackupSettings.Read(merged.GetConfig("backup"));
        Restore = RestoreSettings.Read(merged.GetConfig("backup"), Backup);
        RestoreAs = RestoreAs.Read(merged.GetConfig("backup"));
        PublishCommits = root.Switch("publish-commits");
        BalanceLeaders = root.Switch("balance-leaders");
        CalendarClock = root.Text("clock").ToLowerInvariant() switch
        {
            "monotonic" => false,
            "calendar" => true,
            _ => throw root.Bad("clock", "must be monotonic or calendar"),
        };
        RandomSeed = ulong.TryParse(root.Text("random-seed"), NumberStyles.None, CultureInfo.InvariantCulture, out ulong seed)
            ? seed
            : throw root.Bad("random-seed", "must be a whole number from 0 to 18446744073709551615");
        StreamDefaults = StreamSettings.Parse(_streamDefaults, $"{Root}.stream-defaults");
        Nodes = ParseNodes(merged);

        // Here too: from the making of a dispatcher the reason would come wrapped up in others.
        SettingsReader consensus = new(merged.GetConfig("dispatchers.consensus"), $"{Root}.dispatchers.consensus");
        if (consensus.Count("max-threads", min: 0) > ConsensusExecutor.MaxThreads)
        {
            throw consensus.Bad("max-threads", $"must be from 0 (as many as there are processors) to {ConsensusExecutor.MaxThreads}");
        }

        SettingsReader journal = new(merged.GetConfig("journal"), $"{Root}.journal");
        JournalPlugin = journal.Text("plugin");
        SnapshotPlugin = journal.Text("snapshot-plugin");
        if (LogStores.NamedJournal(config) is null)
        {
            JournalPlugin = LogStores.JournalOf(config);
            SnapshotPlugin = LogStores.SnapshotsOf(config);
        }

        // The log's actor reads this key itself, because it also runs without these settings. A bad value has to fail the start.
        _ = journal.Switch("allow-repairing-replay-filter");

        Remoting = new RemotingSettings(merged.GetConfig("remoting"), $"{Root}.remoting");
        Remoting.CheckFits(StreamDefaults, $"{Root}.stream-defaults");
        Streams = ParseStreams(merged);
    }

    /// <summary><c>administration.enabled</c>.</summary>
    public bool AdministrationEnabled { get; }

    /// <summary><c>node-id</c>; none when not set.</summary>
    public NodeId NodeId { get; }

    /// <summary><c>random-seed</c>; 0 for a random seed.</summary>
    public ulong RandomSeed { get; }

    /// <summary><c>nodes</c>.</summary>
    public ImmutableSortedDictionary<NodeId, string> Nodes { get; }

    /// <summary><c>join</c>.</summary>
    public bool Join { get; }

    /// <summary><c>streams</c>.</summary>
    public ImmutableArray<ConfiguredStream> Streams { get; }

    /// <summary><c>publish-commits</c>.</summary>
    public bool PublishCommits { get; }

    /// <summary><c>balance-leaders</c>.</summary>
    public bool BalanceLeaders { get; }

    /// <summary><c>clock</c>: true for <c>calendar</c>.</summary>
    public bool CalendarClock { get; }

    /// <summary><c>stream-defaults</c>.</summary>
    public StreamSettings StreamDefaults { get; }

    /// <summary><c>journal.plugin</c>, or the write-ahead log if no journal is named. Empty for that of <c>akka.persistence</c>.</summary>
    public string JournalPlugin { get; }

    /// <summary><c>journal.snapshot-plugin</c>, likewise.</summary>
    public string SnapshotPlugin { get; }

    /// <summary><c>remoting</c>.</summary>
    public RemotingSettings Remoting { get; }

    /// <summary><c>state-directory</c>; empty for the default.</summary>
    internal string StateDirectory { get; }

    /// <summary><c>host-directory</c>; empty for the default.</summary>
    internal string HostDirectory { get; }

    /// <summary><c>development</c>; null for <c>auto</c>.</summary>
    internal bool? IsDevelopment { get; }

    /// <summary><c>unused-streams</c>.</summary>
    internal ImmutableArray<string> UnusedStreams { get; }

    /// <summary><c>min-free-disk-space</c>; null for <c>auto</c>.</summary>
    internal long? MinFreeDiskSpace { get; }

    /// <summary><c>backup</c>; null while it has no directory.</summary>
    internal BackupSettings? Backup { get; }

    /// <summary>Null while <c>backup.restore-until</c> is empty.</summary>
    internal RestoreSettings? Restore { get; }

    /// <summary><c>backup.restore-as</c>.</summary>
    internal RestoreAs RestoreAs { get; }

    /// <summary><c>finalize</c>: true for <c>manual</c>.</summary>
    internal bool HoldsFinalization { get; }

    /// <summary>The defaults of every setting: the embedded reference.conf.</summary>
    public static Config Reference() => ReferenceConf.Load();

    /// <summary>
    /// The serializers of RaftActors, as configuration for a new actor system: <c>ActorSystem.Create(name,
    /// config.WithFallback(RaftSettings.Serializers()))</c>. With it, a restarting node can read its peers' frames immediately. Without it
    /// the extension adds the serializers later, and frames that arrive between the opening of the port and that moment are logged as
    /// errors and lost. It also configures the port: only one process can bind it, and a peer with a bad certificate does not shut the node
    /// down. <see cref="RaftActors.Remoting.MemberSystem.Setup"/> includes all of this, and filters repeated log lines.
    /// </summary>
    public static Config Serializers() =>
        ConfigurationFactory.FromResource("RaftActors.serializers.conf", typeof(RaftSettings).Assembly);

    /// <summary>The settings of a stream: its own overrides over <c>stream-defaults</c>.</summary>
    /// <param name="overrides">The overrides; null for none.</param>
    /// <param name="section">Their configuration path, for error messages.</param>
    /// <exception cref="RaftConfigurationException">A key is unknown or a value invalid.</exception>
    public StreamSettings ForStream(Config? overrides, string section)
    {
        if (overrides is null || overrides.IsEmpty)
        {
            return StreamDefaults;
        }

        // Parsing takes milliseconds, and thousands of streams may share their overrides.
        return _parsedOverrides.GetValue(overrides, _ =>
        {
            SettingsKeys.Check(overrides, _referenceStreamDefaults, section);
            StreamSettings settings = StreamSettings.Parse(overrides.WithFallback(_streamDefaults), section);
            Remoting.CheckFits(settings, section);
            return settings;
        });
    }

    /// <summary>The default ID of a stream: the FNV-1a hash of its name. It is part of the stored format.</summary>
    internal static StreamId IdOf(string name)
    {
        uint hash = 2166136261;
        foreach (byte b in Encoding.UTF8.GetBytes(name))
        {
            hash = (hash ^ b) * 16777619;
        }

        return new StreamId(hash);
    }

    private static NodeId ParseNodeId(string? text, string key, bool allowNone)
    {
        if (!uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out uint id) || (id == 0 && !allowNone))
        {
            throw new RaftConfigurationException(key, text, "must be a number from 1 to 4294967295");
        }

        return new NodeId(id);
    }

    private static ImmutableSortedDictionary<NodeId, string> ParseNodes(Config merged)
    {
        ImmutableSortedDictionary<NodeId, string>.Builder nodes = ImmutableSortedDictionary.CreateBuilder<NodeId, string>();
        Config? section = merged.HasPath("nodes") ? merged.GetConfig("nodes") : null;
        foreach ((string key, HoconValue value) in SettingsKeys.Keys(section))
        {
            string path = $"{Root}.nodes.{key}";
            NodeId id = ParseNodeId(key, path, allowNone: false);
            string address = value.IsString() ? value.GetString() : string.Empty;
            if (!PeerAddress.IsValid(address))
            {
                throw new RaftConfigurationException(path, address, "must be host:port or akka.tcp://system@host:port");
            }

            if (nodes.FirstOrDefault(n => n.Value == address) is { Value: not null } twin)
            {
                throw new RaftConfigurationException(path, address, $"node {twin.Key} has the same address");
            }

            nodes.Add(id, address);
        }

        return nodes.ToImmutable();
    }

    private ImmutableArray<ConfiguredStream> ParseStreams(Config merged)
    {
        ImmutableArray<ConfiguredStream>.Builder streams = ImmutableArray.CreateBuilder<ConfiguredStream>();
        HoconValue list = merged.GetValue("streams");
        IReadOnlyList<HoconValue> elements = SettingsKeys.Elements(list)
            ?? throw new RaftConfigurationException($"{Root}.streams", list?.ToString(), "must be a list [ { id = 1, ... }, ... ]");
        for (int i = 0; i < elements.Count; i++)
        {
            string path = $"{Root}.streams[{i}]";
            if (!elements[i].IsObject())
            {
                throw new RaftConfigurationException(path, elements[i].ToString(), "must be a section { id = 1, state-machine = \"Type, Assembly\" }");
            }

            Config stream = elements[i].ToConfig();
            SettingsKeys.CheckStream(stream, _referenceStreamDefaults, path);
            string? name = stream.HasPath("name") ? stream.GetString("name") : null;
            string? idText = stream.HasPath("id") ? stream.GetString("id")
                : string.IsNullOrWhiteSpace(name) ? null
                : IdOf(name).Value.ToString(CultureInfo.InvariantCulture);
            if (!uint.TryParse(idText, NumberStyles.None, CultureInfo.InvariantCulture, out uint id))
            {
                throw new RaftConfigurationException($"{path}.id", idText, "must be a number from 0 to 4294967295");
            }

            if (streams.Any(s => s.Id.Value == id))
            {
                throw stream.HasPath("id")
                    ? new RaftConfigurationException($"{path}.id", idText, "another stream has the same id")
                    : new RaftConfigurationException($"{path}.name", name, "another stream has this name, or the id that follows from it");
            }

            string? machine = stream.HasPath("state-machine") ? stream.GetString("state-machine") : null;
            if (string.IsNullOrWhiteSpace(machine))
            {
                throw new RaftConfigurationException($"{path}.state-machine", machine, "must name a class, \"Type, Assembly\"");
            }

            Config? settings = stream.HasPath("settings") ? stream.GetConfig("settings") : null;
            ForStream(settings, $"{path}.settings");
            streams.Add(new ConfiguredStream(new StreamId(id), name, machine, settings, stream, path));
        }

        if (streams.Count > 0)
        {
            CheckMembers();
            ImmutableArray<Member> members = [.. Nodes.Select(n => new Member(n.Key, MemberKind.Voter, n.Value))];
            foreach (ConfiguredStream stream in streams)
            {
                // Read again when the stream starts; here it is refused before anything has.
                _ = QuorumSettings.Read(stream.Section, stream.Path, MemberSettings.Read(stream.Section, stream.Path, members));
            }
        }

        return streams.ToImmutable();
    }

    private void CheckMembers()
    {
        if (NodeId.IsNone)
        {
            throw new RaftConfigurationException($"{Root}.node-id", "0", "must be set when raft-actors.streams is not empty");
        }

        if (!Nodes.ContainsKey(NodeId))
        {
            throw new RaftConfigurationException($"{Root}.node-id", NodeId.ToString(), $"must be one of raft-actors.nodes ({string.Join(", ", Nodes.Keys)})");
        }
    }
}

/// <summary>One element of <c>raft-actors.streams</c>.</summary>
/// <param name="Id">The stream.</param>
/// <param name="Name">Its name; null for none.</param>
/// <param name="StateMachine">The class of its state machine, or of an <see cref="IStateMachineFactory"/>.</param>
/// <param name="Settings">Its overrides of <c>stream-defaults</c>; null for none.</param>
/// <param name="Section">The whole element.</param>
/// <param name="Path">Its configuration path, for error messages.</param>
public sealed record ConfiguredStream(StreamId Id, string? Name, string StateMachine, Config? Settings, Config Section, string Path);
