using RaftActors.Internal.Host.Restores;
using RaftActors.Internal.Operations.Backup;

namespace RaftActors.Internal.Operations.PointInTime;

/// <summary>Prepares a restore from backup folders, and keeps their retention from deleting what it reads until it is disposed.</summary>
internal sealed class FolderRestore : IAsyncDisposable
{
    /// <summary>Entries may take so many milliseconds to reach the folder.</summary>
    private const long RecentTime = 10_000;

    private readonly RetentionHold _hold;
    private string _others = "";
    private string _nearest = "";

    private FolderRestore(RetentionHold hold) => _hold = hold;

    public RestorePoint Point { get; private set; } = null!;

    /// <summary>The state at that point, as if it were one backup file. Everything in it has been read once.</summary>
    public RestorePlan Plan { get; private set; } = null!;

    /// <summary>The files that could not be used.</summary>
    public List<BackupException> Damage { get; } = [];

    /// <summary>Null unless streams cannot be restored to the moment.</summary>
    public string? WhyGaps => Point.Gaps is [var first, ..] gaps
        ? $"The backups have a gap at {Moments.Text(Point.Moment)} in "
            + $"{BackupException.Names([.. gaps.Select(gap => gap.Name ?? gap.Id.ToString())])}: "
            + $"{(gaps.Count > 1 ? "for the first, " : "")}{first.Reason}. {_nearest}{_others}"
        : null;

    /// <summary>The migrations that the history had after that point.</summary>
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

    /// <summary>Whether these are backup folders rather than backup files.</summary>
    /// <exception cref="BackupException">They are some of each.</exception>
    public static bool AreFolders(string[] paths) =>
        Array.Find(paths, path => !Directory.Exists(path)) is not { } other || (Array.Exists(paths, Directory.Exists)
            ? throw new BackupException($"{other} is no folder. Give either backup folders or backup files.")
            : false);

    /// <param name="folders">The backup folders.</param>
    /// <param name="target">What to restore.</param>
    /// <param name="now">The date.</param>
    /// <param name="onProgress">Hears what is being done.</param>
    /// <param name="cancellation">Cancels the reading.</param>
    /// <exception cref="BackupException">The folders cannot be read, or do not have the target.</exception>
    public static async Task<FolderRestore> OpenAsync(
        string[] folders, RestoreTarget target, DateTimeOffset now, Action<string?>? onProgress, CancellationToken cancellation)
    {
        WriterWatch? watch = target is { IsForSeveralNodes: true, Index: null }
            ? await WriterWatch.BeginAsync(folders).ConfigureAwait(false)
            : null;
        FolderRestore restore = new(await RetentionHold.TakeAsync(folders, now).ConfigureAwait(false));
        try
        {
            FolderIndex index = await FolderIndex.ReadAsync(folders, usesSummaries: true, onProgress, cancellation).ConfigureAwait(false);
            if (watch is not null
                && await restore.MayChangeAsync(watch, index.Choose(target), target, now, onProgress, cancellation).ConfigureAwait(false))
            {
                // After this time, every node has saved what was committed before the hold.
                await Task.Delay(WriterWatch.AnswerTime, cancellation).ConfigureAwait(false);
                index = await FolderIndex.ReadAsync(folders, usesSummaries: true, onProgress, cancellation).ConfigureAwait(false);
                RequireMoment(index.Choose(target), target);
            }

            restore.Damage.AddRange(index.Damage);
            History history = index.Choose(target);
            target = target.MayBeAfterEnd && target.Until > history.End ? target with { Until = null } : target;
            restore.Damage.AddRange(history.MissingFiles.Select(static path => new BackupException($"{path} is missing.")));
            string others = FolderIndex.Describe(index.Histories.Except([history]));
            restore._others = others.Length == 0 ? "" : $" That is history {history.Name}. The others, for --history, are:{others}";
            await restore.PlanAsync(history, target, onProgress, cancellation).ConfigureAwait(false);
            return restore;
        }
        catch
        {
            await restore.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    public ValueTask DisposeAsync() => _hold.DisposeAsync();

    /// <exception cref="BackupException">The target is the newest state of this cluster, which still runs.</exception>
    private static void RequireMoment(History history, RestoreTarget target)
    {
        if (target.Until is null)
        {
            long? time = history.Periods(target) is [.., var last] ? Math.Max(last.From, last.Until - RecentTime) : null;
            throw new BackupException(
                "The cluster still writes to this folder, so each node would get another state, and they would form no cluster. Nothing "
                + "was restored. Stop that cluster, or give every node the same moment"
                + (time is { } moment ? $": --until {Moments.Text(moment)}" : " with --until."));
        }
    }

    /// <summary>Whether the target is near the end of a history that is still being written.</summary>
    private async Task<bool> MayChangeAsync(
        WriterWatch watch, History history, RestoreTarget target, DateTimeOffset now, Action<string?>? onProgress, CancellationToken token)
    {
        long silence = now.ToUnixTimeMilliseconds() - history.End;
        if (target.Until < history.End - Timeline.MaxSilence)
        {
            return false;
        }

        // Without a hold to answer, an idle cluster shows itself only by its regular files.
        onProgress?.Invoke("checking whether the old cluster still writes to the folder");
        TimeSpan wait = silence > Timeline.MaxSilence ? TimeSpan.Zero
            : _hold.IsTaken ? WriterWatch.AnswerTime
            : TimeSpan.FromMilliseconds(Timeline.MaxSilence - Math.Max(0, silence));
        return await watch.HasWrittenAsync(history, wait, token).ConfigureAwait(false);
    }

    /// <summary>Plans again without each file that turns out to be damaged: another node's file or an older backup may do.</summary>
    private async Task PlanAsync(History history, RestoreTarget target, Action<string?>? onProgress, CancellationToken cancellation)
    {
        while (true)
        {
            try
            {
                RestorePoint point = Point = new RestorePoint(history, target);
                await point.FindAsync(onProgress, cancellation).ConfigureAwait(false);
                _nearest = point.Gaps is [] ? "" : await point.NearestAsync(cancellation).ConfigureAwait(false);
                onProgress?.Invoke("verifying the files");
                BackupInput input = (progress, read) => BackupPipe.ReadAsync(
                    point.WriteAsync, bytes => read(new BackupReader(bytes, "The backup folder", progress)), cancellation);
                Plan = await RestorePlan.VerifyAsync([input], null, cancellation).ConfigureAwait(false);
                return;
            }
            catch (BackupException e) when (e.File is { } path && history.TryExclude(path))
            {
                Damage.Add(e);
            }
            catch (BackupException e)
            {
                throw new BackupException($"{e.Message}{(Damage is [var first, ..] ? $" {first.Message}" : "")}{_others}", e);
            }
            finally
            {
                onProgress?.Invoke(null);
            }
        }
    }
}
