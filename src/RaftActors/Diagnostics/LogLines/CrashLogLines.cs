using Akka.Event;

namespace RaftActors.Internal.Diagnostics.LogLines;

/// <summary>Log lines about calls to a state machine in which the process has died. Events 1020 to 1029.</summary>
internal static class CrashLogLines
{
    public static void TriesAgain(ILoggingAdapter log, StreamId stream, NodeId node, string call) =>
        log.Event(1020).Warning("Stream {Stream} node {Node}: the process has died while {Call}, which is tried again", stream, node, call);

    public static void NotRecorded(ILoggingAdapter log, string folder, string reason) =>
        log.Event(1021).Warning(
            "Crashes cannot be recorded in {Folder}, so a command that kills the process may do so at every start. "
            + "Free disk space or make the folder writable, and restart: {Reason}",
            folder, reason);
}
