using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using RaftActors.Remoting;

namespace RaftActors.Internal.Network.Frames;

/// <summary>
/// The header of every frame between members. It says what the frame is, who sent it to whom in which stream, and has its checksum.
/// </summary>
/// <remarks>
/// The fixed part has 39 bytes. Its fields, little-endian, with their sizes in bytes:
/// <code>
/// marker 1, type 1, source node 4, destination node 4, term 8, index 8, accepted 1, body length 4, flags 1,
/// identity of the stream 3, CRC32C 4
/// </code>
/// The CRC covers the whole frame, with its own field as zero.
/// Flag 0x80 adds the stream's id, 4 bytes; without it, the stream is 0. Flag 0x40 adds the sender's identity after that: incarnation 8,
/// generation 8 (<see cref="Generation.Value"/>); without it both are 0, which means unknown. An append may have destination 0. It is then
/// for whichever member of the stream the receiving node runs, so that the same frame may go to several.
/// </remarks>
/// <param name="Type">The kind of message in the body.</param>
/// <param name="Source">The member that sent the frame.</param>
/// <param name="Destination">The member that it is for; <see cref="NodeId.None"/> for every member that gets it.</param>
/// <param name="Term">The sender's term.</param>
/// <param name="Index">A log index whose meaning depends on the type, such as the previous index of an append.</param>
/// <param name="Accepted">In a reply, whether the request was accepted. In an append, whether the stream is to quiesce.</param>
/// <param name="Stream">The stream that the frame belongs to.</param>
/// <param name="Identity">The incarnation of the sender; all 0 when the frame does not say.</param>
internal readonly record struct PeerFrameHeader(
    PeerFrameType Type,
    NodeId Source,
    NodeId Destination,
    Term Term,
    LogIndex Index,
    bool Accepted,
    StreamId Stream,
    FrameIdentity Identity = default)
{
    /// <summary>The size in bytes of the shortest header, without a stream id and the sender's identity.</summary>
    public const int Size = 39;

    /// <summary>The size in bytes of a header with a stream id, but without the sender's identity.</summary>
    public const int SizeWithStream = 43;

    /// <summary>The size in bytes of the longest header, with a stream id and the sender's identity.</summary>
    public const int MaxSize = SizeWithStream + IdentitySize;

    /// <summary>
    /// The highest term or index that a received header may have. No real one gets there, and arithmetic on an accepted value cannot
    /// overflow.
    /// </summary>
    private const long MaxTermOrIndex = 1L << 62;

    /// <summary>The first byte of every frame, an ASCII 'R'. Bytes that begin otherwise are refused.</summary>
    private const byte Marker = 0x52;

    /// <summary>The header flag which says that a stream id follows the fixed part. Without it, the frame belongs to stream 0.</summary>
    private const byte FlagStream = 0x80;

    /// <summary>The header flag which says that the header ends with the sender's incarnation and generation.</summary>
    private const byte FlagIdentity = 0x40;

    /// <summary>The header flag of a rehearsal's members. Release 0.7.0 refuses it, and so cannot join one and run its jobs.</summary>
    private const byte FlagRehearsal = 0x20;

    /// <summary>The bytes of the sender's identity in a header: 8 for its incarnation, and 8 for its generation.</summary>
    private const int IdentitySize = 16;

    /// <summary>The offset in a frame of the four bytes that hold the length of its body.</summary>
    private const int BodyLengthOffset = 27;

    /// <summary>The offset in a frame of its flags byte. The three bytes of the stream's identity follow it.</summary>
    private const int FlagsOffset = 31;

    /// <summary>The offset in a frame of its CRC32C, the last four bytes of the header's fixed part.</summary>
    private const int ChecksumOffset = 35;

    /// <summary>
    /// The size in bytes of this header when it is encoded, which is the offset of the body. It depends on the optional fields.
    /// </summary>
    public int Length => LengthOf(Flags);

    /// <summary>Returns whether the frame is addressed to this member, or to no member in particular.</summary>
    internal bool IsFor(NodeId member) => Destination == member || Destination.IsNone;

    /// <summary>
    /// Returns whether the frame belongs to this stream, comes from member <paramref name="from"/>, and may be taken by member
    /// <paramref name="to"/>.
    /// </summary>
    internal bool IsBetween(StreamId stream, NodeId from, NodeId to) => Stream == stream && Source == from && IsFor(to);

    /// <summary>
    /// Wraps the frame's decoded message as an input for the Raft core, with the sender's id, incarnation, generation and stream identity
    /// from this header.
    /// </summary>
    internal RaftInput.Received ToInput(PeerMessage message) =>
        new(Source, message) { Incarnation = Identity.Incarnation, Generation = Identity.Generation, Identity = Identity.Stream };

    /// <summary>The flags of the optional fields that this header needs: a stream id other than 0, and a known identity.</summary>
    private byte Flags => (byte)((Stream.Value == 0 ? 0 : FlagStream) | (Identity.IsUnknown ? 0 : FlagIdentity));

    /// <summary>
    /// Allocates a frame, and writes this header into it. The caller fills in the whole body, from offset <see cref="Length"/>, and then
    /// calls <see cref="Seal"/>.
    /// </summary>
    internal byte[] Allocate(int bodyLength)
    {
        // Not zeroed: header and body are written in full.
        byte[] frame = GC.AllocateUninitializedArray<byte>(checked(Length + bodyLength));
        Write(frame, Flags, bodyLength);
        return frame;
    }

    /// <summary>
    /// Writes this header with all optional fields, needed or not, into an array whose body begins at <see cref="MaxSize"/>. It is for a
    /// body that was encoded before its header was known, and so left space for the longest one. Call <see cref="Seal"/> afterwards.
    /// </summary>
    internal void WriteLongest(byte[] frame) => Write(frame, FlagStream | FlagIdentity, frame.Length - MaxSize);

    /// <summary>
    /// Turns an array into a finished frame without copying, by writing this header and the checksum to its start. The array must already
    /// hold the body, after <see cref="Length"/> free bytes.
    /// </summary>
    internal PeerFrame SealAround(byte[] frame)
    {
        Write(frame, Flags, frame.Length - Length);
        return Seal(frame);
    }

    /// <summary>
    /// Writes all fields of this header but the checksum to the start of a frame. <paramref name="flags"/> selects the optional ones.
    /// </summary>
    private void Write(byte[] frame, byte flags, int bodyLength)
    {
        frame[0] = Marker;
        frame[1] = (byte)Type;
        BinaryPrimitives.WriteUInt32LittleEndian(frame.AsSpan(2), Source.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(frame.AsSpan(6), Destination.Value);
        BinaryPrimitives.WriteInt64LittleEndian(frame.AsSpan(10), Term.Value);
        BinaryPrimitives.WriteInt64LittleEndian(frame.AsSpan(18), Index.Value);
        frame[26] = Accepted ? (byte)1 : (byte)0;
        BinaryPrimitives.WriteUInt32LittleEndian(frame.AsSpan(BodyLengthOffset), (uint)bodyLength);
        frame[FlagsOffset] = Identity.IsRehearsal ? (byte)(flags | FlagRehearsal) : flags;
        frame[FlagsOffset + 1] = (byte)Identity.Stream.Value;
        frame[FlagsOffset + 2] = (byte)(Identity.Stream.Value >> 8);
        frame[FlagsOffset + 3] = (byte)(Identity.Stream.Value >> 16);
        if ((flags & FlagStream) != 0)
        {
            BinaryPrimitives.WriteUInt32LittleEndian(frame.AsSpan(Size), Stream.Value);
        }

        if ((flags & FlagIdentity) != 0)
        {
            Span<byte> identity = frame.AsSpan(LengthOf(flags) - IdentitySize, IdentitySize);
            BinaryPrimitives.WriteUInt64LittleEndian(identity, Identity.Incarnation);
            BinaryPrimitives.WriteUInt64LittleEndian(identity[8..], Identity.Generation.Value);
        }
    }

    /// <summary>Writes the checksum into an array whose header and body are complete, and wraps it as a frame.</summary>
    internal static PeerFrame Seal(byte[] frame)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(frame.AsSpan(ChecksumOffset), Checksum(frame));
        return new PeerFrame(frame);
    }

    /// <summary>
    /// Decodes a frame's header, and checks that its fields are plausible, without reading the body or verifying the checksum. That is
    /// enough to route the frame to its stream. On failure, <paramref name="error"/> says what is wrong.
    /// </summary>
    internal static bool TryReadRoute(ReadOnlySpan<byte> frame, out PeerFrameHeader header, [NotNullWhen(false)] out string? error)
    {
        header = default;
        if (frame.Length < Size)
        {
            error = $"{frame.Length} bytes are less than a header";
            return false;
        }

        if (frame[0] != Marker)
        {
            error = $"it begins with 0x{frame[0]:x2} instead of 0x{Marker:x2}";
            return false;
        }

        byte flags = frame[FlagsOffset];
        if ((flags & ~(FlagStream | FlagIdentity | FlagRehearsal)) != 0)
        {
            error = $"unknown flags 0x{flags:x2}";
            return false;
        }

        int length = LengthOf(flags);
        uint bodyLength = BinaryPrimitives.ReadUInt32LittleEndian(frame[BodyLengthOffset..]);
        if (frame.Length < length || bodyLength != (uint)(frame.Length - length))
        {
            error = $"its body length does not fit its {frame.Length} bytes";
            return false;
        }

        ReadOnlySpan<byte> identity = (flags & FlagIdentity) == 0 ? default : frame.Slice(length - IdentitySize, IdentitySize);
        uint stream = (flags & FlagStream) == 0 ? 0 : BinaryPrimitives.ReadUInt32LittleEndian(frame[Size..]);
        uint source = BinaryPrimitives.ReadUInt32LittleEndian(frame[2..]);
        uint destination = BinaryPrimitives.ReadUInt32LittleEndian(frame[6..]);
        long term = BinaryPrimitives.ReadInt64LittleEndian(frame[10..]);
        long index = BinaryPrimitives.ReadInt64LittleEndian(frame[18..]);
        byte accepted = frame[26];
        PeerFrameType type = (PeerFrameType)frame[1];
        bool hasValidNodes = source != 0 && (destination != 0 || type == PeerFrameType.AppendEntries);
        bool hasValidPosition = term is >= 0 and <= MaxTermOrIndex && index is >= 0 and <= MaxTermOrIndex;
        if (!hasValidNodes || !hasValidPosition || accepted > 1)
        {
            error = $"impossible header (source {source}, destination {destination}, term {term}, index {index}, accepted {accepted})";
            return false;
        }

        StreamIdentity streamIdentity = new(BinaryPrimitives.ReadUInt32LittleEndian(frame[FlagsOffset..]) >> 8);
        header = new PeerFrameHeader(
            type,
            new NodeId(source),
            new NodeId(destination),
            new Term(term),
            new LogIndex(index),
            accepted == 1,
            new StreamId(stream),
            ReadIdentity(identity) with { Stream = streamIdentity, IsRehearsal = (flags & FlagRehearsal) != 0 });
        error = null;
        return true;
    }

    /// <summary>
    /// Decodes the sender's incarnation and generation from a header's optional field. If that is absent, both are unknown.
    /// </summary>
    private static FrameIdentity ReadIdentity(ReadOnlySpan<byte> identity)
    {
        if (identity.IsEmpty)
        {
            return default;
        }

        Generation generation = Generation.Of(BinaryPrimitives.ReadUInt64LittleEndian(identity[8..]));
        return new FrameIdentity(BinaryPrimitives.ReadUInt64LittleEndian(identity), generation);
    }

    /// <summary>
    /// Verifies a frame's header and checksum, and splits it into header and body, without a copy. On failure, <paramref name="error"/>
    /// says what is wrong.
    /// </summary>
    internal static bool TryRead(
        ReadOnlyMemory<byte> frame, out PeerFrameHeader header, out ReadOnlyMemory<byte> body, [NotNullWhen(false)] out string? error)
    {
        body = default;
        ReadOnlySpan<byte> span = frame.Span;
        if (!TryReadRoute(span, out header, out error))
        {
            return false;
        }

        if (BinaryPrimitives.ReadUInt32LittleEndian(span[ChecksumOffset..]) != Checksum(span))
        {
            error = "wrong checksum";
            return false;
        }

        // The flag decides, not the id: a frame may carry stream 0 in the long form.
        body = frame[LengthOf(span[FlagsOffset])..];
        return true;
    }

    /// <summary>Returns the size in bytes of a header with the optional fields that these flags announce.</summary>
    private static int LengthOf(byte flags) =>
        ((flags & FlagStream) == 0 ? Size : SizeWithStream) + ((flags & FlagIdentity) == 0 ? 0 : IdentitySize);

    /// <summary>Computes the CRC32C of a whole frame, with its checksum field taken as zero.</summary>
    private static uint Checksum(ReadOnlySpan<byte> frame)
    {
        ReadOnlySpan<byte> zero = stackalloc byte[4];
        uint sum = Crc32C.Compute(frame[..ChecksumOffset]);
        sum = Crc32C.Compute(zero, sum);
        return Crc32C.Compute(frame[Size..], sum);
    }
}
