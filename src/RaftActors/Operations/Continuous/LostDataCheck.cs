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
    private static readonly TimeSpan FolderTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The declared streams in each node's backups; none if its files are damaged. They are read only once, so that a mount which fails
    /// later does not lift a veto.
    /// </summary>
    private Task<StreamRow[][]>? _backups;

    private IEnumerable<StreamId> StartedStreams => node.All.Where(s => s.Definition.IsDeclared).Select(s => s.Id).Append(member.Id);

    /// <summary>Null without a backup folder, for a member that joins, and for a tenant, whose catalog knows whether it is new.</summary>
    public static LostDataCheck? For(RaftStreams node, StreamDefinition member) =>
        node is { IsCopy: false, Settings.Backup: { } backup } && member is { IsDeclared: true, Join: false }
            ? new(node, member, backup.Folder)
            : null;

    /// <summary>Null if the stream may be founded.</summary>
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

    private static bool HasFiles(string path) => FolderLayout.WholesIn(path).Any()
        || FolderLayout.SeriesIn(path).Any(series => FolderLayout.FilesIn(Path.Combine(path, series.Name)).Length > 0);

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

    // A stream that starts is registered before it ceases to be absent, so this order never misses it.
    private bool IsDeclaredHere(StreamRow row) => node.Environment.Absent.Names.Contains(row.Name)
        || StartedStreams.Contains(IdOf(row))
        || node.Settings.Streams.Any(stream => stream.Id == IdOf(row));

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

    /// <summary>It blocks.</summary>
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
