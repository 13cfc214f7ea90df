using RaftActors.Internal.Host.Restores;
using RaftActors.Internal.Operations.Backup;

namespace RaftActors.Internal.Operations.PointInTime;

/// <summary>Prepares a restore from backup folders, and keeps their retention from deleting what it reads until it is disposed.</summary>
internal sealed class FolderRestore : IRestoreSource, IAsyncDisposable
{
    /// <summary>
    /// How many milliseconds committed entries may take to reach the folder. The moment that is suggested for restoring a running cluster
    /// lies this far before the end of its backups, where the state no longer changes.
    /// </summary>
    private const long MaxSaveDelay = 10_000;

    /// <summary>Keeps the nodes' retention from deleting files until the restore is disposed.</summary>
    private readonly RetentionHold _hold;

    /// <summary>Sees which nodes have written to the folders since they were opened.</summary>
    private readonly WriterWatch _watch;

    /// <summary>When the folders were opened, in Unix milliseconds.</summary>
    private readonly long _openedAt;

    /// <summary>
    /// Text for error messages that names the cluster whose backups were chosen, and lists the other clusters with backups in the folder;
    /// empty if there are none.
    /// </summary>
    private string _otherHistories = "";

    /// <summary>
    /// A sentence for <see cref="WhyGaps"/> with the nearest times that can be restored; empty if all streams can be restored to the
    /// requested one.
    /// </summary>
    private string _nearestTimes = "";

    /// <summary>The backups of all clusters in the folders. Set by <see cref="OpenAsync"/>.</summary>
    private History[] _histories = [];

    private FolderRestore(WriterWatch watch, RetentionHold hold, DateTimeOffset now)
    {
        _watch = watch;
        _hold = hold;
        _openedAt = now.ToUnixTimeMilliseconds();
    }

    /// <summary>
    /// The entry up to which each stream is restored, and the streams whose backups do not reach the requested moment. Set by
    /// <see cref="OpenAsync"/>.
    /// </summary>
    public RestorePoint Point { get; private set; } = null!;

    /// <summary>The state at <see cref="Point"/>, presented as one backup file. All its data has been read and verified once.</summary>
    public RestorePlan Plan { get; private set; } = null!;

    /// <summary>The missing or damaged files that the restore does without, for warnings.</summary>
    public List<BackupException> Damage { get; } = [];

    /// <summary>
    /// A message that names the streams which cannot be restored to the moment, and the nearest times that can; null if all can.
    /// </summary>
    public string? WhyGaps
    {
        get
        {
            if (Point.Gaps is not [var first, ..] gaps)
            {
                return null;
            }

            string streams = BackupException.Names([.. gaps.Select(gap => gap.Name ?? gap.Id.ToString())]);
            string reason = gaps.Count > 1 ? $"for the first, {first.Reason}" : first.Reason;
            return $"The backups have a gap at {Moments.Text(Point.Moment)} in {streams}: {reason}. {_nearestTimes}{_otherHistories}";
        }
    }

    /// <summary>
    /// The migrations of schemas or state machine versions that were committed after the restored state, and which this restore therefore
    /// undoes. The restored nodes record them, so that the same build does not simply repeat them.
    /// </summary>
    public UndoneMigration[] Undone =>
    [
        .. (from cut in Point.Cuts
            from migration in cut.Timeline.Migrations
            let version = cut.Backup.EffectiveVersion

            // A new stream gets its first version at once, which migrates nothing.
            let isFirstVersion = version == 0 && cut.Timeline.Row is not { Catalog: null, SqliteVersion: null }
            where migration.Index > cut.Index && (migration.Name is not null || (migration.Version > version && !isFirstVersion))
            select new UndoneMigration(cut.Timeline.Id.Value, migration.Name, migration.Version)).Distinct(),
    ];

    /// <summary>True if all paths are folders, and false if none is, so that they are taken as backup files.</summary>
    /// <exception cref="BackupException">They are some of each.</exception>
    public static bool AreFolders(string[] paths)
    {
        if (Array.Find(paths, path => !Directory.Exists(path)) is not { } notFolder)
        {
            return true;
        }

        if (Array.Exists(paths, Directory.Exists))
        {
            throw new BackupException($"{notFolder} is no folder. Give either backup folders or backup files.");
        }

        return false;
    }

