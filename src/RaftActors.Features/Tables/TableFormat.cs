using System.Buffers.Binary;
using System.Text;
using RaftActors.Features.Commands;
using RaftActors.Hashing;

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
        return SplitMix64.Mix(Fnv.Hash(bytes[..(16 + Encoding.UTF8.GetBytes(key, bytes[16..]))]));
    }
}
