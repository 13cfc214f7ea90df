using Akka.Event;

namespace RaftActors.Internal.Diagnostics;

/// <summary>Log lines about replicated time and named readers.</summary>
internal static class TableLogLines
{
    public static void ClockDiffers(ILoggingAdapter log, StreamId stream, NodeId node, NodeId member, TimeSpan ahead) =>
        log.Event(600).Warning(
            "Stream {Stream} node {Node}: the clock of member {Member} is {Seconds} s {Direction} the date that a majority has reached, "
            + "and is ignored. Check the time synchronization of the nodes",
            stream, node, member, (long)ahead.Duration().TotalSeconds, ahead > TimeSpan.Zero ? "ahead of" : "behind");

    public static void TimeIsAhead(ILoggingAdapter log, StreamId stream, NodeId node, TimeSpan ahead) =>
        log.Event(601).Warning(
            "Stream {Stream} node {Node}: the replicated time is {Seconds} s ahead of the voters' clocks. It never goes back, and "
            + "continues at the normal rate",
            stream, node, (long)ahead.TotalSeconds);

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
