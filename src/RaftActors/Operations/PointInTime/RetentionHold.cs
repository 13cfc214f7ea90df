using RaftActors.Disk;
using RaftActors.Internal.Operations.BackupFolder;
using RaftActors.Threads;

namespace RaftActors.Internal.Operations.PointInTime;

/// <summary>Keeps the retention of backup folders from deleting files while they are read, until it is disposed.</summary>
internal sealed class RetentionHold : IAsyncDisposable
{
    /// <summary>The paths of the hold files that were created, one in each backup folder. They are deleted on disposal.</summary>
    private readonly List<string> _files = [];

    /// <summary>True if at least one hold file was created; false if no folder could be written to.</summary>
    public bool IsTaken => _files.Count > 0;

    /// <summary>
    /// Creates a hold file in each backup folder. The nodes' retention then counts back from <paramref name="now"/> at the latest.
    /// </summary>
    public static async Task<RetentionHold> TakeAsync(string[] folders, DateTimeOffset now)
    {
        RetentionHold hold = new();
        await OwnThread.Run(() => Array.ForEach(folders, folder => hold.Add(folder, now))).ConfigureAwait(false);
        return hold;
    }

    /// <summary>Deletes the hold files. Errors are ignored, because the retention deletes a forgotten hold after a day.</summary>
    public async ValueTask DisposeAsync() =>
        await OwnThread.Run(() => _files.ForEach(HeldFiles.Delete)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    /// <summary>Creates a hold file in each backup folder at this path. A folder that cannot be written to goes without one.</summary>
    private void Add(string folder, DateTimeOffset now)
    {
        try
        {
            foreach (string root in FolderLayout.RootsIn(folder))
            {
                string path = Path.Combine(root, FolderLayout.NewHold(now.ToUnixTimeMilliseconds()));
                OwnerOnly.Open(path, FileMode.CreateNew, FileAccess.Write, FileShare.Read).Dispose();
                _files.Add(path);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The folder is full or mounted read-only. The retention's margin remains.
        }
    }
}
