using System.Buffers.Binary;

namespace RaftActors.Internal.Network.Frames;

/// <summary>Encodes the id of a log entry in records and frames: 8 bytes for its term, then 8 for its index, little-endian.</summary>
internal static class EntryIdBytes
{
    public static void Write(Span<byte> to, EntryId id)
    {
        BinaryPrimitives.WriteInt64LittleEndian(to, id.Term.Value);
        BinaryPrimitives.WriteInt64LittleEndian(to[8..], id.Index.Value);
    }

    public static EntryId Read(ReadOnlySpan<byte> from) =>
        new(new Term(BinaryPrimitives.ReadInt64LittleEndian(from)), new LogIndex(BinaryPrimitives.ReadInt64LittleEndian(from[8..])));
}
