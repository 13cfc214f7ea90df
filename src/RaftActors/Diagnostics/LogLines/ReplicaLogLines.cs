using Akka.Event;

namespace RaftActors.Internal.Diagnostics.LogLines;

/// <summary>Log lines about state machines that pause, diverge or are rebuilt.</summary>
internal static class ReplicaLogLines
{
    public static void NeedsUpgrade(ILoggingAdapter log, StreamId stream, NodeId node, string reason) =>
        log.Event(96).Warning("Stream {Stream} node {Node} has paused applying: {Reason}", stream, node, reason);

    public static void Diverged(ILoggingAdapter log, StreamId stream, NodeId node, string reason) =>
        log.Event(98).Error("Stream {Stream} node {Node} has diverged and stops serving: {Reason}", stream, node, reason);

    public static void VerdictNotRead(ILoggingAdapter log, StreamId stream, NodeId node, string reason) =>
        log.Event(710).Warning(
            "Stream {Stream} node {Node} cannot read whether it had diverged, and serves until its state is compared. "
            + "Check the snapshot store: {Reason}",
            stream, node, reason);

    public static void Rebuilding(ILoggingAdapter log, StreamId stream, NodeId node, NodeId source, int block, int blocks) =>
        log.Event(102).Info(
            "Stream {Stream} node {Node}: rebuilding from member {Source}, block {Block} of {Blocks}", stream, node, source, block, blocks);

    public static void Restarting(ILoggingAdapter log, StreamId stream, NodeId node, string reason) =>
        log.Event(103).Info("Stream {Stream} node {Node} restarts its state machine: {Reason}", stream, node, reason);

    public static void CallbackBlocked(ILoggingAdapter log, StreamId stream, NodeId node, string mistake) =>
        log.Event(104).Error("Stream {Stream} node {Node}: {Mistake}", stream, node, mistake);
}