    /// <summary>
    /// Suspends the retention, reads the folders, chooses the history, cuts its streams at the target, and verifies the files that the
    /// restore will read. Nothing is restored yet.
    /// </summary>
    /// <param name="folders">The backup folders.</param>
    /// <param name="target">What to restore.</param>
    /// <param name="now">The date.</param>
    /// <param name="onProgress">Gets a description of the current step, and null when one ends.</param>
    /// <param name="cancellation">Cancels the reading.</param>
    /// <exception cref="BackupException">The folders cannot be read, or do not have the target.</exception>
    public static async Task<FolderRestore> OpenAsync(
        string[] folders, RestoreTarget target, DateTimeOffset now, Action<string?>? onProgress, CancellationToken cancellation)
    {
        WriterWatch watch = await WriterWatch.BeginAsync(folders).ConfigureAwait(false);
        FolderRestore restore = new(watch, await RetentionHold.TakeAsync(folders, now).ConfigureAwait(false), now);
        try
        {
            FolderIndex index = await FolderIndex.ReadAsync(folders, usesSummaries: true, onProgress, cancellation).ConfigureAwait(false);
            bool isStillWritten = target is { IsForSeveralNodes: true, Index: null }
                && await restore.IsStillWrittenAsync(index.Choose(target), target, onProgress, cancellation).ConfigureAwait(false);
            if (isStillWritten)
            {
                // After this time, every node has saved what was committed before the hold.
                await Task.Delay(WriterWatch.AnswerTime, cancellation).ConfigureAwait(false);
                index = await FolderIndex.ReadAsync(folders, usesSummaries: true, onProgress, cancellation).ConfigureAwait(false);
                RequireMoment(index.Choose(target), target);
            }

            restore._histories = index.Histories;
            restore.Damage.AddRange(index.Damage);
            History history = index.Choose(target);
            if (target.MayBeAfterEnd && target.Until > history.End)
            {
                target = target with { Until = null };
            }

            restore.Damage.AddRange(history.MissingFiles.Select(static path => new BackupException($"{path} is missing.")));
            string others = FolderIndex.Describe(index.Histories.Except([history]));
            restore._otherHistories =
                others.Length == 0 ? "" : $" That is history {history.Name}. The others, for --history, are:{others}";
            await restore.PlanAsync(history, target, onProgress, cancellation).ConfigureAwait(false);
            return restore;
        }
        catch
        {
            await restore.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <inheritdoc/>
    public (string Folder, string Address)? LastWriterAs(NodeId node) =>
        FoldersOf(node).MaxBy(static files => files.LastTime) is { } last ? (last.Name, last.Address ?? "") : null;

    /// <inheritdoc/>
    public async Task<string?> FindWriterInPlaceOfAsync(NodeId node, CancellationToken cancellation)
    {
        NodeFiles[] same = FoldersOf(node);
        NodeFiles[] watched = same.Intersect(Point.History.Nodes).Any() ? same : [.. same, .. Point.History.Nodes];
        TimeSpan within = TimeToNextFile(_openedAt - watched.Max(static files => files.LastTime));
        return await _watch.FindWriterAsync(watched, within, cancellation).ConfigureAwait(false);
    }

    /// <summary>Releases the hold, so that the retention of the folders continues.</summary>
    public ValueTask DisposeAsync() => _hold.DisposeAsync();

    /// <summary>Refuses to restore several nodes to the newest state of a cluster that still runs, and suggests a moment instead.</summary>
    /// <exception cref="BackupException">The target has no moment.</exception>
    private static void RequireMoment(History history, RestoreTarget target)
    {
        if (target.Until is null)
        {
            long? time = history.Periods(target) is [.., var last] ? Math.Max(last.From, last.Until - MaxSaveDelay) : null;
            throw new BackupException(
                "The cluster still writes to this folder, so each node would get another state, and they would form no cluster. Nothing "
                + "was restored. Stop that cluster, or give every node the same moment"
                + (time is { } moment ? $": --until {Moments.Text(moment)}" : " with --until."));
        }
    }

    /// <summary>The folders that were written under a node ID, by any cluster.</summary>
    private NodeFiles[] FoldersOf(NodeId node) =>
        [.. _histories.SelectMany(static history => history.Nodes).Where(files => files.Id == node.ToString())];

    /// <summary>
    /// True if the target is near the end of the history and a node still writes to that, so that the state to restore may yet change. It
    /// waits as long as a running node could need to write its next file.
    /// </summary>
    private async Task<bool> IsStillWrittenAsync(
        History history, RestoreTarget target, Action<string?>? onProgress, CancellationToken token)
    {
        if (target.Until < history.End - Timeline.MaxSilence)
        {
            return false;
        }

        onProgress?.Invoke("checking whether the old cluster still writes to the folder");
        TimeSpan within = TimeToNextFile(_openedAt - history.End);
        return await _watch.FindWriterAsync(history.Nodes, within, token).ConfigureAwait(false) is not null;
    }

    /// <summary>
    /// How long to wait for a log file that shows that the old cluster still runs. A running node writes one within seconds when it sees
    /// this restore's hold file. If none could be created, the wait is the rest of an idle node's interval between files. Zero if the
    /// cluster has been silent for longer than that interval.
    /// </summary>
    /// <param name="silence">The milliseconds since the history's newest file.</param>
    private TimeSpan TimeToNextFile(long silence)
    {
        if (silence > Timeline.MaxSilence)
        {
            return TimeSpan.Zero;
        }

        // Without a hold to answer, an idle cluster shows itself only by its regular files.
        return _hold.IsTaken ? WriterWatch.AnswerTime : TimeSpan.FromMilliseconds(Timeline.MaxSilence - Math.Max(0, silence));
    }

    /// <summary>
    /// Sets <see cref="Point"/> and <see cref="Plan"/>, which reads every file that the restore needs. If one turns out to be damaged, it
    /// is excluded and the planning repeats, because another node's file or an older whole backup may do.
    /// </summary>
    private async Task PlanAsync(History history, RestoreTarget target, Action<string?>? onProgress, CancellationToken cancellation)
    {
        while (true)
        {
            try
            {
                RestorePoint point = new(history, target);
                Point = point;
                await point.FindAsync(onProgress, cancellation).ConfigureAwait(false);
                _nearestTimes = point.Gaps is [] ? "" : await point.NearestAsync(cancellation).ConfigureAwait(false);
                onProgress?.Invoke("verifying the files");
                BackupInput input = (progress, read) => BackupPipe.ReadAsync(
                    point.WriteAsync, bytes => read(new BackupReader(bytes, "The backup folder", progress)), cancellation);
                Plan = await RestorePlan.VerifyAsync([input], null, cancellation).ConfigureAwait(false);
                return;
            }
            catch (BackupException e)
            {
                bool isNewlyExcluded = e.File is { } path && history.TryExclude(path);
                if (!isNewlyExcluded)
                {
                    string firstDamage = Damage is [var first, ..] ? $" {first.Message}" : "";
                    throw new BackupException($"{e.Message}{firstDamage}{_otherHistories}", e);
                }

                Damage.Add(e);
            }
            finally
            {
                onProgress?.Invoke(null);
            }
        }
    }
}
