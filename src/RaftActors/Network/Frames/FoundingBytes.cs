using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;

namespace RaftActors.Internal.Network.Frames;

/// <summary>
/// A founding record, little-endian: node 4, flags 1 (1 exact, 2 joins), length of the membership 4, membership. It is a trailing field of
/// I1, S1 and introductions.
/// </summary>
internal static class FoundingBytes
{
    private const int Head = 5;
    private const byte FlagExact = 1;
    private const byte FlagJoins = 2;

    /// <summary>No bytes for no record.</summary>
    public static byte[] Encode(Founding? founding)
    {
        if (founding is null)
        {
            return [];
        }

        byte[] bytes = WithLength(founding.Membership, Head);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes, founding.Node.Value);
        bytes[4] = (byte)((founding.IsExact ? FlagExact : 0) | (founding.Joins ? FlagJoins : 0));
        return bytes;
    }

    /// <summary>False when the bytes are invalid; true with no record when there are none.</summary>
    public static bool TryRead(ReadOnlySpan<byte> bytes, out Founding? founding)
    {
        founding = null;
        if (bytes.Length < Head)
        {
            return bytes.IsEmpty;
        }

        ReadOnlySpan<byte> rest = bytes[Head..];
        NodeId node = new(BinaryPrimitives.ReadUInt32LittleEndian(bytes));
        if (node.IsNone || !TryReadMembership(ref rest, out StreamMembership? membership))
        {
            return false;
        }

        founding = new Founding(node, membership, (bytes[4] & FlagExact) != 0, (bytes[4] & FlagJoins) != 0);
        return true;
    }

    /// <summary>A membership with its length, after <paramref name="head"/> bytes that the caller fills in.</summary>
    public static byte[] WithLength(StreamMembership membership, int head)
    {
        byte[] encoded = MembershipCodec.Encode(membership);
        byte[] bytes = new byte[head + sizeof(int) + encoded.Length];
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(head), encoded.Length);
        encoded.CopyTo(bytes, head + sizeof(int));
        return bytes;
    }

    /// <summary>Reads a membership with its length and advances past it.</summary>
    public static bool TryReadMembership(ref ReadOnlySpan<byte> bytes, [NotNullWhen(true)] out StreamMembership? membership)
    {
        membership = null;
        int length = bytes.Length < sizeof(int) ? -1 : BinaryPrimitives.ReadInt32LittleEndian(bytes);
        if (length < 0 || length > bytes.Length - sizeof(int)
            || !MembershipCodec.TryDecode(bytes.Slice(sizeof(int), length), out membership))
        {
            return false;
        }

        bytes = bytes[(sizeof(int) + length)..];
        return true;
    }
}
