using System.Buffers.Binary;
using System.Globalization;

namespace RaftActors.Journal.Wal;

/// <summary>The first block of a segment file. It is durable before the file gets its name, so a segment without one is damaged.</summary>
/// <param name="Number">The segment's position in the log, which also names its file.</param>
/// <param name="FirstLsn">The log sequence number of the segment's first record.</param>
/// <param name="Salt">
/// A random value that is part of each record's checksum, so that records from an earlier use of the file are invalid.
/// </param>
/// <param name="TrimmedTo">
/// The last segment that had been declared dead when this one was created. Recovery accepts that the files up to it are missing.
/// </param>
/// <param name="Capacity">The size of the file in bytes, including this header.</param>
/// <remarks>
/// The fields, little-endian, with their sizes in bytes: <c>RAFTWAL1</c> 8, version 4, reserved 4, number 8, first LSN 8, salt 8, dead
/// segments up to 8, size of the file 8, reserved 4, CRC32C of all that 4. Records begin at offset 4096.
/// </remarks>
internal sealed record SegmentHeader(ulong Number, ulong FirstLsn, ulong Salt, ulong TrimmedTo, long Capacity)
{
    /// <summary>
    /// The bytes of a segment before its first record. The header has a whole block, so that no later write touches its sectors.
    /// </summary>
    public const int Length = 4096;

    /// <summary>The extension of segment files.</summary>
    public const string Extension = ".wal";

    /// <summary>The version of the segment format. A file with any other version is refused.</summary>
    private const uint Version = 1;

    /// <summary>The offset of the header's CRC32C, which covers all bytes before it.</summary>
    private const int ChecksumOffset = 60;

    /// <summary>The first eight bytes of every segment file, which identify the format.</summary>
    private static ReadOnlySpan<byte> Magic => "RAFTWAL1"u8;

    /// <summary>Returns the name of a segment's file: its number as 16 hexadecimal digits, so that names sort in log order.</summary>
    public static string FileName(ulong number) => number.ToString("x16", CultureInfo.InvariantCulture) + Extension;

    /// <summary>Returns the segment number in a file's name; null if the name is not exactly that of a segment.</summary>
    public static ulong? NumberOf(string path)
    {
        if (!path.EndsWith(Extension, StringComparison.Ordinal))
        {
            return null;
        }

        string digits = Path.GetFileNameWithoutExtension(path);
        if (!ulong.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong number))
        {
            return null;
        }

        return string.Equals(Path.GetFileName(path), FileName(number), StringComparison.Ordinal) ? number : null;
    }

    /// <summary>Encodes the header, with its checksum, as the first block of a segment file.</summary>
    public byte[] ToBytes()
    {
        byte[] block = new byte[Length];
        Magic.CopyTo(block);
        BinaryPrimitives.WriteUInt32LittleEndian(block.AsSpan(8), Version);
        BinaryPrimitives.WriteUInt64LittleEndian(block.AsSpan(16), Number);
        BinaryPrimitives.WriteUInt64LittleEndian(block.AsSpan(24), FirstLsn);
        BinaryPrimitives.WriteUInt64LittleEndian(block.AsSpan(32), Salt);
        BinaryPrimitives.WriteUInt64LittleEndian(block.AsSpan(40), TrimmedTo);
        BinaryPrimitives.WriteInt64LittleEndian(block.AsSpan(48), Capacity);
        BinaryPrimitives.WriteUInt32LittleEndian(block.AsSpan(ChecksumOffset), Castagnoli.Compute(block.AsSpan(0, ChecksumOffset)));
        return block;
    }

    /// <summary>Decodes and verifies the first block of a segment file, and checks it against the file's name and length.</summary>
    /// <exception cref="JournalDamagedException">The block is not a header, or not this segment's.</exception>
    public static SegmentHeader Parse(ReadOnlySpan<byte> block, string path, long fileLength)
    {
        if (block.Length < Length || !block[..8].SequenceEqual(Magic)
            || BinaryPrimitives.ReadUInt32LittleEndian(block[ChecksumOffset..]) != Castagnoli.Compute(block[..ChecksumOffset]))
        {
            throw new JournalDamagedException(path, 0, "the segment's header is not intact.");
        }

        uint version = BinaryPrimitives.ReadUInt32LittleEndian(block[8..]);
        if (version != Version)
        {
            throw new JournalException($"{path} has format {version}; this program knows format {Version}. Nothing was changed.");
        }

        SegmentHeader header = new(
            BinaryPrimitives.ReadUInt64LittleEndian(block[16..]),
            BinaryPrimitives.ReadUInt64LittleEndian(block[24..]),
            BinaryPrimitives.ReadUInt64LittleEndian(block[32..]),
            BinaryPrimitives.ReadUInt64LittleEndian(block[40..]),
            BinaryPrimitives.ReadInt64LittleEndian(block[48..]));
        if (header.Number != NumberOf(path))
        {
            throw new JournalDamagedException(path, 16, $"the header belongs to segment {header.Number:x16}.");
        }

        return header.Capacity <= fileLength && header.Capacity is > Length and <= int.MaxValue
            ? header
            : throw new JournalDamagedException(
                path, fileLength, $"the file is shorter than the {header.Capacity} bytes that it was created with.");
    }
}
