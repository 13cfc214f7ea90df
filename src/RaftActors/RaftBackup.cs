using Akka.Actor;
using RaftActors.Internal.Backup;

namespace RaftActors;

/// <summary>
/// Backs up running streams to a file, and founds a new cluster from such files. <see cref="RaftAdmin.BackupAsync"/> backs up a node in
/// another process. Data is streamed, so memory use does not depend on its size. See docs/BACKUP.md.
/// </summary>
public static class RaftBackup
{
    /// <summary>Backs up streams of this node, leader or not. The file holds every write that was acknowledged before the call.</summary>
    /// <param name="system">The actor system in which the streams run.</param>
    /// <param name="path">The file. It appears, or replaces an existing one, only when it is complete and on disk.</param>
    /// <param name="streams">The streams; null for all that run here.</param>
    /// <param name="progress">Called after each megabyte or less.</param>
    /// <param name="cancellationToken">Gives up and removes what was written.</param>
    /// <exception cref="BackupException">A stream does not run here or has no quorum, or reading or writing failed.</exception>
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
        return BackupFile.SaveAsync(path, (to, token) => node.Backups.Source(chosen).WriteAsync(to, token), progress, cancellationToken);
    }

    /// <summary>Reads a whole backup and checks its checksums and structure. Needs neither a cluster nor the application's types.</summary>
    /// <param name="path">The file.</param>
    /// <param name="progress">Called after each megabyte or less.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <exception cref="BackupException">The file cannot be read, is no backup, or is truncated or damaged.</exception>
    public static Task<IReadOnlyList<StreamBackup>> VerifyAsync(
        string path, IProgress<BackupProgress>? progress = null, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        return BackupFile.VerifyAsync(path, progress, cancellationToken);
    }

    /// <summary>
    /// Fills the empty storage of one node of a new cluster. Call it for each node with the same files, before the node starts a stream.
    /// The streams get a new identity, so they never exchange entries or votes with the cluster that was backed up.
    /// </summary>
    /// <param name="system">An actor system whose configuration names the node's journal and snapshot store.</param>
    /// <param name="paths">One or more backups, of different streams. They are verified before anything is written.</param>
    /// <param name="options">The new cluster; null to take it from the configuration.</param>
    /// <param name="progress">Called after each megabyte or less that is written.</param>
    /// <param name="cancellationToken">Gives up. The streams then refuse to start until the restore is repeated.</param>
    /// <exception cref="RaftConfigurationException">The node id or the members are missing or impossible.</exception>
    /// <exception cref="BackupException">A file is truncated or damaged, the storage is not empty, or writing failed.</exception>
    public static Task<IReadOnlyList<StreamBackup>> RestoreAsync(
        ActorSystem system,
        IEnumerable<string> paths,
        RestoreOptions? options = null,
        IProgress<BackupProgress>? progress = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(system);
        ArgumentNullException.ThrowIfNull(paths);
        string[] files = [.. paths];
        ArgumentOutOfRangeException.ThrowIfZero(files.Length, nameof(paths));
        return NodeRestore.RunAsync((ExtendedActorSystem)system, files, options ?? new RestoreOptions(), progress, cancellationToken);
    }
}
