using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using RaftActors.Remoting;

namespace RaftActors.Internal.Wire;

/// <summary>
/// The body of a <see cref="PeerFrameType.Replica"/> frame, little-endian: kind 1, count 1, that many numbers of 8 bytes, then text (UTF-8)
/// or data up to the end. <see cref="Split"/> lists the kinds. Extend-only: readers ignore further numbers.
/// </summary>
internal static class ReplicaBody
{
    private const int Head = 2;

    public static PeerFrame Encode(ReplicaEnvelope envelope, StreamId stream, NodeId to, FrameIdentity identity)
    {
        (byte kind, long[] numbers, ReadOnlyMemory<byte> rest) = Split(envelope.Message);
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

        message = Join(span[0], numbers, body[OffsetOf(numbers.Length)..]);
        return message is not null;
    }

    private static int OffsetOf(int number) => Head + (number * sizeof(long));

    private static (byte Kind, long[] Numbers, ReadOnlyMemory<byte> Tail) Split(ReplicaMessage message) => message switch
    {
        VersionPoll m => (1, [m.Poll], default),
        VersionReport { SchemaHash: { } schema } m => (2, [m.Poll, m.Version, m.Format, schema], default),
        VersionReport m => (2, [m.Poll, m.Version, m.Format], default),
        SkipPoll m => (3, [m.Poll, m.Entry.Value], default),
        SkipReport m => (4, [m.Poll, m.HasStopped ? 1 : 0], Encoding.UTF8.GetBytes(m.Text)),
        HashPoll m => (5, [m.Index.Value], default),
        HashReport m => (6, [m.Index.Value, (long)m.Hash, m.Build, m.Cost.Ticks], default),
        HashVerdict m => (7, [m.Index.Value, (long)m.Hash, (long)m.Health], Encoding.UTF8.GetBytes(m.Hashes)),
        StateWanted m => (8, [m.After.Value], default),
        StateOffered m => (9, [m.Snapshot.Value], default),
        StateRefused m => (10, [], Encoding.UTF8.GetBytes(m.Reason)),
        StateBlockWanted m => (11, [m.Snapshot.Value, m.Block], default),
        StateBlock m => (12, [m.Snapshot.Value, m.Block, m.Blocks, m.Checksum], m.Data),
        DatePoll m => (13, [m.Poll], default),
        DateReport m => (14, [m.Poll, m.Ticks], default),
        DeploymentReport m => (15, [m.Round, m.Origin, m.Reporter], DeploymentBody.Encode(m.Node)),

        // Release 0.3.0 takes it for a VersionPoll, where it would log a new kind as a bad frame.
        DeploymentPoll m => (1, [m.Round, m.Origin, m.IsReleased ? 1 : 0], DeploymentBody.Encode(m)),
        HoldPoll m => (32, [m.Poll, m.Applied.Value], default),
        HoldReport m => (33, [m.Poll, m.Earliest.Value], default),
        _ => throw new ArgumentException($"There is no frame for a {message.GetType().Name}.", nameof(message)),
    };

    private static ReplicaMessage? Join(byte kind, long[] n, ReadOnlyMemory<byte> rest) => (kind, n) switch
    {
        (1, [_, _, _, ..]) => DeploymentBody.DecodePoll(n[1], n[0], n[2] == 1, rest),
        (1, [_, ..]) => new VersionPoll(n[0]),
        (2, [_, >= 0 and <= int.MaxValue, >= 0 and <= byte.MaxValue, ..]) =>
            new VersionReport(n[0], (int)n[1], (byte)n[2]) { SchemaHash = n.Length > 3 ? n[3] : null },
        (3, [_, _, ..]) => new SkipPoll(n[0], new LogIndex(n[1])),
        (4, [_, 0 or 1, ..]) => new SkipReport(n[0], n[1] == 1, Encoding.UTF8.GetString(rest.Span)),
        (5, [>= 0, ..]) => new HashPoll(new LogIndex(n[0])),
        (6, [>= 0, _, _, >= 0 and <= TimeSpan.TicksPerDay, ..]) =>
            new HashReport(new LogIndex(n[0]), (ulong)n[1], (uint)n[2], TimeSpan.FromTicks(n[3])),
        (7, [>= 0, _, _, ..]) => new HashVerdict(new LogIndex(n[0]), (ulong)n[1], (StreamHealth)n[2], Encoding.UTF8.GetString(rest.Span)),
        (8, [>= 0, ..]) => new StateWanted(new LogIndex(n[0])),
        (9, [> 0, ..]) => new StateOffered(new LogIndex(n[0])),
        (10, _) => new StateRefused(Encoding.UTF8.GetString(rest.Span)),
        (11, [> 0, >= 0 and <= int.MaxValue, ..]) => new StateBlockWanted(new LogIndex(n[0]), (int)n[1]),
        (12, [> 0, >= 0 and <= int.MaxValue, > 0 and <= int.MaxValue, _, ..]) =>
            new StateBlock(new LogIndex(n[0]), (int)n[1], (int)n[2], (uint)n[3], rest),
        (13, [_, ..]) => new DatePoll(n[0]),
        (14, [_, > 0, ..]) when n[1] <= DateTimeOffset.MaxValue.UtcTicks => new DateReport(n[0], n[1]),
        (15, [_, _, _, ..]) => DeploymentBody.DecodeReport(n[1], n[0], n[2], rest),
        (32, [_, >= 0, ..]) => new HoldPoll(n[0], new LogIndex(n[1])),
        (33, [_, >= 0, ..]) => new HoldReport(n[0], new LogIndex(n[1])),
        _ => null,
    };
}
