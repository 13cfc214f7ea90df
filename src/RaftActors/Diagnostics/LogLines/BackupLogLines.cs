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

    public static void IsCopy(ILoggingAdapter log, NodeId node, string address) =>
        log.Event(503).Warning(
            "Node {Node} at {Address} is a copy that was restored for reading. It connects to no other node, and runs no timers, durable "
            + "readers, leader services or locks. For production, restore again without --copy",
            node, address);

    public static void IsRehearsal(ILoggingAdapter log, string reason) =>
        log.Event(518).Warning("This node is no production: {Reason}. See Raft:RestoreAs", reason);

    public static void RehearsalRefused(ILoggingAdapter log, string reason) =>
        log.Event(519).Warning("A rehearsal of a restore lists this node as a member, and its frames are ignored: {Reason}", reason);

    public static void FolderFails(ILoggingAdapter log, string folder, string reason) =>
        log.Event(504).Warning("Backups to {Folder} fail, and are retried: {Reason}", folder, reason);

    public static void FolderWorks(ILoggingAdapter log, string folder) => log.Event(505).Info("Backups are written to {Folder}", folder);

    public static void Gap(ILoggingAdapter log, string stream, long after, long last) =>
        log.Event(506).Warning(
            "Stream {Stream}: the backup folder has a gap, because this node no longer has the entries {First} to {Last}. "
            + "A new whole backup follows",
            stream, after + 1, last);

    public static void FileLost(ILoggingAdapter log, string path) =>
        log.Event(507).Warning("{Path} has lost files, which may leave a gap. New whole backups follow", path);

    public static void NotExpired(ILoggingAdapter log, string folder, string reason) =>
        log.Event(508).Warning("Expired files in {Folder} were not deleted: {Reason}", folder, reason);

    public static void FileDamaged(ILoggingAdapter log, string reason) =>
        log.Event(509).Error("A file of the backups has rotted: {Reason} The streams that need it get new whole backups", reason);

    public static void Restoring(ILoggingAdapter log, NodeId node, string what) =>
        log.Event(751).Warning("Node {Node} restores its data, because its settings ask for that: {What}", node, what);

    public static void RestoreProgress(ILoggingAdapter log, NodeId node, string what) =>
        log.Event(752).Info("The restore of node {Node} is {What}", node, what);

    public static void NotRestoredAgain(ILoggingAdapter log, NodeId node, string moment, string reason) =>
        log.Event(753).Info(
            "Node {Node} is not restored to {Moment}, because {Reason}. You can remove that setting. For another restore, change the time",
            node, moment, reason);

    public static void MigrationHeld(ILoggingAdapter log, string database, string reason) =>
        log.Event(755).Warning("Database {Database}: {Reason}", database, reason);

    public static void CopyNotMigrated(ILoggingAdapter log, string database) =>
        log.Event(756).Warning("Database {Database} is not migrated, because this node is a copy that was restored for reading", database);

    public static void OtherSqlite(ILoggingAdapter log, StreamId stream, NodeId node, string reason) =>
        log.Event(515).Warning("Stream {Stream} node {Node}: {Reason}", stream, node, reason);

    public static void NoReceipt(ILoggingAdapter log, NodeId node, string reason) =>
        log.Event(754).Warning(
            "Node {Node} could not note its restore in the backup folder: {Reason} Remove Raft:RestoreUntil, or an empty disk would be "
            + "restored to that moment",
            node, reason);

    public static void Rewound(ILoggingAdapter log, string folder) =>
        log.Event(757).Warning(
            "This node has less data than it had when it last wrote to {Folder}, as on an old copy of its disk. Its members neither vote "
            + "nor serve until they have caught up. If that lasts, follow 'raftactors status'",
            folder);

    public static void LossAccepted(ILoggingAdapter log, string folder) =>
        log.Event(759).Warning(
            "This node continues with the data on its disk, as an operator has decided. {Folder} may have later writes, and is left as it "
            + "is. The backups begin a new history",
            folder);

    public static void NodeLeftOut(ILoggingAdapter log, NodeId node, string reason) =>
        log.Event(750).Warning("A backup continues without node {Node}, and lacks any stream that only it runs: {Reason}", node, reason);
}
