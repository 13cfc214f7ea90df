using Akka.Event;

namespace RaftActors.Internal.Diagnostics.LogLines;

/// <summary>Log lines about terms and indexes after a restore or a forced recovery. Events 760 to 769.</summary>
internal static class EpochLogLines
{
    public static void NoEpoch(ILoggingAdapter log, StreamId stream, NodeId node, LogIndex last) =>
        log.Event(760).Warning(
            "Stream {Stream} node {Node}: a survivor or the tool runs RaftActors 0.3.0 or earlier, so the recovery uses terms and the "
            + "indexes after {Index} again. Rebuild readers that are past that index, and reset the fencing tokens in your resources",
            stream, node, last);
}
