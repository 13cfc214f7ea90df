using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Members;
using RaftActors.Internal.Members.Log;
using RaftActors.Internal.Operations.BackupFolder;
using RaftActors.Threads;

namespace RaftActors.Internal.Operations.Continuous;

/// <summary>
/// Tells a first start from the loss of all disks, for one empty member. Its node has lost its data if some node's backups list a stream
/// that this node declares, and this node's journal holds none of their streams.
/// </summary>
/// <remarks>
/// All declared streams of a node come to the same result. So none is founded on a disk that is about to be restored, and a stream that a
/// deployment adds, or a restore has left out, is founded beside the others.
/// </remarks>
internal sealed class LostDataCheck(RaftStreams node, StreamDefinition member, string folder)
{
    /// <summary>How long one check waits for the backup folder to be read, so that a mount which hangs counts as a failure.</summary>
    private static readonly TimeSpan FolderTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// For each node folder in the backup folder: the rows of the streams that it lists, without tenants of catalogs; an empty array if its
    /// files are damaged. Null before the first check. A successful read is kept, so that a mount which fails later cannot make the backups
    /// look absent, and let the member found an empty stream.
    /// </summary>
    private Task<StreamRow[][]>? _backups;

    /// <summary>The declared streams that this node has started so far, including the one that is being checked.</summary>
    private IEnumerable<StreamId> StartedStreams => node.All.Where(s => s.Definition.IsDeclared).Select(s => s.Id).Append(member.Id);

    /// <summary>
    /// Creates the check for an empty member. Returns null where none is needed: without a backup folder, on a copy of a cluster, for a
    /// member that joins, and for a tenant, whose catalog knows whether it is new.
    /// </summary>
    public static LostDataCheck? For(RaftStreams node, StreamDefinition member) =>
        node is { IsCopy: false, Settings.Backup: { } backup } && member is { IsDeclared: true, Join: false }
            ? new(node, member, backup.Folder)
            : null;

    /// <summary>
    /// Returns why the member must not found its stream: the backups show lost data, or the check has failed. Null if it may.
    /// </summary>
    public Task<FoundingVeto?> FindVetoAsync() => Task.Run(async () =>
    {
        try
        {
            return await HasLostDataAsync().ConfigureAwait(false) ? FoundingVeto.OfBackups(member.NodeId, folder) : null;
        }
        catch (Exception e)
        {
            // Whatever the file system or the journal throws, the member asks again.
            return FoundingVeto.OfFailure(member.NodeId, folder, e.Message);
        }
    });

    private static StreamId IdOf(StreamRow row) => new(row.Key.Id);

    /// <summary>True if a node's folder has at least one whole backup or log file.</summary>
    private static bool HasFiles(string path) => FolderLayout.WholesIn(path).Any()
        || FolderLayout.SeriesIn(path).Any(series => FolderLayout.FilesIn(Path.Combine(path, series.Name)).Length > 0);

    /// <summary>
    /// True if the backups show that this node has lost its data. If the folder cannot be read, the answer is false for a node whose
    /// journal has data, and the error is thrown for an empty one.
    /// </summary>
    private async Task<bool> HasLostDataAsync()
    {
        if (_backups is null or { IsFaulted: true })
        {
            _backups = OwnThread.Run(ReadFolder);
        }

        try
        {
            return await LacksAnyOfAsync(await _backups.WaitAsync(FolderTimeout).ConfigureAwait(false)).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or TimeoutException)
        {
            // A folder that fails must not stop the deployments of a cluster that has its data.
            if (await HoldsAnyAsync(StartedStreams).ConfigureAwait(false))
            {
                return false;
            }

            throw;
        }
    }

    /// <summary>
    /// True if this node has lost its data: some node's backups list a stream that is declared here, and this node's journal holds none of
    /// the streams that those backups list. Unreadable backups count the same way if the journal holds no known stream at all.
    /// </summary>
    private async Task<bool> LacksAnyOfAsync(StreamRow[][] backups)
    {
        foreach (StreamRow[] rows in backups.Where(rows => rows.Any(IsDeclaredHere)))
        {
            if (!await HoldsAnyAsync(rows.Select(IdOf)).ConfigureAwait(false))
            {
                return true;
            }
        }

        // Damaged files may be of any stream.
        IEnumerable<StreamId> known = StartedStreams.Concat(backups.SelectMany(rows => rows).Select(IdOf));
        return backups.Any(rows => rows.Length == 0) && !await HoldsAnyAsync(known).ConfigureAwait(false);
    }

    /// <summary>
    /// True if this node declares the stream of a row, whether or not it has started it. A stream that starts is registered before it
    /// ceases to be absent, so checking in this order never misses it.
    /// </summary>
    private bool IsDeclaredHere(StreamRow row) => node.Environment.Absent.Names.Contains(row.Name)
        || StartedStreams.Contains(IdOf(row))
        || node.Settings.Streams.Any(stream => stream.Id == IdOf(row));

    /// <summary>True if this node's journal has data of at least one of these streams.</summary>
    private async Task<bool> HoldsAnyAsync(IEnumerable<StreamId> streams)
    {
        foreach (StreamId stream in streams.Distinct().Order())
        {
            string id = PersistenceIds.Of(stream, member.NodeId);
            if (!await JournalUse.IsUnusedAsync(node.ActorSystem, node.Environment.JournalPlugin, id).ConfigureAwait(false))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Reads the latest rows, without those of tenants, from each node folder that has files. It blocks.</summary>
    private StreamRow[][] ReadFolder()
    {
        List<StreamRow[]> backups = [];
        foreach ((string name, NodeId writer) in File.Exists(folder) ? [] : FolderLayout.NodesIn(folder))
        {
            string path = Path.Combine(folder, name);
            if (HasFiles(path))
            {
                NodeRows latest = new(path, writer);
                latest.Refresh();
                backups.Add([.. latest.Rows.Values.Where(row => row.Catalog is null)]);
            }
        }

        return [.. backups];
    }
}
