using RaftActors.Disk;
using RaftActors.Internal.Operations.BackupFolder;
using RaftActors.Threads;

namespace RaftActors.Internal.Operations.PointInTime;

/// <summary>Keeps the retention of backup folders from deleting files while they are read, until it is disposed.</summary>
internal sealed class RetentionHold : IAsyncDisposable
{
    private readonly List<string> _files = [];

    /// <summary>False if no folder could be written to.</summary>
    public bool IsTaken => _files.Count > 0;

    public static async Task<RetentionHold> TakeAsync(string[] folders, DateTimeOffset now)
    {
        RetentionHold hold = new();
        await OwnThread.Run(() => Array.ForEach(folders, folder => hold.Add(folder, now))).ConfigureAwait(false);
        return hold;
    }

    public async ValueTask DisposeAsync() =>
        await OwnThread.Run(() => _files.ForEach(HeldFiles.Delete)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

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
