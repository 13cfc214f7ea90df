using System.Buffers;
using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using RaftActors.Configuration;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Network.Compression;

namespace RaftActors.Internal.Operations.BackupFolder;

/// <summary>The bytes of a log file in a backup folder, version 1.</summary>
/// <remarks>
/// The magic 8, version 4, length of the <see cref="LogHeader"/> in the file 4, its size before compression 4, and a checksum 4 over
/// these and the header. Then the header, and the runs in the order of its rows. A run is its number of marks; for each mark the increase
/// of its index, the increase of its time, and its slack; and the entry batches, each after its length. Those numbers are varints. The
/// header and each run are a Zstandard frame, or are stored as they are if their length equals their size.
/// </remarks>
internal static class LogFile
{
    /// <summary>The format version that this release writes, and the only one that it reads.</summary>
    private const int Version = 1;

    /// <summary>The bytes before a log file's header: the magic, the version, the header's two lengths, and the checksum.</summary>
    private const int PreambleSize = 24;

    /// <summary>The largest uncompressed header, in bytes. A file that claims more is treated as damaged.</summary>
    private const int MaxHeaderSize = 1 << 30;

    /// <summary>The fastest Zstandard level, because the node's writes compete for the processor.</summary>
    private const int CompressionLevel = 1;

    /// <summary>The JSON options of log file headers and series summaries. They are part of the stored format.</summary>
    public static JsonSerializerOptions Json { get; } = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        TypeInfoResolver = new DefaultJsonTypeInfoResolver(),
    };

    /// <summary>The first bytes of every log file.</summary>
    private static ReadOnlySpan<byte> Magic => "RAFTBLOG"u8;

    /// <summary>Encodes the start of a log file, which its runs of entries follow: the preamble and the compressed header.</summary>
    public static byte[] Encode(LogHeader header)
    {
        byte[] json = JsonSerializer.SerializeToUtf8Bytes(header, Json);
        byte[] bytes = [.. Magic, .. new byte[PreambleSize - Magic.Length], .. Compress(json)];
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(8), Version);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(12), bytes.Length - PreambleSize);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(16), json.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(20), ChecksumOf(bytes, bytes.AsSpan(PreambleSize)));
        return bytes;
    }

    /// <summary>
    /// Encodes and compresses consecutive entries of one stream, with the marks that say when they were committed. The result is a run, the
    /// unit in which a log file of the backup folder stores entries.
    /// </summary>
    /// <returns>The run's description for the header, and its bytes.</returns>
    public static (StreamRow.Run Run, byte[] Bytes) Encode(List<CommitMark> marks, List<EntryBatch> batches)
    {
        int bound = (32 * (marks.Count + 1)) + batches.Sum(static batch => batch.Encoded.Length + 8);
        byte[] buffer = ArrayPool<byte>.Shared.Rent(bound);
        using BinaryWriter to = new(new MemoryStream(buffer));
        CommitMark previous = default;
        to.Write7BitEncodedInt(marks.Count);
        foreach (CommitMark mark in marks)
        {
            to.Write7BitEncodedInt64(mark.Index - previous.Index);
            to.Write7BitEncodedInt64(mark.Time - previous.Time);
            to.Write7BitEncodedInt(mark.Slack);
            previous = mark;
        }

        foreach (EntryBatch batch in batches)
        {
            to.Write7BitEncodedInt(batch.Encoded.Length);
            to.Write(batch.Encoded.Span);
        }

        int size = (int)to.BaseStream.Position;
        byte[] bytes = Compress(buffer.AsSpan(0, size));
        ArrayPool<byte>.Shared.Return(buffer);
        StreamRow.Run run = new(
            After: batches[0].FirstIndex.Previous.Value,
            Last: previous.Index,
            FirstTime: marks[0].Time,
            LastTime: previous.Time,
            Slack: marks.Max(static mark => mark.Slack),
            Size: size,
            Length: bytes.Length,
            Checksum: Crc32C.Compute(bytes));
        return (run, bytes);
    }

    /// <summary>Reads and verifies the header of the log file with this number in a series' folder. It blocks.</summary>
    /// <returns>Null if there is no such file.</returns>
    /// <exception cref="BackupException">It names the file, which is damaged.</exception>
    public static StoredHeader? ReadHeader(string series, int number)
    {
        string path = Path.Combine(series, FolderLayout.LogFile(number));
        try
        {
            using FileStream file = Open(path);
            Span<byte> preamble = stackalloc byte[PreambleSize];
            file.ReadExactly(preamble);
            int version = BinaryPrimitives.ReadInt32LittleEndian(preamble[8..]);
            int length = BinaryPrimitives.ReadInt32LittleEndian(preamble[12..]);
            int size = BinaryPrimitives.ReadInt32LittleEndian(preamble[16..]);
            Require(preamble.StartsWith(Magic) && length > 0 && length <= size && size <= MaxHeaderSize, "it is no log file");
            Require(version == Version, $"it has format version {version}, and this release reads version {Version}");
            byte[] packed = length <= file.Length - PreambleSize ? new byte[length] : throw new EndOfStreamException();
            file.ReadExactly(packed);
            Require(ChecksumOf(preamble, packed) == BinaryPrimitives.ReadUInt32LittleEndian(preamble[20..]), "it has a wrong checksum");
            LogHeader? header = JsonSerializer.Deserialize<LogHeader>(Decompress(packed, size), Json);
            Require(header?.Number == number, "it has been renamed");
            return new(header, PreambleSize + length, file.Length);
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
        catch (Exception e) when (e is InvalidDataException or EndOfStreamException or JsonException)
        {
            throw Unusable(path, e);
        }
    }

    /// <summary>Reads the header of a log file like <see cref="ReadHeader"/>, but returns null also if the file is damaged.</summary>
    public static StoredHeader? TryReadHeader(string series, int number)
    {
        try
        {
            return ReadHeader(series, number);
        }
        catch (BackupException)
        {
            return null;
        }
    }

    /// <summary>
    /// Verifies the checksums of a log file's runs (its compressed blocks of entries) one by one, and yields the bytes of each, so that the
    /// caller sets the pace. It blocks.
    /// </summary>
    /// <exception cref="InvalidDataException">One has a wrong checksum.</exception>
    public static IEnumerable<int> CheckRuns(string path, StoredHeader stored)
    {
        using FileStream file = Open(path);
        foreach ((_, StreamRow.Run run, long offset) in stored.Runs())
        {
            byte[] packed = new byte[run.Length];
            file.Position = offset;
            file.ReadExactly(packed);
            RequireChecksum(packed, run, offset);
            yield return run.Length;
        }
    }

    /// <summary>
    /// Reads, verifies and decodes one run, the compressed block of entries at an offset of a log file. It returns the entries, and the
    /// marks that say when they were committed.
    /// </summary>
    /// <exception cref="BackupException">It names the file if that is missing or damaged.</exception>
    public static async Task<(List<CommitMark> Marks, List<EntryBatch> Batches)> ReadRunAsync(
        string path, long offset, StreamRow.Run run, CancellationToken cancellation)
    {
        try
        {
            byte[] packed = new byte[run.Length];
            FileStream file = Open(path);
            await using (file.ConfigureAwait(false))
            {
                file.Position = offset;
                await file.ReadExactlyAsync(packed, cancellation).ConfigureAwait(false);
            }

            RequireChecksum(packed, run, offset);
            return Decode(Decompress(packed, run.Size));
        }
        catch (Exception e) when (e is InvalidDataException or IOException)
        {
            throw Unusable(path, e);
        }
        catch (UnauthorizedAccessException e)
        {
            throw Denied(e);
        }
    }

    /// <summary>Opens a file of a backup folder for reading, in a way that lets the retention delete it meanwhile.</summary>
    public static FileStream Open(string path) => new(path, new FileStreamOptions { Share = FileShare.Read | FileShare.Delete });

    /// <summary>
    /// Turns an error in reading a file into an exception that names the file as missing, truncated, unreadable or damaged. By its
    /// <see cref="BackupException.File"/>, a restore can leave that file out and plan again.
    /// </summary>
    public static BackupException Unusable(string path, Exception cause) => new(
        cause switch
        {
            BackupException => cause.Message,
            FileNotFoundException or DirectoryNotFoundException => $"{path} is missing.",
            EndOfStreamException => $"{path} is truncated.",
            IOException => $"{path} cannot be read: {cause.Message}",
            _ => $"{path} is damaged: {cause.Message.TrimEnd('.')}.",
        },
        cause)
    {
        File = path,
    };

    /// <summary>Turns a denied access into an exception that tells the operator which user can read the backups.</summary>
    public static BackupException Denied(UnauthorizedAccessException cause) =>
        new($"{cause.Message} Only the user that runs the nodes can read their backups.", cause);

    /// <summary>Decodes the decompressed bytes of a run into its commit marks and entry batches.</summary>
    private static (List<CommitMark>, List<EntryBatch>) Decode(byte[] bytes)
    {
        using MemoryStream content = new(bytes);
        using BinaryReader from = new(content);
        List<CommitMark> marks = [];
        List<EntryBatch> batches = [];
        CommitMark mark = default;
        for (int left = from.Read7BitEncodedInt(); left > 0; left--)
        {
            mark = new(mark.Index + from.Read7BitEncodedInt64(), mark.Time + from.Read7BitEncodedInt64(), from.Read7BitEncodedInt());
            marks.Add(mark);
        }

        while (content.Position < bytes.Length)
        {
            int length = from.Read7BitEncodedInt();
            if (!EntryBatch.TryDecode(bytes.AsMemory((int)content.Position, length), out EntryBatch? batch, out string? error))
            {
                throw new InvalidDataException(error);
            }

            batches.Add(batch);
            content.Position += length;
        }

        return (marks, batches);
    }

    /// <summary>Compresses data with Zstandard, or copies it unchanged if that would not make it shorter.</summary>
    private static byte[] Compress(ReadOnlySpan<byte> data)
    {
        byte[] buffer = ArrayPool<byte>.Shared.Rent(data.Length);
        int length = Compressor.Compress(CompressionAlgorithm.Zstd, CompressionLevel, data, buffer.AsSpan(0, data.Length - 1));
        byte[] bytes = length == 0 ? data.ToArray() : buffer[..length];
        ArrayPool<byte>.Shared.Return(buffer);
        return bytes;
    }

    /// <summary>Reverses <see cref="Compress"/>. Bytes that already have the original size were stored uncompressed.</summary>
    private static byte[] Decompress(byte[] packed, int size)
    {
        if (packed.Length == size)
        {
            return packed;
        }

        byte[] bytes = new byte[size];
        Require(Compressor.TryDecompress(CompressionAlgorithm.Zstd, packed, bytes), "it cannot be decompressed");
        return bytes;
    }

    /// <summary>The checksum of a log file's start: over the preamble without its checksum field, and the header as it is stored.</summary>
    private static uint ChecksumOf(ReadOnlySpan<byte> preamble, ReadOnlySpan<byte> header) =>
        Crc32C.Compute(header, Crc32C.Compute(preamble[..(PreambleSize - sizeof(uint))]));

    /// <summary>Throws an <see cref="InvalidDataException"/> if a run's stored bytes do not match the checksum in the header.</summary>
    private static void RequireChecksum(byte[] packed, StreamRow.Run run, long offset) =>
        Require(Crc32C.Compute(packed) == run.Checksum, $"the entries at byte {offset} have a wrong checksum");

    /// <summary>Throws an <see cref="InvalidDataException"/> with this description of the damage unless a condition holds.</summary>
    private static void Require([DoesNotReturnIf(false)] bool holds, string problem)
    {
        if (!holds)
        {
            throw new InvalidDataException(problem);
        }
    }
}
