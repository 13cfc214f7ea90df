using Akka.Event;
using RaftActors.Internal.Network.Frames;

namespace RaftActors.Remoting;

/// <summary>
/// One encoded message between members, as it travels over Akka.Remote with a serializer of its own. Frames to an unreachable member are
/// not logged as dead letters.
/// </summary>
public sealed class PeerFrame : IDeadLetterSuppression
{
    /// <summary>Wraps encoded bytes; they are not copied and not yet checked.</summary>
    /// <param name="bytes">One frame.</param>
    public PeerFrame(ReadOnlyMemory<byte> bytes) => Bytes = bytes;

    /// <summary>The whole encoded frame: its <see cref="PeerFrameHeader"/>, followed by its body.</summary>
    public ReadOnlyMemory<byte> Bytes { get; }

    /// <inheritdoc/>
    public override string ToString() => $"peer frame of {Bytes.Length} bytes";
}
