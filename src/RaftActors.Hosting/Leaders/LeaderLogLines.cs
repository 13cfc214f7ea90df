using Akka.Event;

namespace RaftActors.Hosting.Leaders;

/// <summary>The log lines about leader-only services.</summary>
internal static class LeaderLogLines
{
    public static void NoSuchStream(ILoggingAdapter log, string service, string name) =>
        log.Event(630).Warning(
            "The leader service {Service} waits for a stream or catalog named '{StreamName}', which this node does not run.",
            service, name);

    public static void Failed(ILoggingAdapter log, Exception cause, string service, LeaderContext leader, TimeSpan backoff) =>
        log.Event(631).Error(
            cause,
            "Stream {StreamName}: the leader service {Service} failed in term {Term}. If this node keeps it, it restarts in {Backoff}.",
            leader.Stream.Definition.Label, service, leader.Term, backoff);

    public static void ReaderFailed(
        ILoggingAdapter log, Exception cause, string reader, LeaderContext leader, LogIndex index, TimeSpan backoff) =>
        log.Event(821).Error(
            cause,
            "Stream {StreamName}: reader '{Reader}' failed on the command at index {Index}, and gets it again in {Backoff}.",
            leader.Stream.Definition.Label, reader, index, backoff);

    public static void ReaderContinuesAfterGap(ILoggingAdapter log, string reader, LeaderContext leader, LogIndex from, LogIndex to) =>
        log.Event(822).Warning(
            "Stream {StreamName}: reader '{Reader}' has lost the commands after index {Index}, and continues after {Next}.",
            leader.Stream.Definition.Label, reader, from, to);

    public static void ReaderHandsOver(ILoggingAdapter log, string reader, LeaderContext leader, LogIndex position, NodeId successor) =>
        log.Event(823).Warning(
            "Stream {StreamName}: this member lacks the commands after index {Index} for reader '{Reader}', so member {Peer} is to lead.",
            leader.Stream.Definition.Label, position, reader, successor);

    public static void IgnoresCancellation(ILoggingAdapter log, string service, LeaderContext leader, TimeSpan time) =>
        log.Event(632).Warning(
            "Stream {StreamName}: the leader service {Service} of term {Term} still runs {Time} after it was cancelled. "
            + "It must observe its cancellation token. Its successor waits for at most the host's ShutdownTimeout, and this node "
            + "starts no other run until it has ended.",
            leader.Stream.Definition.Label, service, leader.Term, time);
}
