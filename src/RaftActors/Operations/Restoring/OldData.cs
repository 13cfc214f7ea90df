using Akka.Configuration;
using RaftActors.Configuration;
using RaftActors.Disk;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Configuration.Files;
using RaftActors.Internal.Members;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Members.Log.Databases;
using RaftActors.Internal.Operations.BackupFolder;

namespace RaftActors.Internal.Operations.Restoring;

/// <summary>Makes room for a restore by renaming a node's folders. It deletes nothing.</summary>
internal static class OldData
{
    private const string WalLock = "wal.lock";

    /// <summary>
    /// Moves the log, the snapshots and the states into a folder beside them, and returns where they are. A log in a database stays, and so
    /// do the states that belong to it. It blocks.
    /// </summary>
    /// <exception cref="IOException">They are in use, or cannot be renamed.</exception>
    public static string[] MoveAside(Config config, NodeEnvironment environment, long moment)
    {
        RaftSettings settings = environment.Settings;
        string journal = LogStores.JournalOf(config);
        if (!JournalInventory.IsWal(config, journal))
        {
            return [];
        }

        string log = config.GetString($"{journal}.directory");
        if (Directory.Exists(log))
        {
            FileStream? unused = HeldFiles.TryLock(Path.Combine(log, WalLock));
            (unused ?? throw new IOException($"{log} is in use. Stop the process that runs this node")).Dispose();
        }

        string?[] configured = [log, StoreFolder.OfSnapshots(config, environment.SnapshotPlugin), environment.StateDirectory];
        string[] folders = [.. configured.OfType<string>().Select(path => Path.TrimEndingDirectorySeparator(Path.GetFullPath(path)))];
        string?[] others = [settings.Backup?.Folder, settings.Restore?.From, Environment.CurrentDirectory];
        if (folders.FirstOrDefault(folder => others.Any(other => other is not null && Folders.Contains(folder, other))) is { } shared)
        {
            throw new IOException($"{shared} holds more than this node's data. Move that data aside yourself");
        }

        return [.. folders.Distinct().Where(HasData).Select(folder => Move(folder, moment)).Distinct()];
    }

    private static bool HasData(string folder) => Directory.Exists(folder) && Directory.EnumerateFileSystemEntries(folder).Any();

    private static string Move(string folder, long moment)
    {
        string parent = Path.GetDirectoryName(folder)!;
        string aside = Path.Combine(parent, $"before-restore-{FolderLayout.Format(moment)}");
        string target = Path.Combine(aside, Path.GetFileName(folder));
        for (int copy = 2; Path.Exists(target); copy++)
        {
            target = Path.Combine(aside, $"{Path.GetFileName(folder)}-{copy}");
        }

        DiskSync.CreateFolder(aside);
        HeldFiles.Retry(folder, () => Directory.Move(folder, target));
        DiskSync.SyncFolder(aside);
        DiskSync.SyncFolder(parent);
        return aside;
    }
}
