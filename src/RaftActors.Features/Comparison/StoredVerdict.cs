using System.Buffers.Binary;
using System.Text;

namespace RaftActors.Features.Comparison;

/// <summary>The record that a member's state was found to differ from the majority's.</summary>
/// <remarks>
/// Little-endian, extend-only: version 1, reserved 3, incarnation 8, index 8, length of the text 4, text in UTF-8. It is stored as a
/// snapshot block under a persistence id of its own, which earlier releases never ask for.
/// </remarks>
/// <param name="Incarnation">The member's. A verdict that was left behind says nothing about a later member with the same id.</param>
/// <param name="Index">Where the states were compared.</param>
/// <param name="Hashes">What each member reported, for people.</param>
internal sealed record StoredVerdict(ulong Incarnation, LogIndex Index, string Hashes)
{
    private const byte Version = 1;
    private const int HeadSize = 24;

    /// <summary>Null if the bytes are damaged, or of another version.</summary>
    public static StoredVerdict? Decode(ReadOnlySpan<byte> bytes)
    {
        int length = bytes.Length < HeadSize || bytes[0] != Version ? -1 : BinaryPrimitives.ReadInt32LittleEndian(bytes[20..]);
        return length < 0 || length > bytes.Length - HeadSize
            ? null
            : new StoredVerdict(
                BinaryPrimitives.ReadUInt64LittleEndian(bytes[4..]),
                new LogIndex(BinaryPrimitives.ReadInt64LittleEndian(bytes[12..])),
                Encoding.UTF8.GetString(bytes.Slice(HeadSize, length)));
    }

    public byte[] Encode()
    {
        byte[] bytes = [Version, .. new byte[HeadSize - 1], .. Encoding.UTF8.GetBytes(Hashes)];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(4), Incarnation);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(12), Index.Value);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(20), bytes.Length - HeadSize);
        return bytes;
    }
}
