using System.IO.Pipelines;
using Akka.Actor;
using RaftActors.Administration;
using RaftActors.Internal.Backup;

namespace RaftActors;

public sealed partial class RaftAdmin
{
    private static readonly TimeSpan BackupTimeout = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Backs up a running cluster through any of its nodes, to a file on this host. The file holds every write that was acknowledged
    /// before the call. <see cref="RaftBackup"/> verifies and restores it.
    /// </summary>
    /// <param name="nodeAddress">Where the node listens: <c>host:port</c>, or a full address with protocol and system name.</param>
    /// <param name="systemName">The name of the node's ActorSystem, when the address does not say.</param>
    /// <param name="path">The file, as for <see cref="RaftBackup.WriteAsync"/>.</param>
    /// <param name="streams">Streams that the node runs; null for all streams of the cluster, wherever they run.</param>
    /// <param name="timeout">How long the node may be silent; null for 30 seconds. The backup as a whole may take any time.</param>
    /// <param name="progress">Called after each megabyte or less.</param>
    /// <param name="cancellationToken">Cancels the backup and deletes what was written.</param>
    /// <exception cref="NodeUnreachableException">The node did not answer, or does not allow backups.</exception>
    /// <exception cref="BackupException">As for <see cref="RaftBackup.WriteAsync"/>.</exception>
    public Task<IReadOnlyList<StreamBackup>> BackupAsync(
        string nodeAddress,
        string systemName,
        string path,
        IEnumerable<StreamId>? streams = null,
        TimeSpan? timeout = null,
        IProgress<BackupProgress>? progress = null,
        CancellationToken cancellationToken = default) =>
        DownloadBackupAsync(nodeAddress, systemName, path, streams, timeout, progress, null, cancellationToken);

    /// <summary><see cref="BackupAsync"/> with a listener for <see cref="BackupSource.OnCopying"/>.</summary>
    internal Task<IReadOnlyList<StreamBackup>> DownloadBackupAsync(
        string nodeAddress,
        string systemName,
        string path,
        IEnumerable<StreamId>? streams,
        TimeSpan? timeout,
        IProgress<BackupProgress>? progress,
        Action<string?>? onCopying,
        CancellationToken cancellationToken)
    {
        ArgumentException.ThrowIfNullOrEmpty(nodeAddress);
        ArgumentException.ThrowIfNullOrEmpty(path);
        StreamId[]? chosen = streams?.ToArray();
        TimeSpan wait = timeout ?? BackupTimeout;
        return BackupFile.SaveAsync(path, DownloadAsync, progress, cancellationToken);

        async Task DownloadAsync(PipeWriter to, CancellationToken token)
        {
            Address node = await ReachAsync(nodeAddress, systemName, wait, "", token).ConfigureAwait(false);
            await new BackupDownload(_system, node, wait, onCopying).RunAsync(chosen, to, token).ConfigureAwait(false);
        }
    }
}
