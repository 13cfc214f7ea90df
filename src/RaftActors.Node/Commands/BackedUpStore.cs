using System.IO.Pipelines;
using RaftActors.Internal.Members.Snapshots;
using RaftActors.Internal.Operations.Backup;
using RaftActors.Sqlite.Plain;

namespace RaftActors.Node.Commands;

/// <summary>Finds a stream's state in a backup by its name or id, and passes it to an export.</summary>
internal sealed class BackedUpStore(string name, PlainExport export, IProgress<BackupProgress> progress)
{
    public async Task<StreamBackup> DownloadAsync(Func<PipeWriter, CancellationToken, Task> produce, CancellationToken cancellation)
    {
        // Through a file, because the node may take back what it has sent, and turn to another member.
        string backup = Path.Combine(export.Folder, "backup");
        StreamBackup found = (await BackupFile.SaveAsync(backup, produce, progress, cancellation).ConfigureAwait(false)).Any(IsWanted)
            ? await ReadAsync(backup, cancellation).ConfigureAwait(false)
            : throw new BackupException($"The cluster has no stream '{name}'.");
        export.Delete(Path.GetFileName(backup));
        return found;
    }

    /// <exception cref="BackupException">The backup is damaged, or holds no such state.</exception>
    public Task<StreamBackup> ReadAsync(string backup, CancellationToken cancellation) =>
        BackupFile.ReadAsync(backup, progress, reader => FindAsync(reader, backup, isCurrent: false, cancellation));

    /// <summary>The same for a backup of which the caller knows that no command follows its snapshot.</summary>
    public Task<StreamBackup> ReadAsync(Func<PipeWriter, CancellationToken, Task> produce, CancellationToken cancellation) =>
        BackupPipe.ReadAsync(
            produce, bytes => FindAsync(new(bytes, "The backup", progress), "The backup", isCurrent: true, cancellation), cancellation);

    private async Task<StreamBackup> FindAsync(BackupReader reader, string backup, bool isCurrent, CancellationToken cancellation)
    {
        while (await reader.ReadAsync(cancellation).ConfigureAwait(false))
        {
            if (reader.Streams[^1] is var stream && IsWanted(stream))
            {
                // A state on disk is always backed up as a copy that covers every acknowledged write.
                if (stream.LastIndex > stream.SnapshotIndex && !isCurrent)
                {
                    throw new BackupException($"Stream {stream.Label} cannot be exported: it is not a copy of a state in SQLite.");
                }

                return await BackupPipe
                    .ReadAsync((to, token) => PassAsync(reader, to, token), bytes => UnpackAsync(stream, bytes, cancellation), cancellation)
                    .ConfigureAwait(false);
            }
        }

        _ = StreamOption.Find(name, [.. reader.Streams.Select(s => (s.Id, s.Name))], out string problem);
        throw new BackupException(reader.Gaps.Missing.FirstOrDefault(m => m.Name == name) is { } missing
            ? $"{backup} lacks stream {name}: {missing.Reason}"
            : $"{backup} {problem}.");
    }

    private static async Task PassAsync(BackupReader reader, PipeWriter to, CancellationToken cancellation)
    {
        while (!reader.IsStreamComplete && await reader.ReadAsync(cancellation).ConfigureAwait(false))
        {
            await to.WriteAsync(reader.SnapshotData, cancellation).ConfigureAwait(false);
        }
    }

    private bool IsWanted(StreamBackup stream) => stream.Name == name || stream.Id == StreamOption.IdIn(name);

    private async Task<StreamBackup> UnpackAsync(StreamBackup stream, Stream snapshot, CancellationToken cancellation)
    {
        try
        {
            await SnapshotContent.ReadPrefixAsync(snapshot).ConfigureAwait(false);
            await export.UnpackAsync(snapshot, cancellation).ConfigureAwait(false);
            return stream;
        }
        catch (Exception e) when (e is SnapshotUnusableException or InvalidDataException or NotSupportedException or IOException)
        {
            throw new BackupException($"Stream {stream.Label} cannot be exported: {e.Message.TrimEnd('.')}.", e);
        }
    }
}
