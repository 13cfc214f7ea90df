using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using RaftActors.Features;
using RaftActors.Features.Messaging;
using RaftActors.Remoting;

namespace RaftActors.Internal.Network.Frames;

/// <summary>
/// The body of a <see cref="PeerFrameType.Replica"/> frame, little-endian: kind 1, count 1, that many numbers of 8 bytes, then text (UTF-8)
/// or data up to the end. Each feature defines the <see cref="MessageFields"/> of its messages.
/// </summary>
internal static class ReplicaBody
{
    private const int Head = 2;

    public static PeerFrame Encode(ReplicaEnvelope envelope, StreamId stream, NodeId to, FrameIdentity identity)
    {
        (byte kind, long[] numbers, ReadOnlyMemory<byte> rest) = envelope.Message.Encode();
        PeerFrameHeader header = new(PeerFrameType.Replica, envelope.From, to, envelope.Term, LogIndex.Zero, false, stream, identity);
        byte[] frame = header.Allocate(OffsetOf(numbers.Length) + rest.Length);
        Span<byte> body = frame.AsSpan(header.Length);
        body[0] = kind;
        body[1] = (byte)numbers.Length;
        for (int i = 0; i < numbers.Length; i++)
        {
            BinaryPrimitives.WriteInt64LittleEndian(body[OffsetOf(i)..], numbers[i]);
        }

        rest.Span.CopyTo(body[OffsetOf(numbers.Length)..]);
        return PeerFrameHeader.Seal(frame);
    }

    public static bool TryDecode(ReadOnlyMemory<byte> body, [NotNullWhen(true)] out ReplicaMessage? message)
    {
        message = null;
        ReadOnlySpan<byte> span = body.Span;
        if (span.Length < Head || span.Length < OffsetOf(span[1]))
        {
            return false;
        }

        long[] numbers = new long[span[1]];
        for (int i = 0; i < numbers.Length; i++)
        {
            numbers[i] = BinaryPrimitives.ReadInt64LittleEndian(span[OffsetOf(i)..]);
        }

        message = FeatureRegistry.Decode(new MessageFields(span[0], numbers, body[OffsetOf(numbers.Length)..]));
        return message is not null;
    }

    private static int OffsetOf(int number) => Head + (number * sizeof(long));
}
