using Akka.Event;

namespace RaftActors.Internal.Diagnostics.LogLines;

/// <summary>Log lines about commands that throw, and are left out.</summary>
internal static class FailureLogLines
{
    public static void Skipped(ILoggingAdapter log, Exception cause, StreamId stream, NodeId node, LogIndex entry, string reason) =>
        log.Event(930).Error(
            cause, "Stream {Stream} node {Node}: entry {Index} is undone and skipped: {Reason}", stream, node, entry, reason);

    public static void Rewinding(ILoggingAdapter log, StreamId stream, NodeId node, LogIndex at, LogIndex last) =>
        log.Event(931).Info(
            "Stream {Stream} node {Node} restores its state after a failed command: entry {Index} of {Last}", stream, node, at, last);

    public static void NotCopied(ILoggingAdapter log, Exception cause, StreamId stream, NodeId node) =>
        log.Event(932).Warning(
            cause, "Stream {Stream} node {Node} cannot copy its state, so undoing each failed command replays the log", stream, node);

    public static void FetchesState(ILoggingAdapter log, StreamId stream, NodeId node, LogIndex entry, string reason) =>
        log.Event(933).Warning(
            "Stream {Stream} node {Node} cannot apply entry {Index}, and fetches the state of a member that has: {Reason}",
            stream, node, entry, reason);

    public static void NotRestored(ILoggingAdapter log, StreamId stream, NodeId node, string field) =>
        log.Event(1010).Warning(
            "Stream {Stream} node {Node} replays commands that change {Field}, which is shared and outside of Save and Load. That is "
            + "harmless for a cache or a metric. If it is state, it is now wrong: restart this process, and add it to Save and Load",
            stream,
            node,
            field);
}
