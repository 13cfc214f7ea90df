using Akka.Event;

namespace RaftActors.Internal.Diagnostics.LogLines;

/// <summary>Log lines about slow queries. Events 940 to 949.</summary>
internal static class QueryLogLines
{
    public static void LeaderIsBlocked(ILoggingAdapter log, StreamId stream, NodeId node, string call, NodeId successor) =>
        log.Event(940).Warning(
            "Stream {Stream} node {Node}: writes are waiting, and {Call}. Transferring leadership to node {Successor}",
            stream, node, call, successor);
}
