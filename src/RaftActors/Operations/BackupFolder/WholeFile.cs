using System.Runtime.CompilerServices;
using RaftActors.Internal.Operations.Backup;
using ZstdSharp;

namespace RaftActors.Internal.Operations.BackupFolder;

/// <summary>A whole backup in a backup folder: a <see cref="BackupFormat"/> file of one stream, compressed with Zstandard.</summary>
/// <param name="Path">The file.</param>
/// <param name="Key">Its stream.</param>
/// <param name="Index">Its last entry.</param>
/// <param name="Time">When it was taken. That entry was committed before.</param>
internal sealed record WholeFile(string Path, StreamKey Key, long Index, long Time)
{
    private const int CheckedBytes = 1 << 20;

    /// <summary>Reads the file, and checks the checksum of its frame. It blocks.</summary>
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

    /// <summary>The same in steps, each of which yields how many bytes it has checked. Damage is an exception.</summary>
    public IEnumerable<int> Check()
    {
        using FileStream file = LogFile.Open(Path);
        using DecompressionStream content = file.Length > 0 ? new(file) : throw new EndOfStreamException();
        byte[] buffer = new byte[Math.Min(CheckedBytes, 4 * file.Length)];
        for (int length; (length = content.Read(buffer)) > 0;)
        {
            yield return length;
        }
    }

    /// <summary>Opens the file, and passes a reader that is at its stream record.</summary>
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
            await read(reader.Streams is [var stream] && (stream.Id.Value, stream.LastIndex.Value) == (Key.Id, Index)
                ? reader
                : throw new BackupException($"{Path} holds another backup than its name says.")).ConfigureAwait(false);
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
