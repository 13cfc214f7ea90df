using Akka.Configuration;
using RaftActors.Configuration;
using RaftActors.Databases;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Members;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Members.Log.Databases;
using RaftActors.Internal.Members.Snapshots;
using RaftActors.Journal;

namespace RaftActors.Internal.Operations.Admission;

/// <summary>Checks, before anything is written, that a node's paths lead to where its data is.</summary>
internal static class DataPaths
{
    private const string WalKey = RaftJournal.JournalPluginId + ".directory";

    /// <exception cref="RaftConfigurationException">A path would change with the working directory, or memory would hide data.</exception>
    /// <exception cref="DatabaseUnusableException">The volume that holds the data is not mounted.</exception>
    public static void Check(Config config, RaftSettings settings, RunMode mode)
    {
        foreach ((string key, string path) in ConfiguredPaths(config, settings))
        {
            RequireFixed(key, path, mode);
        }

        HostRecord.Of(config, settings, mode)?.RequireVolume();

        // A veto would not do: the node would be healed into memory, and a rolling restart would move the whole cluster there.
        bool sharesMemoryOfActors = settings.JournalPlugin.Length == 0 && LogStores.IsInMemory(config);
        if (sharesMemoryOfActors && FindOtherLog(config, settings, settings.NodeId, mode) is { } log)
        {
            throw new RaftConfigurationException(
                LogStores.JournalKey,
                null,
                $"must be set, because {log} holds a write-ahead log, and streams would now share the actors' journal in memory. Set it to "
                + $"{RaftJournal.JournalPluginId}, and {LogStores.SnapshotsKey} to {RaftJournal.SnapshotStorePluginId}, to keep using "
                + $"that log. If streams are meant to lose their data at each stop, set it to {LogStores.AkkaMemoryJournal}");
        }
    }

    /// <summary>A deployment that starts the next release in a folder of its own would find nothing at a relative path.</summary>
    /// <exception cref="RaftConfigurationException">The path is relative, outside of development.</exception>
    public static void RequireFixed(string key, string path, RunMode mode)
    {
        if (mode == RunMode.Production && !Path.IsPathFullyQualified(path))
        {
            throw new RaftConfigurationException(
                key,
                path,
                $"must be an absolute path on a disk that survives deployments. This one now means {Path.GetFullPath(path)}, and would "
                + "change with the working directory. If the node has run before, name the place where its data already is. "
                + "For development, set the variable DOTNET_ENVIRONMENT to Development instead");
        }
    }

    /// <summary>Finds a write-ahead log that this node does not use, where its settings or a default would have put one.</summary>
    public static string? FindAbandonedLog(Config config, RaftSettings settings, NodeId node, RunMode mode) =>
        LogStores.IsInMemory(config) ? null : FindOtherLog(config, settings, node, mode);

    /// <summary>Finds a folder of the file snapshot store in which a member has left a snapshot or a checkpoint; null for none.</summary>
    public static string? FindSnapshots(Config config, StreamDefinition member)
    {
        if (LogStores.IsInMemory(config) || StoreFolder.OfSnapshots(config, LogStores.SnapshotsOf(config)) is not { } root
            || !Directory.Exists(root))
        {
            return null;
        }

        // An import writes its snapshot before its log, and is repeated if it was interrupted.
        string id = SnapshotStorage.IdOf(PersistenceIds.Of(member.Id, member.NodeId));
        string pattern = member.Import is null ? $"*{id}-*" : $"{SnapshotStorage.VerdictIdOf(id)}-*";
        return Directory.GetDirectories(Path.GetFullPath(root), pattern).Order(StringComparer.Ordinal)
            .FirstOrDefault(folder => Directory.EnumerateFiles(folder).Any());
    }

    private static string? FindOtherLog(Config config, RaftSettings settings, NodeId node, RunMode mode)
    {
        string? inUse = JournalInventory.FindPlace(config, settings)?.Path;
        bool isUsedByActors = config.GetString(LogStores.AkkaJournalKey, null) == RaftJournal.JournalPluginId;
        if (mode == RunMode.Development || isUsedByActors)
        {
            return null;
        }

        // The defaults are those of Hosting and the extension, of DCF, and of the plugin. A developer has other experiments there too.
        string[] places = mode == RunMode.Production ? [$"data/{node}/log", $"data/{node}/wal", "data/wal"] : [];
        return places.Append(config.GetString(WalKey, "")).Where(Directory.Exists).Select(Path.GetFullPath)
            .Where(folder => inUse is null || HostRecord.RealPath(folder) != HostRecord.RealPath(Path.GetFullPath(inUse)))
            .FirstOrDefault(folder => Directory.EnumerateFiles(folder, "*.wal", new EnumerationOptions()).Any());
    }

    private static IEnumerable<(string Key, string Path)> ConfiguredPaths(Config config, RaftSettings settings)
    {
        if (JournalInventory.FindPlace(config, settings) is var (key, path))
        {
            yield return (key == WalKey ? $"{WalKey} (Raft:DataPath)" : key, path);
        }

        // Nothing outlives the process then, so only the backups matter.
        if (!LogStores.IsInMemory(config))
        {
            string snapshots = LogStores.SnapshotsOf(config);
            if (snapshots == RaftJournal.SnapshotStorePluginId)
            {
                yield return ($"{snapshots}.directory", config.GetString($"{snapshots}.directory", "data/snapshots"));
            }
            else if (snapshots == LogStores.AkkaLocalSnapshots)
            {
                yield return (SyncedLocalSnapshotStore.FolderKey, SyncedLocalSnapshotStore.FolderOf(config));
            }

            if (settings.StateDirectory.Length > 0)
            {
                yield return (CopyMarker.DirectoryKey, settings.StateDirectory);
            }
        }

        if (settings.Backup is not null)
        {
            yield return ("raft-actors.backup.directory (Raft:BackupPath)", config.GetString("raft-actors.backup.directory"));
        }
    }
}
