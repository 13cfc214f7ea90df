using Akka.Event;

namespace RaftActors.Internal.Diagnostics.LogLines;

/// <summary>Log lines about calls to a state machine that do not return. Events 960 to 969.</summary>
internal static class HangLogLines
{
    public static void Hangs(ILoggingAdapter log, StreamId stream, NodeId node, string call) =>
        log.Event(960).Warning("Stream {Stream} node {Node}: {Call}. Nothing is applied here until it does", stream, node, call);

    public static void CommandHangs(ILoggingAdapter log, StreamId stream, NodeId node, string call, LogIndex entry) =>
        log.Event(961).Warning(
            "Stream {Stream} node {Node}: {Call}. If it never will, deploy a fix or run 'raftactors skip' with --index {Index}",
            stream, node, call, entry);

    public static void Abandoned(ILoggingAdapter log, StreamId stream, NodeId node, string call) =>
        log.Event(962).Warning(
            "Stream {Stream} node {Node} abandons its state machine: {Call}. The call keeps its thread until it returns",
            stream, node, call);
}
