using Akka.Event;

namespace RaftActors.Internal.Diagnostics;

/// <summary>Log lines about versions, skipped entries and divergence.</summary>
internal static class ReplicaLogLines
{
    public static void VersionRaised(ILoggingAdapter log, StreamId stream, NodeId node, int version, LogIndex index) =>
        log.Event(95).Info(
            "Stream {Stream} node {Node}: state machine version {Version} is effective from entry {Index} on",
            stream, node, version, index);

    public static void NeedsUpgrade(ILoggingAdapter log, StreamId stream, NodeId node, string reason) =>
        log.Event(96).Warning("Stream {Stream} node {Node} has paused applying: {Reason}", stream, node, reason);

    public static void Skipped(ILoggingAdapter log, StreamId stream, NodeId node, LogIndex index) =>
        log.Event(97).Warning(
            "Stream {Stream} node {Node}: entry {Index} is skipped at an operator's request",
            stream, node, index);

    public static void Diverged(ILoggingAdapter log, StreamId stream, NodeId node, string reason) =>
        log.Event(98).Error("Stream {Stream} node {Node} has diverged and stops serving: {Reason}", stream, node, reason);

    public static void Disputed(ILoggingAdapter log, StreamId stream, NodeId node, string reason) =>
        log.Event(99).Error("Stream {Stream} node {Node} may have diverged: {Reason}", stream, node, reason);

    public static void VerdictNotRead(ILoggingAdapter log, StreamId stream, NodeId node, string reason) =>
        log.Event(710).Warning(
            "Stream {Stream} node {Node} cannot read whether it had diverged, and serves until its state is compared. "
            + "Check the snapshot store: {Reason}",
            stream, node, reason);

    public static void VerdictNotWritten(ILoggingAdapter log, StreamId stream, NodeId node, string reason) =>
        log.Event(711).Warning(
            "Stream {Stream} node {Node} cannot record whether it has diverged, and will try again. Check the snapshot store: {Reason}",
            stream, node, reason);

    public static void BuildsDiffer(ILoggingAdapter log, StreamId stream, NodeId node, LogIndex index, string hashes) =>
        log.Event(100).Info(
            "Stream {Stream} node {Node}: members that run different builds have different state hashes at index {Index} ({Hashes}). "
            + "They are compared when they run the same build",
            stream, node, index, hashes);

    public static void NotHashed(ILoggingAdapter log, Exception cause, StreamId stream, NodeId node) =>
        log.Event(101).Warning(
            "Stream {Stream} node {Node}: the state cannot be hashed, so it is not compared with the other members: {Reason}",
            stream, node, cause.Message);

    public static void Rebuilding(ILoggingAdapter log, StreamId stream, NodeId node, NodeId source, int block, int blocks) =>
        log.Event(102).Info(
            "Stream {Stream} node {Node}: rebuilding from member {Source}, block {Block} of {Blocks}", stream, node, source, block, blocks);

    public static void Restarting(ILoggingAdapter log, StreamId stream, NodeId node, string reason) =>
        log.Event(103).Info("Stream {Stream} node {Node} restarts its state machine: {Reason}", stream, node, reason);

    public static void CallbackBlocked(ILoggingAdapter log, StreamId stream, NodeId node, string mistake) =>
        log.Event(104).Error("Stream {Stream} node {Node}: {Mistake}", stream, node, mistake);
}
