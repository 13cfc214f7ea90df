using Akka.Event;

namespace RaftActors.Internal.Diagnostics.LogLines;

/// <summary>Log lines about a node's disk space and file descriptors. Events 970 to 979.</summary>
internal static class ResourceLogLines
{
    public static void DiskLow(ILoggingAdapter log, string reason) => log.Event(970).Warning("On this node, {Reason}.", reason);

    public static void DiskFull(ILoggingAdapter log, string reason) =>
        log.Event(971).Error("Streams that need this node for a quorum refuse writes, because {Reason}.", reason);

    public static void DiskHasSpace(ILoggingAdapter log) => log.Event(972).Info("This node has disk space for writes again.");

    public static void FilesLow(ILoggingAdapter log, string reason) =>
        log.Event(973).Warning("This node takes no new replicas with a state on disk, because it has {Reason}.", reason);

    public static void GcModeChanged(ILoggingAdapter log, string optOut) => log.Event(911).Info(
        "A state in memory is large, so this process's GCSettings.LatencyMode is now SustainedLowLatency, which avoids long pauses. "
        + "The runtime switch {Switch} prevents that.",
        optOut);

    public static void GcModeBlocks(ILoggingAdapter log, System.Runtime.GCLatencyMode mode, string optOut) => log.Event(912).Warning(
        "A state in memory is large, and with GCSettings.LatencyMode {Mode} a collection can pause this node until another is elected. "
        + "Enable concurrent garbage collection, or accept that with the runtime switch {Switch}.",
        mode, optOut);
}
