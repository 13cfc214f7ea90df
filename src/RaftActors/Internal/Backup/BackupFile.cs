using System.IO.Pipelines;
using RaftActors.Disk;

namespace RaftActors.Internal.Backup;

/// <summary>Backups on disk.</summary>
internal static class BackupFile
{
    private const int BufferBytes = 64 * 1024;

    /// <summary>Verifies what a producer writes on its way to a temporary file, and renames that file once it is durable.</summary>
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
            IReadOnlyList<StreamBackup> streams;
            FileStream file = Create(temporary);
            await using (file.ConfigureAwait(false))
            {
                streams = await CopyAsync(produce, file, progress, cancellation).ConfigureAwait(false);
                await file.FlushAsync(cancellation).ConfigureAwait(false);
                await Task.Run(() => Sync(file), cancellation).ConfigureAwait(false);
            }

            File.Move(temporary, path, overwrite: true);
            await Task.Run(() => DiskSync.SyncFolder(folder), CancellationToken.None).ConfigureAwait(false);
            return streams;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new BackupException($"{path} cannot be written: {e.Message}", e);
        }
        finally
        {
            if (File.Exists(temporary))
            {
                File.Delete(temporary);
            }
        }
    }

    public static Task<IReadOnlyList<StreamBackup>> VerifyAsync(
        string path, IProgress<BackupProgress>? progress, CancellationToken cancellation) =>
        ReadAsync(path, progress, reader => reader.ReadToEndAsync(cancellation));

    /// <exception cref="BackupException">The file cannot be read.</exception>
    public static async Task<T> ReadAsync<T>(string path, IProgress<BackupProgress>? progress, Func<BackupReader, Task<T>> read)
    {
        path = Path.GetFullPath(path);
        try
        {
            FileStream file = new(path, new FileStreamOptions { BufferSize = BufferBytes, Options = FileOptions.SequentialScan });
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

    private static async Task<IReadOnlyList<StreamBackup>> CopyAsync(
        Func<PipeWriter, CancellationToken, Task> produce, Stream to, IProgress<BackupProgress>? progress, CancellationToken cancellation)
    {
        using CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        (PipeReader bytes, Task ended) = BackupPipe.Start(produce, stop.Token);
        try
        {
            BackupReader reader = new(bytes.AsStream(), "The backup that arrived", progress, to);
            return await reader.ReadToEndAsync(cancellation).ConfigureAwait(false);
        }
        finally
        {
            await stop.CancelAsync().ConfigureAwait(false);
            await ended.ConfigureAwait(false);
            await bytes.CompleteAsync().ConfigureAwait(false);
        }
    }

    private static FileStream Create(string path)
    {
        FileStreamOptions options = new() { Mode = FileMode.CreateNew, Access = FileAccess.Write, BufferSize = BufferBytes };
        if (!OperatingSystem.IsWindows())
        {
            // It holds all of the application's data.
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        return new FileStream(path, options);
    }

    // FileStream.Flush(true) hides a failed fsync on Unix.
    private static void Sync(FileStream file)
    {
        if (OperatingSystem.IsWindows())
        {
            file.Flush(flushToDisk: true);
        }
        else
        {
            DiskSync.Check(DiskSync.Sync((int)file.SafeFileHandle.DangerousGetHandle()), file.Name);
        }
    }
}
