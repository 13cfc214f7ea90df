using System.Diagnostics.CodeAnalysis;
using RaftActors.Configuration;
using RaftActors.Internal.Network.Compression;
using RaftActors.Remoting;

namespace RaftActors.Internal.Network.Frames;

/// <summary>
/// A frame inside a compressed one, for peers that have said that they read it: snapshot blocks, forwarded proposals, messages of the
/// application.
/// </summary>
internal static class FramePacking
{
    /// <summary>The same frame, smaller when the settings and its content allow it.</summary>
    public static PeerFrame Pack(PeerFrame frame, StreamSettings settings, StreamId stream, NodeId from, NodeId to)
    {
        PeerFrameHeader header = new(PeerFrameType.Compressed, from, to, Term.Zero, LogIndex.Zero, false, stream);
        return PackedBytes.Pack(settings, frame.Bytes.Span, header.Length) is { } packed ? header.SealAround(packed) : frame;
    }

    /// <summary>Body: the whole frame as <see cref="PackedBytes"/>.</summary>
    public static bool TryUnpack(
        ReadOnlySpan<byte> body, int most, [NotNullWhen(true)] out PeerFrame? frame, [NotNullWhen(false)] out string? error)
    {
        frame = null;
        if (!PackedBytes.TryUnpack(body, most, 0, out byte[]? plain, out error))
        {
            return false;
        }

        if (plain.Length < PeerFrameHeader.Size || (PeerFrameType)plain[1] is PeerFrameType.Compressed or PeerFrameType.Fragment)
        {
            error = "a compressed frame with something inside that is never compressed";
            return false;
        }

        frame = new PeerFrame(plain);
        return true;
    }
}
