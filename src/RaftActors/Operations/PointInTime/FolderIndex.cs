using RaftActors.Internal.Operations.BackupFolder;
using RaftActors.Threads;

namespace RaftActors.Internal.Operations.PointInTime;

/// <summary>
/// Groups the node folders in backup folders into the histories of their clusters, from the names and headers of their files. Listing,
/// verifying and restoring all begin with it.
/// </summary>
internal sealed class FolderIndex
{
    /// <summary>
    /// How many milliseconds the old cluster may keep writing backups after a restored one has started, and still count as replaced by it.
    /// The two overlap when the nodes are restored one after the other.
    /// </summary>
    private const long MaxRollingRestore = 15 * 60_000;

    /// <summary>
    /// Groups the node folders by the cluster that wrote them, and makes a history (the backups of one cluster) of each group. A folder
    /// in which no log file describes a stream adds its whole backups to the clusters that name it: those of a removed node may be needed
    /// long after its log files have expired.
    /// </summary>
    private FolderIndex(List<NodeFiles> nodes)
    {
        List<List<NodeFiles>> clusters = [];
        foreach (NodeFiles node in nodes.Where(static node => node.HasRows))
        {
            List<List<NodeFiles>> linked = clusters.FindAll(cluster => cluster.Exists(other => AreOneCluster(node, other)));
            clusters.RemoveAll(linked.Contains);
            clusters.Add([node, .. linked.SelectMany(static cluster => cluster)]);
        }

        List<NodeFiles> withOnlyWholes = nodes.FindAll(static node => !node.HasRows && node.Streams.Count > 0);
        List<History> histories = clusters.ConvertAll(cluster => new History([.. cluster, .. withOnlyWholes.Where(IsNamedBy(cluster))]));
        histories.ForEach(history => histories.ForEach(history.StartAfterIfContinues));
        Histories = [.. histories.OrderBy(static history => history.Started)];
        Damage = [.. nodes.SelectMany(static node => node.Damage)];

        static Func<NodeFiles, bool> IsNamedBy(List<NodeFiles> cluster) => folder => cluster.Exists(node => node.Names(folder.Name));
    }

    /// <summary>The history of each cluster that has written to the folders, oldest first.</summary>
    public History[] Histories { get; }

    /// <inheritdoc cref="NodeFiles.Damage"/>
    public BackupException[] Damage { get; }

