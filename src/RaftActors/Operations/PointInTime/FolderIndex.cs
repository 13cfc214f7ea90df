using RaftActors.Internal.Operations.BackupFolder;
using RaftActors.Threads;

namespace RaftActors.Internal.Operations.PointInTime;

/// <summary>The histories in backup folders, from the names and headers of their files.</summary>
internal sealed class FolderIndex
{
    private const long MaxRollingRestore = 15 * 60_000;

    private FolderIndex(List<NodeFiles> nodes)
    {
        List<List<NodeFiles>> clusters = [];
        foreach (NodeFiles node in nodes.Where(static node => node.Streams.Values.Any(static stream => stream.Row is not null)))
        {
            List<List<NodeFiles>> linked = clusters.FindAll(cluster => cluster.Exists(other => AreOneCluster(node, other)));
            clusters.RemoveAll(linked.Contains);
            clusters.Add([node, .. linked.SelectMany(static cluster => cluster)]);
        }

        List<History> histories = clusters.ConvertAll(static cluster => new History([.. cluster]));
        histories.ForEach(history => histories.ForEach(history.StartAfterIfRecoveredFrom));
        Histories = [.. histories.OrderBy(static history => history.Started)];
        Damage = [.. nodes.SelectMany(static node => node.Damage)];
    }

    /// <summary>Oldest first.</summary>
    public History[] Histories { get; }

    /// <inheritdoc cref="NodeFiles.Damage"/>
    public BackupException[] Damage { get; }

    /// <param name="folders">Each has the folders of nodes, or folders that have them, as when they are copied together.</param>
    /// <param name="usesSummaries">See <see cref="NodeFiles.Read"/>.</param>
    /// <param name="onProgress">Hears what is being done.</param>
    /// <param name="cancellation">Cancels the reading.</param>
    /// <exception cref="BackupException">They cannot be read, or hold no backups.</exception>
    public static async Task<FolderIndex> ReadAsync(
        string[] folders, bool usesSummaries, Action<string?>? onProgress, CancellationToken cancellation)
    {
        int files = 0;
        try
        {
            FolderIndex index = await OwnThread.Run(() => Read(folders, usesSummaries, OnSeries)).ConfigureAwait(false);
            string damage = index.Damage is [var first, ..] ? $" that can be read: {first.Message}" : ".";
            return index.Histories.Length > 0 ? index : throw new BackupException(
                $"{string.Join(", ", folders)} holds no backups{damage} Give the folder that the nodes have as Raft:BackupPath.");
        }
        catch (UnauthorizedAccessException e)
        {
            throw LogFile.Denied(e);
        }
        catch (IOException e)
        {
            throw new BackupException($"The backup folder cannot be read: {e.Message}", e);
        }
        finally
        {
            onProgress?.Invoke(null);
        }

        void OnSeries(int count)
        {
            cancellation.ThrowIfCancellationRequested();
            onProgress?.Invoke($"reading the headers of {files += count} log files");
        }
    }

    /// <summary>The history that is meant.</summary>
    /// <exception cref="BackupException">There is none of that name, or several could be meant.</exception>
    public History Choose(RestoreTarget target)
    {
        (string? name, long? moment) = (target.History, target.Until);
        History[] begun = [.. Histories.Where(history => !(history.Started > moment)).DefaultIfEmpty(Histories[0])];
        History latest = begun[^1];

        // A cluster that has lost its disks and started empty writes to the folder too, and its state is not the one that is wanted.
        History[] meant = name is not null ? [.. Histories.Where(history => history.Nodes.Any(node => node.Name == name))]
            : target.Index is not null ? Histories
            : moment is null || (target.MayBeAfterEnd && moment > latest.End)
                ? [.. begun.Where(other => other == latest || !IsReplacedBy(other, latest))]
            : [.. begun.Where(other => other == latest || other.End >= Math.Min(moment.Value, latest.End))];
        return meant is [var only] ? only : throw new BackupException(
            (name is null ? "The folder has the backups of several clusters" : $"The folder has no history '{name}'")
            + $". Choose one with {(target.MayBeAfterEnd ? "RestoreFrom, as FOLDER/NAME" : "--history")}:{Describe(Histories)}");
    }

    /// <summary>A new line for each.</summary>
    public static string Describe(IEnumerable<History> histories) => string.Concat(histories.Select(static history =>
        $"\n  {history.Name}: {(history.IsRestored ? "restored" : "founded")}, {history.Streams.Length} streams, "
        + Moments.Text(history.Periods(new()))));

    /// <summary>While a restore goes from node to node, the old cluster still writes.</summary>
    private static bool IsReplacedBy(History old, History next) => next.IsRestored
        && (old.End < next.Started || (old.End < next.Started + MaxRollingRestore && old.End < next.End - Timeline.MaxSilence));

    private static FolderIndex Read(string[] folders, bool usesSummaries, Action<int> onSeries)
    {
        List<NodeFiles> nodes =
            [.. folders.Select(Path.GetFullPath).Distinct().SelectMany(FolderLayout.NodeFoldersBelow).Select(f => new NodeFiles(f))];
        nodes.ForEach(node => node.Read(onSeries, usesSummaries));
        Dictionary<StreamKey, long> known = nodes.SelectMany(static node => node.Streams.Values).Where(static s => s.Row is not null)
            .GroupBy(static stream => stream.Key).ToDictionary(static s => s.Key, static s => s.Max(static f => f.Row!.Chain.End));
        nodes.ForEach(node => node.CatchUp(known));
        return new FolderIndex(nodes);
    }

    // A cluster that starts from old copies of its disks repeats terms, but its nodes begin new folders.
    private static bool AreOneCluster(NodeFiles a, NodeFiles b) => a.Name == b.Name || a.Peers.Contains(b.Name) || b.Peers.Contains(a.Name)
        || (a.Started <= b.LastTime && b.Started <= a.LastTime && a.Terms.Overlaps(b.Terms));
}
