using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using RaftActors.Remoting;

namespace RaftActors.Internal.Network.Frames;

/// <summary>
/// Splits a message that exceeds a frame into fragments, between members and between a client and a member. A fragment's body holds the
/// message's id (8 bytes), its total length (4), the offset (4), and the data. Between members the message is itself a frame, whose header
/// and checksum are verified once it is complete.
/// </summary>
internal static class Fragments
{
    /// <summary>The bytes in a fragment's body before its data: the message's id, its total length, and the offset.</summary>
    public const int HeadSize = 16;

    /// <summary>The bytes of a fragment's frame between members that are not data: the frame's header and <see cref="HeadSize"/>.</summary>
    public const int Overhead = PeerFrameHeader.SizeWithStream + HeadSize;

    /// <summary>
    /// Splits a frame that is too large for the transport into fragment frames of at most <paramref name="maxFrame"/> bytes. Each is
    /// created only when it is enumerated.
    /// </summary>
    public static IEnumerable<PeerFrame> Split(PeerFrame whole, int maxFrame, ulong messageId, StreamId stream, NodeId from, NodeId to)
    {
        PeerFrameHeader header = new(PeerFrameType.Fragment, from, to, Term.Zero, LogIndex.Zero, false, stream);
        return Bodies(whole.Bytes, maxFrame - Overhead, messageId, header.Length).Select(frame => header.SealAround(frame));
    }

    /// <summary>Splits a message into the bodies of its fragments, in order. Each is created only when it is enumerated.</summary>
    /// <param name="whole">The message.</param>
    /// <param name="step">How many of its bytes a fragment carries.</param>
    /// <param name="messageId">Distinguishes the message from the sender's others.</param>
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

    /// <summary>
    /// Returns the total length of the message if this is its first fragment, so that the receiver can refuse it early; otherwise null.
    /// </summary>
    public static int? LengthIfFirst(ReadOnlySpan<byte> body)
    {
        if (body.Length <= HeadSize)
        {
            return null;
        }

        uint total = BinaryPrimitives.ReadUInt32LittleEndian(body[8..]);
        int offset = BinaryPrimitives.ReadInt32LittleEndian(body[12..]);
        return offset == 0 ? (int)Math.Min(total, int.MaxValue) : null;
    }

    /// <summary>
    /// Creates the frame that acknowledges a fragment, which lets its sender send another. Its body is the message's id (8 bytes).
    /// </summary>
    public static PeerFrame Acknowledge(ReadOnlySpan<byte> fragmentBody, StreamId stream, NodeId from, NodeId to)
    {
        PeerFrameHeader header = new(PeerFrameType.FragmentReceived, from, to, Term.Zero, LogIndex.Zero, false, stream);
        byte[] frame = header.Allocate(8);
        fragmentBody[..8].CopyTo(frame.AsSpan(header.Length));
        return PeerFrameHeader.Seal(frame);
    }
}

/// <summary>
/// Reassembles the messages of one sender from their fragments, within limits on their size and number. A missing fragment drops the whole
/// message, which its sender then has to repeat.
/// </summary>
internal sealed class FragmentAssembler(int maxMessage, int maxUnfinished)
{
    /// <summary>The partly received messages by id, oldest first. The oldest is dropped when there are too many.</summary>
    private readonly OrderedDictionary<ulong, Unfinished> _unfinished = [];

    /// <summary>How many unfinished messages were given up, for example because a fragment was missing or there were too many.</summary>
    public long Dropped { get; private set; }

    /// <summary>The bytes that are allocated for the unfinished messages.</summary>
    public long Bytes => _unfinished.Values.Sum(static message => (long)message.Bytes.Length);

    /// <summary>
    /// Adds one fragment to its message, and sets <paramref name="whole"/> if that completes the message. Returns false only for a
    /// malformed fragment or an oversized message. A fragment out of order drops its message, and returns true.
    /// </summary>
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
        bool isValidTotal = total <= (uint)maxMessage && total >= PeerFrameHeader.Size;
        bool fitsInMessage = offset <= total && (uint)part.Length <= total - offset;
        if (!isValidTotal || !fitsInMessage)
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
            // A gap or a duplicate. A single fragment cannot be requested again, so the whole message is dropped.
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

    /// <summary>Drops all unfinished messages, because the connection was lost.</summary>
    public void Clear()
    {
        Dropped += _unfinished.Count;
        _unfinished.Clear();
    }

    /// <summary>Drops the unfinished message with this id, if there is one, and counts it.</summary>
    public void Drop(ulong id)
    {
        if (_unfinished.Remove(id))
        {
            Dropped++;
        }
    }

    /// <summary>A message whose fragments are still arriving.</summary>
    private sealed class Unfinished(byte[] bytes)
    {
        /// <summary>The buffer for the whole message. Only the first <see cref="Received"/> bytes are valid.</summary>
        public byte[] Bytes { get; } = bytes;

        /// <summary>How many bytes have arrived, which is the offset that the next fragment must have.</summary>
        public int Received { get; set; }
    }
}
