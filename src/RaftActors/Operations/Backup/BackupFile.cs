using System.IO.Pipelines;
using RaftActors.Disk;
using RaftActors.Internal.Diagnostics.Resources;
using RaftActors.Storage;
using RaftActors.Threads;

namespace RaftActors.Internal.Operations.Backup;

/// <summary>Saves backups to files, and reads and verifies such files.</summary>
internal static class BackupFile
{
    /// <summary>The buffer size for reading and writing backup files.</summary>
    private const int BufferBytes = 64 * 1024;

    /// <summary>
    /// Saves the backup that a producer writes: verifies it on its way to a temporary file, and renames that once it is durable. A backup
    /// that lacks streams never replaces an existing file, but gets the suffix <c>.incomplete</c>.
    /// </summary>
    /// <exception cref="BackupException">Also when the file was written, but lacks streams.</exception>
    public static async Task<IReadOnlyList<StreamBackup>> SaveAsync(
        string path, Func<PipeWriter, CancellationToken, Task> produce, IProgress<BackupProgress>? progress, CancellationToken cancellation)
    {
        path = Path.GetFullPath(path);
        string folder = Path.GetDirectoryName(path) ?? path;
        if (Directory.Exists(path) || !Directory.Exists(folder) || folder is "/dev")
        {
            throw new BackupException($"{path} cannot be written: it must name a regular file in a folder that exists.");
        }

        string temporary = $"{path}.{Guid.NewGuid().ToString("N")[..8]}.partial";
        try
        {
            BackupReader saved;
            FileStream file = Create(temporary);
            await using (file.ConfigureAwait(false))
            {
                saved = await CopyAsync(produce, file, progress, cancellation).ConfigureAwait(false);
                await file.FlushAsync(cancellation).ConfigureAwait(false);
                await Task.Run(() => DiskSync.Sync(file), cancellation).ConfigureAwait(false);
            }

            // The previous backup may hold the only copy of what this one lacks.
            IReadOnlyList<MissingStream> missing = saved.Gaps.Missing;
            string target = missing.Count > 0 && File.Exists(path) ? $"{path}.incomplete" : path;
            await OwnThread.Run(() => HeldFiles.Retry(target, () => File.Move(temporary, target, overwrite: true), HeldFiles.AfterLongWork))
                .ConfigureAwait(false);
            await Task.Run(() => DiskSync.SyncFolder(folder), CancellationToken.None).ConfigureAwait(false);
            string kept = target == path ? "" : $", and {path} is unchanged";
            return missing.Count == 0
                ? saved.Streams
                : throw BackupException.Incomplete(missing, saved.Streams, $"The other streams are in {target}{kept}.");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new BackupException($"{path} cannot be written: {e.Message}", e);
        }
        finally
        {
            if (File.Exists(temporary))
            {
                await OwnThread.Run(() => HeldFiles.Delete(temporary)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    /// <summary>Reads backup files to their ends, verifies them, and returns what a restore from them would contain.</summary>
    /// <exception cref="BackupException">A file cannot be read, is no backup, or is truncated or damaged.</exception>
    public static Task<RestorePlan> VerifyAsync(string[] paths, IProgress<BackupProgress>? progress, CancellationToken cancellation) =>
        RestorePlan.VerifyAsync(
            [.. paths.Select<string, BackupInput>(path => (to, read) => ReadAsync(path, to, read))], progress, cancellation);

    /// <summary>Opens a backup file, calls <paramref name="read"/> with a reader at its start, and closes the file afterwards.</summary>
    /// <exception cref="BackupException">The file cannot be read.</exception>
    public static async Task<T> ReadAsync<T>(string path, IProgress<BackupProgress>? progress, Func<BackupReader, Task<T>> read)
    {
        path = Path.GetFullPath(path);
        try
        {
            FileStreamOptions options = new() { BufferSize = BufferBytes, Options = FileOptions.SequentialScan };
            FileStream file = await OwnThread.Run(() => HeldFiles.Retry(path, () => new FileStream(path, options))).ConfigureAwait(false);
            await using (file.ConfigureAwait(false))
            {
                return await read(new BackupReader(file, path, progress)).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new BackupException($"{path} cannot be read: {(Directory.Exists(path) ? "it is a folder." : e.Message)}", e);
        }
    }

    /// <summary>
    /// Runs a producer, and copies its backup into a file while verifying every record. Before each stream, it checks that the disk has
    /// enough space. Returns the reader, which then knows the backup's streams and gaps.
    /// </summary>
    private static Task<BackupReader> CopyAsync(
        Func<PipeWriter, CancellationToken, Task> produce, FileStream to, IProgress<BackupProgress>? progress, CancellationToken token) =>
        BackupPipe.ReadAsync(
            produce,
            async bytes =>
            {
                // The file may share its disk with a node's data.
                Volume disk = new("backup", Path.GetDirectoryName(to.Name)!, null, DiskUsage.Of);
                long? keepFree = null;
                BackupReader reader = new(bytes, "The backup that arrived", progress, to)
                {
                    OnStream = stream => keepFree = disk.Require(stream.Bytes, keepFree),
                };
                await reader.ReadToEndAsync(token).ConfigureAwait(false);
                return reader;
            },
            token);

    /// <summary>Creates a new file that only its owner can read, because a backup holds all data of its streams.</summary>
    private static FileStream Create(string path) =>
        OwnerOnly.Open(path, FileMode.CreateNew, FileAccess.Write, FileShare.Read, BufferBytes);
}
