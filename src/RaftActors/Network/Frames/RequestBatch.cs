using System.Buffers.Binary;
using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using Akka.Event;

namespace RaftActors.Remoting;

/// <summary>Requests of one client process to one node, for any of its streams. See also <see cref="AnswerBatch"/>.</summary>
/// <remarks>
/// Little-endian: the token of the first request 8, and their number 4; the others have the following tokens. Each request: kind 1, flags 1
/// (1 forward, 2 session, 4 span), consistency 1, stream 4, timeout in milliseconds 4, length 4; with flag 2, session 8 and serial 8; with
/// flag 4, trace ID 16 and span ID 8; with flag 8, run timeout in milliseconds 4; with flag 16, link 8; then the data, which with flag 32
/// is the body of a <see cref="Internal.Network.Frames.Fragments">fragment</see>. A batch with anything unknown is refused as a whole.
/// </remarks>
internal sealed record RequestBatch(byte[] Bytes) : IDeadLetterSuppression
{
    /// <summary>The child of <c>/user/raft</c> that takes batches. Part of the wire format.</summary>
    public const string Recipient = "clients";

    /// <summary>A client sends batches only to a node that has this child too. Part of the wire format.</summary>
    public const string Extensions = "client-extensions";

    public const int HeaderSize = 12;

    private const int FixedSize = 15;
    private const int SessionSize = 16;
    private const int SpanSize = 24;
    private const byte FlagForward = 1;
    private const byte FlagSession = 2;
    private const byte FlagSpan = 4;
    private const byte FlagRunTimeout = 8;
    private const byte FlagLink = 16;
    private const byte FlagFragment = 32;

    public static int SizeOf(in BatchedRequest request) => SizeWith(FlagsOf(request)) + request.Data.Length;

    public static RequestBatch Of(long firstToken, ReadOnlySpan<BatchedRequest> requests)
    {
        int size = HeaderSize;
        foreach (ref readonly BatchedRequest request in requests)
        {
            size += SizeOf(request);
        }

        byte[] bytes = new byte[size];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, firstToken);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(8), requests.Length);
        Span<byte> rest = bytes.AsSpan(HeaderSize);
        foreach (ref readonly BatchedRequest request in requests)
        {
            rest = Write(request, rest);
        }

        return new RequestBatch(bytes);
    }

    /// <summary>The answer that none of the requests was taken; null if the bytes do not even say which they are.</summary>
    public static AnswerBatch? RefusalOf(ReadOnlySpan<byte> batch, string reason) => batch.Length < HeaderSize
        ? null
        : AnswerBatch.Of([new(
            BinaryPrimitives.ReadInt64LittleEndian(batch), new BatchRefused(BinaryPrimitives.ReadInt32LittleEndian(batch[8..]), reason))]);

    /// <summary>Adds the requests to the list. After false, the list is of no use.</summary>
    public bool TryRead(List<BatchedRequest> requests, out long firstToken, [NotNullWhen(false)] out string? error)
    {
        (firstToken, error) = (0, null);
        if (Bytes.Length >= HeaderSize)
        {
            firstToken = BinaryPrimitives.ReadInt64LittleEndian(Bytes);
            int left = BinaryPrimitives.ReadInt32LittleEndian(Bytes.AsSpan(8));
            ReadOnlyMemory<byte> rest = Bytes.AsMemory(HeaderSize);
            for (; left > 0 && TryRead(ref rest, out BatchedRequest request); left--)
            {
                requests.Add(request);
            }

            if (left == 0 && rest.IsEmpty)
            {
                return true;
            }
        }

        error = $"a batch of requests of {Bytes.Length} bytes is malformed";
        return false;
    }

    private static byte FlagsOf(in BatchedRequest request) => (byte)(
        (request.Forward ? FlagForward : 0) | (request.Session == default ? 0 : FlagSession) | (request.IsTraced ? FlagSpan : 0)
        | (request.RunTimeout > TimeSpan.Zero ? FlagRunTimeout : 0) | (request.Link == 0 ? 0 : FlagLink)
        | (request.IsFragment ? FlagFragment : 0));

    private static int SizeWith(byte flags) =>
        FixedSize + ((flags & FlagSession) == 0 ? 0 : SessionSize) + ((flags & FlagSpan) == 0 ? 0 : SpanSize)
        + ((flags & FlagRunTimeout) == 0 ? 0 : sizeof(int)) + ((flags & FlagLink) == 0 ? 0 : sizeof(long));

    private static Span<byte> Write(in BatchedRequest request, Span<byte> to)
    {
        byte flags = FlagsOf(request);
        (to[0], to[1], to[2]) = ((byte)request.Kind, flags, (byte)request.Consistency);
        BinaryPrimitives.WriteUInt32LittleEndian(to[3..], request.Stream.Value);
        BinaryPrimitives.WriteInt32LittleEndian(to[7..], (int)request.Timeout.TotalMilliseconds);
        BinaryPrimitives.WriteInt32LittleEndian(to[11..], request.Data.Length);
        to = to[FixedSize..];
        if ((flags & FlagSession) != 0)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(to, request.Session.Session);
            BinaryPrimitives.WriteUInt64LittleEndian(to[8..], request.Session.Serial);
            to = to[SessionSize..];
        }

        if ((flags & FlagSpan) != 0)
        {
            request.Span.TraceId.CopyTo(to[..16]);
            request.Span.SpanId.CopyTo(to[16..SpanSize]);
            to = to[SpanSize..];
        }

        if ((flags & FlagRunTimeout) != 0)
        {
            BinaryPrimitives.WriteInt32LittleEndian(to, (int)request.RunTimeout.TotalMilliseconds);
            to = to[sizeof(int)..];
        }

        if ((flags & FlagLink) != 0)
        {
            BinaryPrimitives.WriteInt64LittleEndian(to, request.Link);
            to = to[sizeof(long)..];
        }

        request.Data.Span.CopyTo(to);
        return to[request.Data.Length..];
    }

    private static bool TryRead(ref ReadOnlyMemory<byte> rest, out BatchedRequest request)
    {
        request = default;
        ReadOnlySpan<byte> from = rest.Span;
        if (from.Length < FixedSize || from[0] is < (byte)BatchedKind.Command or > (byte)BatchedKind.FragmentReceived
            || from[1] >= 2 * FlagFragment || from[2] > (byte)ReadConsistency.Stale)
        {
            return false;
        }

        (byte flags, int start) = (from[1], SizeWith(from[1]));
        (int timeout, int length) = (BinaryPrimitives.ReadInt32LittleEndian(from[7..]), BinaryPrimitives.ReadInt32LittleEndian(from[11..]));
        if (timeout <= 0 || length < 0 || length > from.Length - start)
        {
            return false;
        }

        int beforeLink = SizeWith((byte)(flags & ~FlagLink));
        StreamId stream = new(BinaryPrimitives.ReadUInt32LittleEndian(from[3..]));
        request = new BatchedRequest((BatchedKind)from[0], stream, TimeSpan.FromMilliseconds(timeout), rest.Slice(start, length))
        {
            Forward = (flags & FlagForward) != 0,
            Consistency = (ReadConsistency)from[2],
            Session = (flags & FlagSession) == 0 ? default : new SessionSerial(
                BinaryPrimitives.ReadUInt64LittleEndian(from[FixedSize..]),
                BinaryPrimitives.ReadUInt64LittleEndian(from[(FixedSize + 8)..])),
            Span = (flags & FlagSpan) == 0 ? default : ClientMessageSerializer.ReadSpan(from[SizeWith((byte)(flags & FlagSession))..]),
            RunTimeout = TimeSpan.FromMilliseconds(
                (flags & FlagRunTimeout) == 0 ? 0 : BinaryPrimitives.ReadInt32LittleEndian(from[(beforeLink - sizeof(int))..])),
            Link = (flags & FlagLink) == 0 ? 0 : BinaryPrimitives.ReadInt64LittleEndian(from[beforeLink..]),
            IsFragment = (flags & FlagFragment) != 0,
        };
        rest = rest[(start + length)..];
        return true;
    }
}

