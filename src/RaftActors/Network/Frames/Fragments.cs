using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using RaftActors.Remoting;

namespace RaftActors.Internal.Network.Frames;

/// <summary>
/// Splits what is larger than a frame, between members and between a client and a member. Body of a fragment: message id 8, length of the
/// whole 4, offset 4, bytes. Between members the whole is a frame, whose header and checksum are verified when it is complete.
/// </summary>
internal static class Fragments
{
    public const int HeadSize = 16;
    public const int Overhead = PeerFrameHeader.SizeWithStream + HeadSize;

    public static IEnumerable<PeerFrame> Split(PeerFrame whole, int maxFrame, ulong messageId, StreamId stream, NodeId from, NodeId to)
    {
        PeerFrameHeader header = new(PeerFrameType.Fragment, from, to, Term.Zero, LogIndex.Zero, false, stream);
        return Bodies(whole.Bytes, maxFrame - Overhead, messageId, header.Length).Select(frame => header.SealAround(frame));
    }

    /// <param name="whole">The message.</param>
    /// <param name="step">How many of its bytes a fragment carries.</param>
    /// <param name="messageId">Tells it from the sender's other messages.</param>
    /// <param name="margin">Bytes to leave free before each body.</param>
    public static IEnumerable<byte[]> Bodies(ReadOnlyMemory<byte> whole, int step, ulong messageId, int margin = 0)
    {
        for (ReadOnlyMemory<byte> rest = whole; !rest.IsEmpty;)
        {
            int length = Math.Min(step, rest.Length);
            byte[] bytes = new byte[margin + HeadSize + length];
            Span<byte> body = bytes.AsSpan(margin);
            BinaryPrimitives.WriteUInt64LittleEndian(body, messageId);
            BinaryPrimitives.WriteInt32LittleEndian(body[8..], whole.Length);
            BinaryPrimitives.WriteInt32LittleEndian(body[12..], whole.Length - rest.Length);
            rest.Span[..length].CopyTo(body[HeadSize..]);
            rest = rest[length..];
            yield return bytes;
        }
    }

    /// <summary>The length of the message that this fragment begins; null for any other.</summary>
    public static int? LengthIfFirst(ReadOnlySpan<byte> body) =>
        body.Length > HeadSize && BinaryPrimitives.ReadInt32LittleEndian(body[12..]) == 0
            ? (int)Math.Min(BinaryPrimitives.ReadUInt32LittleEndian(body[8..]), int.MaxValue)
            : null;

    /// <summary>Body: message id 8.</summary>
    public static PeerFrame Acknowledge(ReadOnlySpan<byte> fragmentBody, StreamId stream, NodeId from, NodeId to)
    {
        PeerFrameHeader header = new(PeerFrameType.FragmentReceived, from, to, Term.Zero, LogIndex.Zero, false, stream);
        byte[] frame = header.Allocate(8);
        fragmentBody[..8].CopyTo(frame.AsSpan(header.Length));
        return PeerFrameHeader.Seal(frame);
    }
}

/// <summary>Puts the fragments of one peer together, within bounds. A gap drops the message: its sender repeats it.</summary>
internal sealed class FragmentAssembler(int maxMessage, int maxUnfinished)
{
    private readonly OrderedDictionary<ulong, Unfinished> _unfinished = [];

    /// <summary>Messages given up because a fragment was missing or there were too many.</summary>
    public long Dropped { get; private set; }

    /// <summary>The memory of the unfinished messages.</summary>
    public long Bytes => _unfinished.Values.Sum(static message => (long)message.Bytes.Length);

    /// <summary>Takes one fragment's body. True when it is acceptable; <paramref name="whole"/> is set when it completes a message.</summary>
    public bool TryAdd(ReadOnlySpan<byte> body, out byte[]? whole, [NotNullWhen(false)] out string? error)
    {
        whole = null;
        if (body.Length <= Fragments.HeadSize)
        {
            error = $"a fragment of {body.Length} bytes";
            return false;
        }

        ulong id = BinaryPrimitives.ReadUInt64LittleEndian(body);
        uint total = BinaryPrimitives.ReadUInt32LittleEndian(body[8..]);
        uint offset = BinaryPrimitives.ReadUInt32LittleEndian(body[12..]);
        ReadOnlySpan<byte> part = body[Fragments.HeadSize..];
        if (total > (uint)maxMessage || total < PeerFrameHeader.Size || offset > total || (uint)part.Length > total - offset)
        {
            error = $"a fragment of {part.Length} bytes at {offset} of {total}; messages may have {maxMessage} bytes";
            return false;
        }

        error = null;
        if (offset == 0)
        {
            Drop(id);
            if (_unfinished.Count >= maxUnfinished)
            {
                Drop(_unfinished.GetAt(0).Key);
            }

            _unfinished.Add(id, new Unfinished(GC.AllocateUninitializedArray<byte>((int)total)));
        }

        if (!_unfinished.TryGetValue(id, out Unfinished? message) || message.Received != offset || message.Bytes.Length != total)
        {
            // A gap or a repetition: without acknowledgements there is nothing to ask for again.
            Drop(id);
            return true;
        }

        part.CopyTo(message.Bytes.AsSpan((int)offset));
        message.Received += part.Length;
        if (message.Received == message.Bytes.Length)
        {
            _unfinished.Remove(id);
            whole = message.Bytes;
        }

        return true;
    }

    /// <summary>Forgets what is unfinished: the connection broke.</summary>
    public void Clear()
    {
        Dropped += _unfinished.Count;
        _unfinished.Clear();
    }

    /// <summary>Forgets one message.</summary>
    public void Drop(ulong id) => Dropped += _unfinished.Remove(id) ? 1 : 0;

    private sealed class Unfinished(byte[] bytes)
    {
        public byte[] Bytes { get; } = bytes;

        public int Received { get; set; }
    }
}
