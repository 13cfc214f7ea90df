using System.IO.Pipelines;
using Akka.Actor;
using RaftActors.Configuration;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Host;
using RaftActors.Internal.Operations.Backup;
using RaftActors.Internal.Operations.PointInTime;

namespace RaftActors;

/// <summary>
/// Backs up running streams to a file, and founds a new cluster from such files. <see cref="RaftAdmin.BackupAsync"/> backs up from
/// outside the cluster. Data is streamed, so memory use does not depend on its size. See docs/operations/backup.md.
/// </summary>
public static class RaftBackup
{
    /// <summary>Backs up the cluster, or streams of this node. The file holds every write that was acknowledged before the call.</summary>
    /// <param name="system">The actor system in which the streams run.</param>
    /// <param name="path">
    /// The file. It appears only when it is on disk. An incomplete backup never replaces a file: <c>.incomplete</c> is then appended.
    /// </param>
    /// <param name="streams">Streams that run here; null for all streams of the cluster, wherever they run.</param>
    /// <param name="progress">Called after each megabyte or less.</param>
    /// <param name="cancellationToken">Cancels the backup and deletes what was written.</param>
    /// <exception cref="BackupException">
    /// A stream does not run here or has no quorum, or reading or writing failed. If <see cref="BackupException.Missing"/> names streams,
    /// all others have been written.
    /// </exception>
    public static Task<IReadOnlyList<StreamBackup>> WriteAsync(
        ActorSystem system,
        string path,
        IEnumerable<StreamId>? streams = null,
        IProgress<BackupProgress>? progress = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(system);
        ArgumentException.ThrowIfNullOrEmpty(path);
        StreamId[]? chosen = streams?.ToArray();
        RaftStreams node = RaftStreams.Get(system);
        return BackupFile.SaveAsync(path, ProduceAsync, progress, cancellationToken);

        Task ProduceAsync(PipeWriter to, CancellationToken token) =>
            chosen is null ? new ClusterBackup(system, node).WriteAsync(to, token) : node.Backups.Source(chosen).WriteAsync(to, token);
    }

    /// <summary>Checks that a backup is intact and complete. Needs neither a cluster nor the application's types.</summary>
    /// <param name="path">The file.</param>
    /// <param name="progress">Called after each megabyte or less.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <exception cref="BackupException">The file cannot be read, is no backup, or is truncated, damaged or incomplete.</exception>
    public static Task<IReadOnlyList<StreamBackup>> VerifyAsync(
        string path, IProgress<BackupProgress>? progress = null, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        return VerifyAllAsync([path], progress, cancellationToken);
    }

    /// <summary>Checks that backups are intact, and complete when taken together. Returns the copies that a restore would use.</summary>
    /// <param name="paths">One or more files.</param>
    /// <param name="progress">Called after each megabyte or less.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <exception cref="BackupException">A file is unreadable or damaged, or streams are <see cref="BackupException.Missing"/>.</exception>
    public static async Task<IReadOnlyList<StreamBackup>> VerifyAllAsync(
        IEnumerable<string> paths, IProgress<BackupProgress>? progress = null, CancellationToken cancellationToken = default)
    {
        RestorePlan plan = await BackupFile.VerifyAsync(Files(paths), progress, cancellationToken).ConfigureAwait(false);
        return plan.WhyIncomplete() is { } gaps ? throw gaps : plan.Streams;
    }

    /// <summary>
    /// Fills the empty storage of one node of a new cluster. Call it for each node with the same files, before the node starts a stream.
    /// The streams get a new identity, so they never exchange entries or votes with the cluster that was backed up.
    /// </summary>
    /// <param name="system">An actor system whose configuration names the node's journal and snapshot store.</param>
    /// <param name="paths">
    /// One or more backup files, or a backup folder. They are verified first. If a stream is in several files, its newest copy is used.
    /// </param>
    /// <param name="options">The new cluster; null to take it from the configuration.</param>
    /// <param name="progress">Called after each megabyte or less that is written.</param>
    /// <param name="cancellationToken">Cancels the restore. The streams then refuse to start until the restore is repeated.</param>
    /// <returns>The streams that this node holds.</returns>
    /// <exception cref="RaftConfigurationException">The node id, the members or the purpose are missing or invalid.</exception>
    /// <exception cref="BackupException">A file is damaged, streams are missing, the storage is not empty, or writing failed.</exception>
    public static Task<IReadOnlyList<StreamBackup>> RestoreAsync(
        ActorSystem system,
        IEnumerable<string> paths,
        RestoreOptions? options = null,
        IProgress<BackupProgress>? progress = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(system);
        string[] files = Files(paths);
        options ??= new();
        return RunningRestores.Of(system).RunAsync(async () =>
        {
            if (!FolderRestore.AreFolders(files))
            {
                return options.Until is null
                    ? await RunAsync(() => BackupFile.VerifyAsync(files, null, cancellationToken)).ConfigureAwait(false)
                    : throw new BackupException($"{nameof(options.Until)} needs a backup folder, and {files[0]} is none.");
            }

            RestoreTarget target = new()
            {
                Until = options.Until?.ToUnixTimeMilliseconds(),
                History = options.History,
                IsForSeveralNodes = options.Members.IsDefault ? CountNodes(system) > 1 : options.Members.Length > 1,
            };
            FolderRestore folder =
                await FolderRestore.OpenAsync(files, target, system.Scheduler.Now, null, cancellationToken).ConfigureAwait(false);
            await using (folder.ConfigureAwait(false))
            {
                options = options with { Undone = folder.Undone, Source = folder };
                return folder.WhyGaps is { } gaps && !options.AllowIncomplete
                    ? throw new BackupException($"{gaps} Nothing was restored.") { Missing = folder.Point.Gaps }
                    : await RunAsync(() => Task.FromResult(folder.Plan)).ConfigureAwait(false);
            }
        });

        Task<IReadOnlyList<StreamBackup>> RunAsync(Func<Task<RestorePlan>> verify) =>
            NodeRestore.RunAsync((ExtendedActorSystem)system, verify, options, progress, cancellationToken);
    }

    private static int CountNodes(ActorSystem system)
    {
        SystemDefaults.AddTo((ExtendedActorSystem)system);
        return new RaftSettings(system.Settings.Config).Nodes.Count;
    }

    private static string[] Files(IEnumerable<string> paths)
    {
        ArgumentNullException.ThrowIfNull(paths);
        string[] files = [.. paths];
        ArgumentOutOfRangeException.ThrowIfZero(files.Length, nameof(paths));
        return files;
    }
}
