using System.Buffers.Binary;
using System.Text;
using RaftActors.Features.Commands;

namespace RaftActors.Features.Tables;

/// <summary>
/// What the stored tables share. Numbers are little-endian. Keys (UTF-8) and blocks follow their length, which is a varint: seven bits
/// in each byte, lowest first.
/// </summary>
internal static class TableFormat
{
    public static void WriteBlock(this BinaryWriter to, byte[] block)
    {
        to.Write7BitEncodedInt(block.Length);
        to.Write(block);
    }

    public static byte[] ReadBlock(this BinaryReader from)
    {
        int length = from.Read7BitEncodedInt();
        return length >= 0 && length <= from.BaseStream.Length - from.BaseStream.Position
            ? from.ReadBytes(length)
            : throw new EndOfStreamException();
    }

    /// <summary>A table's digest is the sum of these, so it costs nothing to read.</summary>
    public static ulong DigestOf(string key, long first, long second)
    {
        // A key that was not valid UTF-8 in the log grows by its replacement characters.
        Span<byte> bytes = stackalloc byte[16 + (3 * CommandEnvelope.MaxKeyBytes)];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, first);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[8..], second);
        ulong hash = Fnv.Hash(bytes[..(16 + Encoding.UTF8.GetBytes(key, bytes[16..]))]);

        // SplitMix64's step, so that sums of digests do not cancel out.
        hash += 0x9E3779B97F4A7C15;
        hash = (hash ^ (hash >> 30)) * 0xBF58476D1CE4E5B9;
        hash = (hash ^ (hash >> 27)) * 0x94D049BB133111EB;
        return hash ^ (hash >> 31);
    }
}
