using System.Runtime.CompilerServices;
using RaftActors.Internal.Operations.Backup;
using ZstdSharp;

namespace RaftActors.Internal.Operations.BackupFolder;

/// <summary>A whole backup in a backup folder: a <see cref="BackupFormat"/> file of one stream, compressed with Zstandard.</summary>
/// <param name="Path">The file.</param>
/// <param name="Key">Its stream.</param>
/// <param name="Index">Its last entry.</param>
/// <param name="Time">When it was taken, in Unix milliseconds. Its last entry was committed before.</param>
internal sealed record WholeFile(string Path, StreamKey Key, long Index, long Time)
{
    /// <summary>The most decompressed bytes that one step of <see cref="Check"/> reads.</summary>
    private const int CheckedBytes = 1 << 20;

    /// <summary>True if the whole file can be read and decompressed, and its checksum is right. It blocks.</summary>
    public bool IsIntact()
    {
        try
        {
            return Check().Sum(static length => (long)length) > 0;
        }
        catch (Exception e) when (e is ZstdException or IOException)
        {
            return false;
        }
    }

    /// <summary>
    /// Decompresses the file in steps to verify its checksum, and yields the bytes of each step. Damage throws an exception.
    /// </summary>
    public IEnumerable<int> Check()
    {
        using FileStream file = LogFile.Open(Path);
        using DecompressionStream content = file.Length > 0 ? new(file) : throw new EndOfStreamException();
        byte[] buffer = new byte[Math.Min(CheckedBytes, 4 * file.Length)];
        for (int length = content.Read(buffer); length > 0; length = content.Read(buffer))
        {
            yield return length;
        }
    }

    /// <summary>
    /// Opens the backup, checks that it holds the stream and index in its name, and calls <paramref name="read"/> with a reader that has
    /// just read the stream record.
    /// </summary>
    /// <exception cref="BackupException">It names the file if that is missing or damaged.</exception>
    public async Task ReadAsync(Func<BackupReader, Task> read, CancellationToken cancellation)
    {
        try
        {
            FileStream file = LogFile.Open(Path);
            await using ConfiguredAsyncDisposable closing = file.ConfigureAwait(false);
            using DecompressionStream content = new(file);
            BackupReader reader = new(content, Path, null);
            await reader.ReadAsync(cancellation).ConfigureAwait(false);
            if (reader.Streams is not [var stream] || stream.Id.Value != Key.Id || stream.LastIndex.Value != Index)
            {
                throw new BackupException($"{Path} holds another backup than its name says.");
            }

            await read(reader).ConfigureAwait(false);
        }
        catch (Exception e) when (e is BackupException { File: null } or ZstdException or IOException)
        {
            throw LogFile.Unusable(Path, e);
        }
        catch (UnauthorizedAccessException e)
        {
            throw LogFile.Denied(e);
        }
    }
}
