using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using RaftActors.Remoting;

namespace RaftActors.Internal.Network.Frames;

/// <summary>
/// The body of a bundle, little-endian: for each frame its length 4 and the frame, which is no bundle. The frames say who speaks to whom;
/// the bundle's own header has node 1 for both, and stream 0.
/// </summary>
internal static class BundleBody
{
    private static readonly PeerFrameHeader Header =
        new(PeerFrameType.Bundle, new NodeId(1), new NodeId(1), Term.Zero, LogIndex.Zero, false, new StreamId(0));

    /// <summary>The bytes that a frame takes in a bundle.</summary>
    public static int SizeOf(PeerFrame frame) => sizeof(uint) + frame.Bytes.Length;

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

    /// <summary>All frames of a bundle, or none. Each is checked later like one that came alone.</summary>
    public static bool TryDecode(PeerFrame bundle, [NotNullWhen(true)] out List<PeerFrame>? frames, [NotNullWhen(false)] out string? error)
    {
        frames = null;
        if (!PeerFrameHeader.TryRead(bundle.Bytes, out _, out ReadOnlyMemory<byte> body, out error))
        {
            return false;
        }

        List<PeerFrame> read = [];
        for (ReadOnlySpan<byte> rest = body.Span; !rest.IsEmpty; rest = rest[SizeOf(read[^1])..])
        {
            if (!BinaryPrimitives.TryReadInt32LittleEndian(rest, out int length)
                || length < PeerFrameHeader.Size
                || length > rest.Length - sizeof(uint))
            {
                error = $"frame {read.Count} of a bundle has an impossible length";
                return false;
            }

            // A copy: an entry that stays in one stream's log must not keep the frames of all others in memory.
            read.Add(new PeerFrame(rest.Slice(sizeof(uint), length).ToArray()));
            if (IsBundle(read[^1]))
            {
                error = "a bundle within a bundle";
                return false;
            }
        }

        frames = read;
        return true;
    }

    /// <summary>Whether it claims to be one.</summary>
    public static bool IsBundle(PeerFrame frame) => frame.Bytes.Span is [_, (byte)PeerFrameType.Bundle, ..];
}
