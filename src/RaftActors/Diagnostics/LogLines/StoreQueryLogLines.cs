using Akka.Event;

namespace RaftActors.Internal.Diagnostics.LogLines;

/// <summary>Log lines about the queries of a state on disk. Events 950 to 959.</summary>
internal static class StoreQueryLogLines
{
    public static void DelaysCommands(ILoggingAdapter log, StreamId stream, NodeId node, string query, string reason) =>
        log.Event(950).Warning(
            "Stream {Stream} node {Node} has delayed commands for the slow query {Query}. It cannot run beside them, because {Reason}",
            stream, node, query, reason);
}