    /// <summary>Reads the headers of all log files in the folders, on a thread of its own, and builds the index.</summary>
    /// <param name="folders">Backup folders, or folders into which several of those were copied.</param>
    /// <param name="usesSummaries">False to read each header from its own file, which is slower but finds more damage.</param>
    /// <param name="onProgress">Gets a description of the current step, and null at the end.</param>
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
            files += count;
            onProgress?.Invoke($"reading the headers of {files} log files");
        }
    }

    /// <summary>
    /// Chooses which cluster's backups (history) a restore uses: those that the target names, or else the only ones that fit its moment.
    /// </summary>
    /// <exception cref="BackupException">There is none of that name, or several could be meant.</exception>
    public History Choose(RestoreTarget target)
    {
        History[] candidates = CandidatesFor(target);
        if (candidates is [var only])
        {
            return only;
        }

        string problem = target.History is null
            ? "The folder has the backups of several clusters"
            : $"The folder has no history '{target.History}'";
        string option = target.MayBeAfterEnd ? "RestoreFrom, as FOLDER/NAME" : "--history";
        if (target.History is null && Array.Find(candidates, history => candidates.Any(old => MayRehearse(old, history))) is { } doubtful)
        {
            problem += $", and {doubtful.Name} may be a rehearsal";
        }

        throw new BackupException($"{problem}. Choose one with {option}:{Describe(Histories)}");
    }

    /// <summary>
    /// Describes histories for a message, each on a new line: its name, its origin, its streams, its restorable periods and addresses.
    /// </summary>
    public static string Describe(IEnumerable<History> histories) => string.Concat(histories.Select(static history =>
        $"\n  {history.Name}: {(history.IsRestored ? "restored" : "founded")}, {history.Streams.Length} streams, "
        + Moments.Text(history.Periods(new())) + AddressesOf(history)));

    private static string AddressesOf(History history)
    {
        string[] addresses = [.. history.Nodes.Select(static node => node.Address ?? "").Where(static text => text.Length > 0).Distinct()];
        return addresses is [] ? "" : $", at {string.Join(", ", addresses)}";
    }

    /// <summary>
    /// True if <paramref name="next"/> was restored after <paramref name="old"/> began, and may have tested that one's backups instead of
    /// succeeding it: it ran beside the old cluster, or is of a release that let rehearsals write backups.
    /// </summary>
    private static bool MayRehearse(History old, History next)
    {
        if (!next.IsRestored || next.Started <= old.Started || next.Continues(old))
        {
            return false;
        }

        bool isUnmarked = next.Nodes.All(static node => node.Address is null);
        return isUnmarked || old.Nodes.Any(node => node.LastTime >= next.Started && !HasMadeWay(node));

        // In a restore from node to node, the clusters overlap too. But each old node stops before the new one with its ID starts.
        bool HasMadeWay(NodeFiles node) =>
            next.Nodes.Where(other => other.Id == node.Id).Min(other => (long?)other.Started) >= node.LastTime;
    }

    /// <summary>
    /// True if <paramref name="next"/> is a restored cluster that has taken the place of <paramref name="old"/>: the old one ended before
    /// it started, or soon afterwards and well before its end. The overlap is allowed because a restore may go from node to node.
    /// </summary>
    private static bool IsReplacedBy(History old, History next) => next.IsRestored
        && (old.End < next.Started || (old.End < next.Started + MaxRollingRestore && old.End < next.End - Timeline.MaxSilence));

    /// <summary>
    /// True if <paramref name="old"/> is a part of the same cluster that ended before the retention of <paramref name="next"/>. Within the
    /// retention it may have writes that the other lacks, for example if the cluster was started from old copies of its disks.
    /// </summary>
    private static bool IsOutlivedBy(History old, History next) => old.End < next.RetainedSince && next.Continues(old);

    /// <summary>
    /// Reads the headers of each node's folder, and then the files that running nodes have added meanwhile, as far as rows refer to their
    /// entries. It blocks.
    /// </summary>
    private static FolderIndex Read(string[] folders, bool usesSummaries, Action<int> onSeries)
    {
        List<NodeFiles> nodes =
            [.. folders.Select(Path.GetFullPath).Distinct().SelectMany(FolderLayout.NodeFoldersBelow).Select(f => new NodeFiles(f))];
        nodes.ForEach(node => node.Read(onSeries, usesSummaries));
        Dictionary<StreamKey, long> known = nodes.SelectMany(static node => node.Streams.Values).Where(static s => s.Row is not null)
            .GroupBy(static stream => stream.Key).ToDictionary(static s => s.Key, static s => s.Max(static f => f.Row!.Chain.End));
        nodes.ForEach(node => node.ReadAddedFiles(known));
        return new FolderIndex(nodes);
    }

    /// <summary>
    /// True if two node folders belong to one cluster: they are copies of one folder, one names the other as a peer, or they were written
    /// at the same time and share a term. A shared term alone is not enough, because a cluster that starts from old copies of its disks
    /// repeats terms, in new folders.
    /// </summary>
    private static bool AreOneCluster(NodeFiles a, NodeFiles b)
    {
        if (a.Name == b.Name || a.Peers.Contains(b.Name) || b.Peers.Contains(a.Name))
        {
            return true;
        }

        bool overlapInTime = a.Started <= b.LastTime && b.Started <= a.LastTime;
        return overlapInTime && a.Terms.Overlaps(b.Terms);
    }

    /// <summary>
    /// Where the folders of one cluster have become two histories, drops the one that has no files from a moment which the other has: the
    /// folders that were left behind after their end, or the others before their first file. Start times cannot decide that, because a node
    /// that a forced recovery has excluded may restart, and write again, after the recovery.
    /// </summary>
    private static History[] WithoutOtherPartOfCluster(History[] histories, long moment)
    {
        History[] spanning = Array.FindAll(histories, history => history.FirstTime <= moment && moment <= history.End);
        return Array.FindAll(histories, history => !IsEndedPart(history) && !IsLaterPart(history));

        bool IsEndedPart(History history) => history.End < moment && spanning.Any(other => other.Continues(history));

        bool IsLaterPart(History history) => moment < history.FirstTime && spanning.Any(history.Continues);
    }

    /// <summary>Drops the histories of nodes that a forced recovery has excluded, if the survivors' retention covers the moment.</summary>
    private static History[] WithoutExcludedNodes(History[] histories, long moment) =>
        Array.FindAll(histories, old => !histories.Any(next => moment >= next.RetainedSince && next.HasLeftBehind(old)));

    /// <summary>
    /// The histories (each the backups of one cluster) that a target may mean. A target that names one means that one, and a target with an
    /// index may mean any. For the newest state, they are the latest one and all that it has not replaced or outlived. For a moment,
    /// they are the latest one that had started by then, and the earlier ones that had not ended. Both include every history of which the
    /// latest may be a rehearsal.
    /// </summary>
    private History[] CandidatesFor(RestoreTarget target)
    {
        if (target.History is { } name)
        {
            return [.. Histories.Where(history => history.Nodes.Any(node => node.Name == name))];
        }

        if (target.Index is not null)
        {
            return Histories;
        }

        long? moment = target.Until;
        History[] begun = [.. Histories.Where(history => moment is null || history.Started <= moment).DefaultIfEmpty(Histories[0])];
        begun = WithoutExcludedNodes(begun, moment ?? long.MaxValue);
        if (moment is not null)
        {
            begun = WithoutOtherPartOfCluster(begun, moment.Value);
        }

        History latest = begun[^1];
        if (begun.Any(other => MayRehearse(other, latest)))
        {
            return [.. begun.Where(other => other == latest || MayRehearse(other, latest))];
        }

        if (moment is null || (target.MayBeAfterEnd && moment > latest.End))
        {
            // A cluster that has lost its disks and started empty writes to the folder too, and its state is not the one that is wanted.
            return [.. begun.Where(other => other == latest || !(IsReplacedBy(other, latest) || IsOutlivedBy(other, latest)))];
        }

        return [.. begun.Where(other => other == latest || other.End >= Math.Min(moment.Value, latest.End))];
    }
}
