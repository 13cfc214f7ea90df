using Akka.Event;

namespace RaftActors.Internal.Diagnostics.LogLines;

/// <summary>Log lines about what waits for the finalization of a deployment.</summary>
internal static class DeferralLogLines
{
    public static void SnapshotDeferred(ILoggingAdapter log, StreamId stream, NodeId node, string reason) =>
        log.Event(740).Info("Stream {Stream} node {Node}: {Reason}", stream, node, reason);

    public static void Omissions(ILoggingAdapter log, StreamId stream, NodeId node, string what) =>
        log.Event(742).Warning("Stream {Stream} node {Node}: until the deployment is finalized, {What}", stream, node, what);

    public static void UnreachableEvent(ILoggingAdapter log, string what) =>
        log.Event(743).Warning("{What} Raise StateMachineVersion, or remove [RequiresVersion] from the event", what);
}
