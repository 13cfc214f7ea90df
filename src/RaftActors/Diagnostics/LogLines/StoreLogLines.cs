using Akka.Event;

namespace RaftActors.Internal.Diagnostics.LogLines;

/// <summary>Log lines about large states. Events 771 to 789.</summary>
internal static class StoreLogLines
{
    public static void NoSnapshots(ILoggingAdapter log, StreamId stream, NodeId node, long entries, string remedy) =>
        log.Event(771).Warning(
            "Stream {Stream} node {Node} has {Entries} entries in its log. Its state machine has no snapshots, so the log grows without "
            + "limit, and every start replays all of it. {Remedy}",
            stream, node, entries, remedy);

    public static void ForeignStoreKept(ILoggingAdapter log, StreamId stream, NodeId node, string path) =>
        log.Event(772).Warning(
            "Stream {Stream} node {Node} has moved a state store of another history to {Path}. Delete it if nobody needs it",
            stream, node, path);

    public static void Exporting(ILoggingAdapter log, StreamId stream, NodeId node, LogIndex index, long mebibytes) =>
        log.Event(773).Info(
            "Stream {Stream} node {Node} is copying its state at index {Index} for another member or a backup: {Mebibytes} MiB so far",
            stream, node, index, mebibytes);

    public static void Loading(ILoggingAdapter log, StreamId stream, NodeId node, LogIndex index, long mebibytes, long total) =>
        log.Event(774).Info(
            "Stream {Stream} node {Node} is loading the snapshot of index {Index}: {Mebibytes} of {Total} MiB",
            stream, node, index, mebibytes, total);

    public static void Sending(ILoggingAdapter log, StreamId stream, NodeId node, NodeId peer, long mebibytes, long total) =>
        log.Event(775).Info(
            "Stream {Stream} node {Node} has sent {Mebibytes} of {Total} MiB of its snapshot to member {Peer}",
            stream, node, mebibytes, total, peer);

    // No warning: this is also how a restore, a rebuild and an interrupted installation continue.
    public static void ReplacesStore(ILoggingAdapter log, StreamId stream, NodeId node, LogIndex index, string reason) =>
        log.Event(776).Info(
            "Stream {Stream} node {Node} fills its state store from the snapshot of index {Index}, because of {Reason}",
            stream, node, index, reason);

    public static void StartsInMemory(ILoggingAdapter log, StreamId stream, NodeId node, string reason) =>
        log.Event(777).Info(
            "Stream {Stream} node {Node} keeps its state in memory until its log or a snapshot moves it to disk, because of {Reason}",
            stream, node, reason);

    public static void Moved(ILoggingAdapter log, StreamId stream, NodeId node, LogIndex index, TimeSpan took) =>
        log.Event(778).Info(
            "Stream {Stream} node {Node} has moved its state from memory to disk at index {Index}, in {Milliseconds} ms",
            stream, node, index, (long)took.TotalMilliseconds);
}
