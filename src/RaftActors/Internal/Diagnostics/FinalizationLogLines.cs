using Akka.Event;

namespace RaftActors.Internal.Diagnostics;

/// <summary>Log lines about finalizing a deployment.</summary>
internal static class FinalizationLogLines
{
    public static void Held(ILoggingAdapter log, string reason) =>
        log.Event(730).Info("All nodes serve with the new build, and it can still be rolled back: {Reason}", reason);

    public static void Finalizing(ILoggingAdapter log, StreamId stream, NodeId node, long number) =>
        log.Event(731).Info(
            "Stream {Stream} node {Node} finalizes deployment {Number}: the previous build can no longer take over", stream, node, number);
}
