using Akka.Configuration;
using RaftActors.Configuration;
using RaftActors.Disk;

namespace RaftActors.Internal.Members.FsmCaller.Stores;

/// <summary>
/// The folder of one member's state on disk. The engine owns the subfolder <c>store</c>. While the file <c>unusable</c> exists, the store
/// is never opened as it is; that makes replacing it atomic, whatever the engine does.
/// </summary>
internal sealed class StoreFolder(string path) : IDisposable
{
    private const string FileSnapshots = "raft-actors.snapshot-store.file";
    private const long SmallBytes = 16 << 20;

    private FileStream? _lock;

    public string Store => Path.Combine(path, "store");

    /// <summary>The temporary store of an import.</summary>
    public string Import => Path.Combine(path, "import");

    /// <summary>Why the store was marked; null if it is not.</summary>
    public string? WhyUnusable => !File.Exists(Mark) ? null
        : $"{(ReadMark() is { Length: > 0 } reason ? reason : "it is marked as unusable")} (see {Mark})";

    private string Mark => Path.Combine(path, "unusable");

    /// <summary>Where the members of a node keep their state; null if no folder is known to be durable.</summary>
    public static string? RootOf(Config config, RaftSettings settings, string snapshotPlugin) =>
        settings.StateDirectory.Length > 0 ? settings.StateDirectory : OfSnapshots(config, snapshotPlugin);

    /// <summary>The folder of the file snapshot store; null with any other.</summary>
    public static string? OfSnapshots(Config config, string snapshotPlugin) =>
        snapshotPlugin == FileSnapshots ? config.GetString($"{FileSnapshots}.directory", null) : null;

    public static string PathOf(string root, StreamId stream, NodeId node) =>
        Path.GetFullPath(Path.Combine(root, $"{PersistenceIds.Of(stream, node)}-state"));

    /// <exception cref="RaftActorsException">Something is left.</exception>
    public static void Delete(string path)
    {
        try
        {
            HeldFiles.DeleteFolder(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new RaftActorsException($"The state in {path} could not be deleted: {e.Message}", e);
        }
    }

    /// <summary>Creates the folder, and keeps other processes and users out of it. False if another process has it.</summary>
    public bool TryLock()
    {
        DiskSync.CreateFolder(Path.GetDirectoryName(path)!);
        DiskSync.CreateFolder(path);

        // Release 0.4.0 left the modes to the umask. The parent may be the user's own folder.
        OwnerOnly.Restrict(new DirectoryInfo(path));
        _lock ??= HeldFiles.TryLock(Path.Combine(path, "lock"));

        // A crash has left it, and the member may get its state from the others this time.
        DeleteImport();
        return _lock is not null;
    }

    public void DeleteImport()
    {
        if (_lock is not null && Directory.Exists(Import))
        {
            Delete(Import);
        }
    }

    /// <summary>About what a copy of the store would take; 0 if that is little, or not known.</summary>
    public long MeasureStore()
    {
        try
        {
            // The size of a small store is mostly that of the engine's own log, and varies from run to run.
            long bytes = new DirectoryInfo(Store).EnumerateFiles("*", SearchOption.AllDirectories).Sum(static file => file.Length);
            return bytes > SmallBytes ? bytes : 0;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The engine may delete files at any time.
            return 0;
        }
    }

    public void MarkUnusable(string reason)
    {
        HeldFiles.Retry(Mark, () => File.WriteAllText(Mark, reason));
        OwnerOnly.Restrict(new FileInfo(Mark));
        DiskSync.SyncFolder(path);
    }

    public void MarkUsable()
    {
        DiskSync.SyncFolder(Store);
        HeldFiles.Delete(Mark);
        DiskSync.SyncFolder(path);
    }

    /// <summary>Keeps a store of another history, which may be somebody's only copy. Returns where it is now.</summary>
    public string SetAside()
    {
        string aside = Enumerable.Range(1, int.MaxValue).Select(n => Path.Combine(path, $"foreign-{n}")).First(p => !Path.Exists(p));
        HeldFiles.Retry(Store, () => Directory.Move(Store, aside));
        DiskSync.SyncFolder(path);
        return aside;
    }

    /// <summary>Leaves an empty store that is marked as unusable.</summary>
    public void Clear()
    {
        MarkUnusable("it was being replaced when the member stopped");
        HeldFiles.DeleteFolder(Store);
        DiskSync.CreateFolder(Store);
    }

    /// <summary>Frees the space of a store that is marked as unusable. What is left goes when it is replaced.</summary>
    public void TryDeleteStore()
    {
        try
        {
            HeldFiles.DeleteFolder(Store);
            HeldFiles.Delete(Mark);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The mark stays.
        }
    }

    public void Dispose() => _lock?.Dispose();

    private string ReadMark() => HeldFiles.Retry(Mark, () => File.ReadAllText(Mark));
}
