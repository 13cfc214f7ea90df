using Akka.Event;

namespace RaftActors.Internal.Diagnostics.LogLines;

/// <summary>Log lines about backups. Events 500 to 519, and 750 to 759.</summary>
internal static class BackupLogLines
{
    public static void BackedUp(ILoggingAdapter log, NodeId node, StreamBackup backup) =>
        log.Event(500).Info(
            "Stream {Stream} node {Node}: backed up the log up to index {Index} ({Bytes} bytes)",
            backup.Id, node, backup.LastIndex, backup.Bytes);

    public static void Failed(ILoggingAdapter log, StreamId stream, NodeId node, string reason) =>
        log.Event(501).Warning("Stream {Stream} node {Node}: a backup failed: {Reason}", stream, node, reason);

    public static void Restored(ILoggingAdapter log, NodeId node, StreamBackup backup, StreamMembership membership) =>
        log.Event(502).Info(
            "Stream {Stream} node {Node}: restored a backup up to index {Index}, with {Membership} and the new identity {Identity}",
            backup.Id, node, backup.LastIndex, membership, membership.Identity);

    public static void NodeLeftOut(ILoggingAdapter log, NodeId node, string reason) =>
        log.Event(750).Warning("A backup continues without node {Node}, and lacks any stream that only it runs: {Reason}", node, reason);
}
