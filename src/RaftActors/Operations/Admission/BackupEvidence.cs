using RaftActors.Internal.Operations.BackupFolder;
using RaftActors.Internal.Operations.Continuous;
using RaftActors.Threads;

namespace RaftActors.Internal.Operations.Admission;

/// <summary>
/// Tells a first start from the loss of all disks, for one empty member. Its node has lost its data if some node's backups list a stream
/// that this node declares, and this node's journal holds none of their streams. So a stream that a restore has left out is founded
/// beside the others.
/// </summary>
internal sealed class BackupEvidence(string folder)
{
    /// <summary>How long one check waits for the backup folder to be read, so that a mount which hangs counts as a failure.</summary>
    private static readonly TimeSpan FolderTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// For each node folder in the backup folder: the streams that it lists, without tenants of catalogs; an empty array if its files are
    /// damaged. Null before the first check. A successful read is kept, so that a mount which fails later cannot make the backups look
    /// absent, and let the member found an empty stream.
    /// </summary>
    private Task<StreamId[][]>? _backups;

    public string Folder => folder;

    /// <summary>
    /// True if the backups show that this node has lost its data. If the folder cannot be read, the answer is false for a node whose
    /// journal has data, and the error is thrown for an empty one.
    /// </summary>
    /// <param name="isDeclared">Whether this node declares a stream, even if it has not started it yet.</param>
    /// <param name="started">The declared streams that this node has started.</param>
    /// <param name="holdsAny">Whether this node's journal has data of one of these streams.</param>
    public async Task<bool> ShowsLossAsync(
        Func<StreamId, bool> isDeclared, StreamId[] started, Func<IEnumerable<StreamId>, Task<bool>> holdsAny)
    {
        if (_backups is null or { IsFaulted: true })
        {
            _backups = OwnThread.Run(ReadFolder);
        }

        StreamId[][] backups;
        try
        {
            backups = await _backups.WaitAsync(FolderTimeout).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or TimeoutException)
        {
            // A folder that fails must not stop the deployments of a cluster that has its data.
            if (await holdsAny(started.Order()).ConfigureAwait(false))
            {
                return false;
            }

            throw;
        }

        foreach (StreamId[] streams in backups.Where(streams => streams.Any(isDeclared)))
        {
            if (!await holdsAny(streams.Order()).ConfigureAwait(false))
            {
                return true;
            }
        }

        // Damaged files may be of any stream.
        IEnumerable<StreamId> known = started.Concat(backups.SelectMany(streams => streams)).Order();
        return backups.Any(streams => streams.Length == 0) && !await holdsAny(known).ConfigureAwait(false);
    }

    /// <summary>True if a node's folder has at least one whole backup or log file.</summary>
    private static bool HasFiles(string path) => FolderLayout.WholesIn(path).Any()
        || FolderLayout.SeriesIn(path).Any(series => FolderLayout.FilesIn(Path.Combine(path, series.Name)).Length > 0);

    /// <summary>Reads the latest rows, without those of tenants, from each node folder that has files. It blocks.</summary>
    private StreamId[][] ReadFolder()
    {
        List<StreamId[]> backups = [];
        foreach ((string name, NodeId writer) in File.Exists(folder) ? [] : FolderLayout.NodesIn(folder))
        {
            string path = Path.Combine(folder, name);
            if (HasFiles(path))
            {
                NodeRows latest = new(path, writer);
                latest.Refresh();
                backups.Add([.. latest.Rows.Values.Where(row => row.Catalog is null).Select(row => new StreamId(row.Key.Id))]);
            }
        }

        return [.. backups];
    }
}
