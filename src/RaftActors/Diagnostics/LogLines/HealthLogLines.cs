using Akka.Event;

namespace RaftActors.Internal.Diagnostics.LogLines;

/// <summary>Log lines about work that makes no progress. Events 980 to 989.</summary>
internal static class HealthLogLines
{
    public static void Degraded(ILoggingAdapter log, StreamId stream, NodeId node, string why) =>
        log.Event(980).Warning("Stream {Stream} node {Node} is degraded: {Reason}", stream, node, why);
}
