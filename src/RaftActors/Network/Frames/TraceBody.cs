using System.Buffers.Binary;
using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using RaftActors.Remoting;

namespace RaftActors.Internal.Network.Frames;

/// <summary>Which trace a proposal or an entry belongs to.</summary>
/// <param name="Number">The token of a forwarded proposal, or the index of an entry.</param>
/// <param name="Context">The span of the proposal on its client's node.</param>
internal readonly record struct TracedWrite(ulong Number, ActivityContext Context);

/// <summary>
/// Tells another member of traces. In frames of their own: those with proposals and entries stay as every version knows them, and one that
/// gets lost costs a span and nothing else.
/// </summary>
internal static class TraceBody
{
    private const int TraceIdSize = 16;
    private const int SpanIdSize = 8;
    private const int WriteSize = sizeof(ulong) + TraceIdSize + SpanIdSize;

    /// <summary>
    /// Accepted: of entries of the header's term, by index; otherwise of proposals that are being forwarded, by token. Body: count 4, and
    /// for each number 8, trace id 16, span id 8, as W3C's Trace Context has them.
    /// </summary>
    public static PeerFrame Encode(
        IReadOnlyList<TracedWrite> writes, bool areEntries, Term term, StreamId stream, NodeId from, NodeId to, FrameIdentity identity)
    {
        PeerFrameHeader header = new(PeerFrameType.Traces, from, to, term, LogIndex.Zero, areEntries, stream, identity);
        byte[] frame = header.Allocate(sizeof(uint) + (WriteSize * writes.Count));
        Span<byte> body = frame.AsSpan(header.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(body, (uint)writes.Count);
        body = body[sizeof(uint)..];
        foreach (TracedWrite write in writes)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(body, write.Number);
            write.Context.TraceId.CopyTo(body.Slice(sizeof(ulong), TraceIdSize));
            write.Context.SpanId.CopyTo(body.Slice(sizeof(ulong) + TraceIdSize, SpanIdSize));
            body = body[WriteSize..];
        }

        return PeerFrameHeader.Seal(frame);
    }

    public static bool TryDecode(
        ReadOnlySpan<byte> body, [NotNullWhen(true)] out TracedWrite[]? writes, [NotNullWhen(false)] out string? error)
    {
        writes = null;
        uint count = body.Length < sizeof(uint) ? uint.MaxValue : BinaryPrimitives.ReadUInt32LittleEndian(body);
        if (count != (body.Length - sizeof(uint)) / (double)WriteSize)
        {
            error = $"a body of {body.Length} bytes does not hold {count} traces";
            return false;
        }

        writes = new TracedWrite[count];
        body = body[sizeof(uint)..];
        for (int i = 0; i < writes.Length; i++)
        {
            ActivityContext context = ClientMessageSerializer.ReadSpan(body[sizeof(ulong)..]);
            writes[i] = new TracedWrite(BinaryPrimitives.ReadUInt64LittleEndian(body), context);
            body = body[WriteSize..];
        }

        error = null;
        return true;
    }
}
