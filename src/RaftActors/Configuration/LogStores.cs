using Akka.Configuration;
using Akka.Persistence.Journal;
using RaftActors.Journal;

namespace RaftActors.Internal.Configuration;

/// <summary>
/// Which plugins of Akka.Persistence keep the logs and snapshots of streams: those that <c>raft-actors.journal</c> names, or else those
/// that the application has named for its actors. If it has named no journal, streams get our write-ahead log and snapshot files, because
/// Akka's default journal is in memory.
/// </summary>
internal static class LogStores
{
    public const string JournalKey = "raft-actors.journal.plugin";
    public const string SnapshotsKey = "raft-actors.journal.snapshot-plugin";
    public const string AkkaJournalKey = "akka.persistence.journal.plugin";
    public const string AkkaSnapshotsKey = "akka.persistence.snapshot-store.plugin";
    public const string AkkaMemoryJournal = "akka.persistence.journal.inmem";
    public const string AkkaLocalSnapshots = "akka.persistence.snapshot-store.local";

    /// <summary>The plugin that streams use in place of <see cref="AkkaLocalSnapshots"/>, which syncs the same files.</summary>
    public const string SyncedLocalSnapshots = "raft-actors.snapshot-store.local";

    // The reference.conf of Akka.Persistence sets it, and an application has no reason to.
    private const string AkkaMark = "akka.persistence.no-snapshot-store.class";

    /// <summary>The ID of the streams' journal plugin.</summary>
    public static string JournalOf(Config config) => NamedJournal(config) ?? RaftJournal.JournalPluginId;

    /// <summary>
    /// The ID of the streams' snapshot store. Beside a journal that the application has named, it is Akka's default, where the snapshots
    /// that this journal refers to may already be.
    /// </summary>
    public static string SnapshotsOf(Config config) => Named(config, SnapshotsKey, AkkaSnapshotsKey, AkkaLocalSnapshots)
        ?? (NamedJournal(config) is null ? RaftJournal.SnapshotStorePluginId : AkkaLocalSnapshots);

    /// <summary>Null if the application has left the choice to us.</summary>
    public static string? NamedJournal(Config config) => Named(config, JournalKey, AkkaJournalKey, AkkaMemoryJournal);

    /// <summary>True if the streams' journal ends with the process.</summary>
    public static bool IsInMemory(Config config)
    {
        string plugin = JournalOf(config);
        return config.GetString($"{plugin}.class", null) is { } name
            ? typeof(MemoryJournal).IsAssignableFrom(Type.GetType(name))
            : plugin == AkkaMemoryJournal;
    }

    /// <summary>True if streams are to use one of our plugins, and the configuration does not describe it.</summary>
    public static bool LacksDefaults(Config config) => ((string[])[JournalOf(config), SnapshotsOf(config)])
        .Any(plugin => plugin is RaftJournal.JournalPluginId or RaftJournal.SnapshotStorePluginId && !config.HasPath($"{plugin}.class"));

    /// <summary>The settings of our plugins, as a fallback. Unless a journal is named, each node ID has folders of its own.</summary>
    public static Config DefaultsFor(Config config)
    {
        if (NamedJournal(config) is not null || !uint.TryParse(config.GetString("raft-actors.node-id", null), null, out uint id) || id == 0)
        {
            return RaftJournal.DefaultConfig();
        }

        return ConfigurationFactory.ParseString(FormattableString.Invariant($"""
            {RaftJournal.JournalPluginId}.directory = "data/{id}/log"
            {RaftJournal.SnapshotStorePluginId}.directory = "data/{id}/snapshots"
            """)).WithFallback(RaftJournal.DefaultConfig());
    }

    private static string? Named(Config config, string ownKey, string akkaKey, string akkaDefault)
    {
        if (config.GetString(ownKey, null) is { Length: > 0 } own)
        {
            return own;
        }

        string? general = config.GetString(akkaKey, null);
        bool isDefault = general == akkaDefault && ConfigLayers.IsFromReference(config, akkaKey, AkkaMark);
        return isDefault || string.IsNullOrEmpty(general) ? null : general;
    }
}
