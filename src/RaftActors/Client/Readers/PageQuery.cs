using System.Buffers.Binary;
using RaftActors.Internal.Client.Codecs;

namespace RaftActors.Internal.Client.Readers;

/// <summary>
/// A client's request for the applied entries after an index. It travels as a query, so it is retried and routed like one, and the runtime
/// answers it with a <see cref="PageReply"/>.
/// </summary>
/// <remarks>
/// Little-endian, extend-only: 9, <see cref="PageContent"/> 1, index 8, offset 4; then the byte 1 if it asks for commands. That byte says
/// that the client can choose between both lists of a command's events.
/// </remarks>
/// <param name="After">The client's position.</param>
/// <param name="Content">What it wants.</param>
/// <param name="Offset">How many bytes it has of a page that does not fit into one reply.</param>
internal sealed record PageQuery(LogIndex After, PageContent Content, int Offset = 0)
{
    /// <summary>How long a member holds the request while there is nothing new. A silent member goes unnoticed for that long.</summary>
    public static readonly TimeSpan Wait = TimeSpan.FromSeconds(5);

    private const int Size = 14;

    /// <summary>Null for any other query.</summary>
    public static PageQuery? Decode(ReadOnlySpan<byte> query) =>
        query is [ObjectCodec.PageQuery, <= (byte)PageContent.CommandsAndEvents, ..] && query.Length >= Size
        && BinaryPrimitives.ReadInt64LittleEndian(query[2..]) is >= 0 and < long.MaxValue and long after
        && BinaryPrimitives.ReadInt32LittleEndian(query[10..]) is >= 0 and int offset
        && ((PageContent)query[1] == PageContent.Index || query[Size..] is [1, ..])
            ? new(new LogIndex(after), (PageContent)query[1], offset)
            : null;

    public byte[] Encode()
    {
        byte[] bytes = new byte[Size];
        (bytes[0], bytes[1]) = (ObjectCodec.PageQuery, (byte)Content);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(2), After.Value);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(10), Offset);
        return Content == PageContent.Index ? bytes : [.. bytes, 1];
    }
}
