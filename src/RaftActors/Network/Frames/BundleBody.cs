using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using RaftActors.Remoting;

namespace RaftActors.Internal.Network.Frames;

/// <summary>
/// Encodes and decodes bundles: frames that carry several other frames to one node. For each of those, the body has its length in 4 bytes,
/// little-endian, and then the frame, which must not be a bundle itself.
/// </summary>
internal static class BundleBody
{
    /// <summary>
    /// The header of every bundle. Its node ids, both 1, and its stream 0 are placeholders: each inner frame has its own.
    /// </summary>
    private static readonly PeerFrameHeader Header =
        new(PeerFrameType.Bundle, new NodeId(1), new NodeId(1), Term.Zero, LogIndex.Zero, false, new StreamId(0));

    /// <summary>Returns the bytes that a frame takes in a bundle, with its length prefix.</summary>
    public static int SizeOf(PeerFrame frame) => sizeof(uint) + frame.Bytes.Length;

    /// <summary>Copies the frames, each after its length, into one new bundle with a checksum.</summary>
    public static PeerFrame Encode(List<PeerFrame> frames)
    {
        byte[] bundle = Header.Allocate(frames.Sum(SizeOf));
        Span<byte> rest = bundle.AsSpan(Header.Length);
        foreach (PeerFrame frame in frames)
        {
            BinaryPrimitives.WriteInt32LittleEndian(rest, frame.Bytes.Length);
            frame.Bytes.Span.CopyTo(rest[sizeof(uint)..]);
            rest = rest[SizeOf(frame)..];
        }

        return PeerFrameHeader.Seal(bundle);
    }

    /// <summary>
    /// Verifies a bundle, and splits it into copies of its frames. If it is malformed, no frame is returned. Each frame is verified later,
    /// like one that came alone.
    /// </summary>
    public static bool TryDecode(PeerFrame bundle, [NotNullWhen(true)] out List<PeerFrame>? frames, [NotNullWhen(false)] out string? error)
    {
        frames = null;
        if (!PeerFrameHeader.TryRead(bundle.Bytes, out _, out ReadOnlyMemory<byte> body, out error))
        {
            return false;
        }

        List<PeerFrame> read = [];
        ReadOnlySpan<byte> rest = body.Span;
        while (!rest.IsEmpty)
        {
            if (!BinaryPrimitives.TryReadInt32LittleEndian(rest, out int length)
                || length < PeerFrameHeader.Size
                || length > rest.Length - sizeof(uint))
            {
                error = $"frame {read.Count} of a bundle has an impossible length";
                return false;
            }

            // A copy: an entry that stays in one stream's log must not keep the frames of all others in memory.
            PeerFrame frame = new(rest.Slice(sizeof(uint), length).ToArray());
            if (IsBundle(frame))
            {
                error = "a bundle within a bundle";
                return false;
            }

            read.Add(frame);
            rest = rest[SizeOf(frame)..];
        }

        frames = read;
        return true;
    }

    /// <summary>Returns whether a frame's type byte says that it is a bundle. Nothing else of the frame is verified.</summary>
    public static bool IsBundle(PeerFrame frame) => frame.Bytes.Span is [_, (byte)PeerFrameType.Bundle, ..];
}
