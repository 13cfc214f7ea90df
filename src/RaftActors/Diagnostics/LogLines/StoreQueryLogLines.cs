using Akka.Event;

namespace RaftActors.Internal.Diagnostics.LogLines;

/// <summary>Log lines about the queries of a state on disk. Events 950 to 959.</summary>
internal static class StoreQueryLogLines
{
    public static void DelaysCommands(ILoggingAdapter log, StreamId stream, NodeId node, string query, string reason) =>
        log.Event(950).Warning(
            "Stream {Stream} node {Node} has delayed commands for the slow query {Query}. It cannot run beside them, because {Reason}",
            stream, node, query, reason);

    public static void AwaitsDatabase(ILoggingAdapter log, string database, string reason) =>
        log.Event(951).Warning("The application is waiting for the database {Database}: {Reason}", database, reason);

    public static void TransactionEnded(ILoggingAdapter log, string database, string context, string reason) =>
        log.Event(952).Warning(
            "A transaction of {Context} on the database {Database} was rolled back: {Reason}", context, database, reason);

    public static void AwaitsStartup(ILoggingAdapter log) =>
        log.Event(953).Warning("The application is waiting for the start-up code of another node, which runs on one node at a time.");

    public static void StartupLockUnused(ILoggingAdapter log, string reason) =>
        log.Event(954).Warning("This node's start-up code may run at the same time as that of others: {Reason}.", reason);
}
