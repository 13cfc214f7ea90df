using Akka.Event;

namespace RaftActors.Internal.Diagnostics.LogLines;

/// <summary>Log lines about deleted data. Events 990 to 994.</summary>
internal static class PurgeLogLines
{
    public static void Requested(ILoggingAdapter log, string who) =>
        log.Event(993).Info("An operator has begun a purge through {Who}", who);

    public static void Purged(ILoggingAdapter log, NodeId node, int streams) =>
        log.Event(990).Info("Node {Node}: an operator has purged deleted data from its files ({Streams} streams)", node, streams);

    public static void Remains(ILoggingAdapter log, NodeId node, string place, string reason) =>
        log.Event(991).Warning("Node {Node}: after a purge, deleted data may remain in {Place}: {Reason}", node, place, reason);

    public static void BackupHasDeletedData(ILoggingAdapter log, StreamId stream, NodeId node) =>
        log.Event(992).Warning(
            "Stream {Stream} node {Node}: a backup holds deleted data, because its removal has stopped or takes too long", stream, node);
}
