using Akka.Event;

namespace RaftActors.Internal.Diagnostics.LogLines;

/// <summary>Log lines about a leader that cannot do its work, and its replacement. Events 580 to 599.</summary>
internal static class LeadershipLogLines
{
    public static void StorageUnreadable(ILoggingAdapter log, StreamId stream, NodeId node, NodeId peer, string reason) =>
        log.Event(580).Error(
            "Stream {Stream} node {Node}: this leader cannot read what node {Peer} needs: {Reason}. It takes a new snapshot, and "
            + "transfers leadership if that does not help. Check this node's disk",
            stream, node, peer, reason);

    public static void WarmupFailed(ILoggingAdapter log, Exception cause) =>
        log.Event(581).Info(
            "The code of a failover could not be compiled in advance, so the first one takes longer: {Reason}", cause.FullMessage());
}
