using Akka.Event;

namespace RaftActors.Internal.Diagnostics.LogLines;

/// <summary>Log lines about shortages and damaged snapshots. Events 540 to 559.</summary>
internal static class StorageLogLines
{
    public static void WaitsForResources(ILoggingAdapter log, StreamId stream, NodeId node, string reason) =>
        log.Event(540).Error(
            "Stream {Stream} node {Node} has run out of a resource, or cannot use it. It is offline, and retries automatically: {Reason}",
            stream, node, reason);

    public static void WaitsForFile(ILoggingAdapter log, StreamId stream, NodeId node, string reason) =>
        log.Event(544).Error(
            "Stream {Stream} node {Node} is offline until another program closes a file, and then restarts automatically: {Reason}",
            stream, node, reason);

    public static void ReplaysWholeLog(ILoggingAdapter log, StreamId stream, NodeId node, string reason) =>
        log.Event(541).Warning(
            "Stream {Stream} node {Node} has no usable snapshot, and replays its whole log: {Reason}", stream, node, reason);

    public static void FetchesState(ILoggingAdapter log, StreamId stream, NodeId node, string reason) =>
        log.Event(542).Error(
            "Stream {Stream} node {Node} has no usable snapshot. It votes, but does not serve until it has fetched the state from the "
            + "leader: {Reason}",
            stream, node, reason);

    public static void RebuildRetried(ILoggingAdapter log, StreamId stream, NodeId node, TimeSpan wait, string reason) =>
        log.Event(543).Warning(
            "Stream {Stream} node {Node} could not fetch the state from the leader, and retries in {Wait}: {Reason}",
            stream, node, wait, reason);
}
