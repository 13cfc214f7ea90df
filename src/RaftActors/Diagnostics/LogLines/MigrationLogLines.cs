using Akka.Event;

namespace RaftActors.Internal.Diagnostics.LogLines;

/// <summary>Log lines about running <c>OnVersionRaised</c>. Events 737 to 739.</summary>
internal static class MigrationLogLines
{
    public static void Failed(ILoggingAdapter log, Exception cause, StreamId stream, NodeId node, int version) =>
        log.Event(737).Error(
            cause,
            "Stream {Stream} node {Node}: the migration to version {Version} has failed and is undone. Repair the data, or deploy a fix",
            stream, node, version);

    public static void TakesLong(ILoggingAdapter log, StreamId stream, NodeId node, long seconds) =>
        log.Event(738).Warning(
            "Stream {Stream} node {Node} has been migrating for {Seconds} s. Writes wait for that", stream, node, seconds);

    public static void ReadsWait(ILoggingAdapter log, Exception cause, StreamId stream, NodeId node) =>
        log.Event(739).Warning(
            cause, "Stream {Stream} node {Node}: queries wait for the migration, because no second instance can answer them", stream, node);
}
