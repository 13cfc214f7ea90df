using System.ComponentModel;

namespace RaftActors.Remoting;

/// <summary>What went between a node and its peers since the extension was made, over all streams.</summary>
/// <param name="FramesSent">Frames handed to the transport.</param>
/// <param name="BytesSent">Bytes in them.</param>
/// <param name="FramesReceived">Frames that came in, good or bad.</param>
/// <param name="BytesReceived">Bytes in them.</param>
/// <param name="BadFrames">Frames that were dropped because they could not be believed.</param>
/// <param name="UnknownStreams">Frames for streams or members that this node does not run.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record PeerTrafficCounts(
    long FramesSent,
    long BytesSent,
    long FramesReceived,
    long BytesReceived,
    long BadFrames,
    long UnknownStreams)
{
    /// <summary>Messages of applications that arrived and were dropped, because too many waited already or the stream was not ready to take them.</summary>
    public long DroppedUserMessages { get; init; }
}