/// <summary>The numbers are part of the wire format.</summary>
internal enum BatchedKind : byte
{
    Command = 1,
    Query = 2,

    /// <summary>With the stream's <c>session-timeout</c>.</summary>
    OpenSession = 3,

    /// <summary>Nobody waits for the request that had the same token. It has no answer of its own.</summary>
    Cancel = 4,

    /// <summary>One more fragment of an answer may be sent on the link. It has no answer either.</summary>
    FragmentReceived = 5,
}

/// <summary>One request of a <see cref="RequestBatch"/>.</summary>
/// <param name="Kind">What it asks for.</param>
/// <param name="Stream">The stream.</param>
/// <param name="Timeout">When the member answers at the latest; whole milliseconds above 0.</param>
/// <param name="Data">The command or query.</param>
/// <param name="Span">The client's span, if recorded. A parameter, because the compiler leaves a property of this type unset.</param>
internal readonly record struct BatchedRequest(
    BatchedKind Kind, StreamId Stream, TimeSpan Timeout, ReadOnlyMemory<byte> Data, ActivityContext Span = default)
{
    /// <summary>See <see cref="Propose.Forward"/>.</summary>
    public bool Forward { get; init; }

    public ReadConsistency Consistency { get; init; }

    /// <summary>Replaces the timeout for a request that makes progress, and asks for notices of that; zero for neither.</summary>
    public TimeSpan RunTimeout { get; init; }

    public SessionSerial Session { get; init; }

    /// <summary>
    /// Names the client's connection, whose window of fragments must not outlive it; 0 for a client that reads no fragments. Fragments of
    /// answers and acknowledgements carry it in place of a token.
    /// </summary>
    public long Link { get; init; }

    /// <summary>The data is a part of the request's. Each part repeats all other fields, so the first is enough to refuse it.</summary>
    public bool IsFragment { get; init; }

    public bool IsTraced => Span.TraceFlags != ActivityTraceFlags.None;
}
