using Akka.Event;

namespace RaftActors.Internal.Diagnostics.LogLines;

/// <summary>Log lines about named readers.</summary>
internal static class ReaderLogLines
{
    public static void ReaderLeftBehind(ILoggingAdapter log, StreamId stream, NodeId node, string reader, long position) =>
        log.Event(602).Warning(
            "Stream {Stream} node {Node}: the log after index {Index} is no longer kept for reader '{Reader}', which lags by more than "
            + "snapshot-reserved-for-readers. It has to continue from the current state",
            stream, node, position, reader);

    public static void SentWithoutHeldLog(ILoggingAdapter log, StreamId stream, NodeId node, NodeId member) =>
        log.Event(770).Warning(
            "Stream {Stream} node {Node}: member {Member} gets the snapshot without the log that is held for readers, which cannot be "
            + "read here. Until the readers have passed the snapshot, they need another member",
            stream, node, member);
}
