using RaftActors.Hashing;
using RaftActors.Internal.Values;
using RaftActors.Remoting;

namespace RaftActors.Internal.Network.Frames;

/// <summary>The query that keeps a member from applying entries, as that member tells its peers.</summary>
/// <remarks>
/// It travels in a <see cref="PeerFrameType.ForwardReply"/> with neither answers nor an inquiry. From
/// the lowest bit of the header's index: blocked 1, abandoned 1, reserved 6, type 16, content 32. Index 0 ends it.
/// </remarks>
/// <param name="Type">The lowest bits of the FNV-1a hash of a typed query up to the end of its type's name; 0 for none.</param>
/// <param name="Content">The same for all its bytes.</param>
/// <param name="IsAbandoned">It has outlasted its caller.</param>
internal readonly record struct BlockingQuery(ushort Type, uint Content, bool IsAbandoned = false)
{
    public static BlockingQuery Of(ReadOnlySpan<byte> query)
    {
        int name = query is [ValueFormat.Kind, ..] ? query.IndexOf(ValueFormat.Separator) : -1;
        return new((ushort)Fnv.Hash(name < 0 ? query : query[..name]), (uint)Fnv.Hash(query));
    }

    public static BlockingQuery? Decode(long index) =>
        (index & 1) == 0 ? null : new((ushort)(index >> 8), (uint)(index >> 24), (index & 2) != 0);

    public static PeerFrame Encode(BlockingQuery? query, StreamId stream, NodeId from, NodeId to, FrameIdentity identity)
    {
        long index = query is { } q ? (q.IsAbandoned ? 3L : 1L) | ((long)q.Type << 8) | ((long)q.Content << 24) : 0;
        PeerFrameHeader header = new(PeerFrameType.ForwardReply, from, to, Term.Zero, new LogIndex(index), false, stream, identity);
        byte[] frame = header.Allocate(sizeof(uint));
        frame.AsSpan(header.Length).Clear();
        return PeerFrameHeader.Seal(frame);
    }
}
