namespace RaftActors.Remoting;

/// <summary>The traffic between a node and its peers since the extension was created, over all streams.</summary>
/// <param name="FramesSent">Frames handed to the transport.</param>
/// <param name="BytesSent">Bytes in them.</param>
/// <param name="FramesReceived">Frames that came in, good or bad.</param>
/// <param name="BytesReceived">Bytes in them.</param>
/// <param name="BadFrames">Frames that were dropped as invalid.</param>
/// <param name="UnknownStreams">Frames for streams or members that this node does not run.</param>
public sealed record PeerTrafficCounts(
    long FramesSent,
    long BytesSent,
    long FramesReceived,
    long BytesReceived,
    long BadFrames,
    long UnknownStreams)
{
    /// <summary>
    /// Incoming application messages that were dropped because too many were queued, or the stream was not ready for them.
    /// </summary>
    public long DroppedUserMessages { get; init; }
}
