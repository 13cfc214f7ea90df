using Akka.Event;

namespace RaftActors.Hosting;

/// <summary>The log lines about the .NET host.</summary>
internal static class HostLogLines
{
    public static void StopTooLate(ILoggingAdapter log, IEnumerable<string> services) =>
        log.Event(720).Warning(
            "The hosted services {Services} stop after the actor system, and cannot use streams then. Register them after AddAkka.",
            string.Join(", ", services));

    public static void TestNode(ILoggingAdapter log, string folder) =>
        log.Event(729).Warning(
            "AddRaftTestNode has made this a single node for a test. Nothing is replicated, and {Folder} is deleted when it stops.",
            folder);

    public static void DevelopmentNode(ILoggingAdapter log, string address, string folder) =>
        log.Event(1050).Info(
            "No nodes are listed, so this is a single node for development, at {Address}. To start again, delete its data in {Folder}.",
            address, folder);

    public static void NoBackups(ILoggingAdapter log) =>
        log.Event(1051).Warning("Only this node is listed, and it writes no backups. Set Raft:BackupPath to a folder on another disk.");

    public static void KeysStayLocal(ILoggingAdapter log) =>
        log.Event(1052).Warning(
            "This node keeps its data protection keys to itself, in the user's profile, until the deployment has reached all nodes.");

    public static void ProfileRead(ILoggingAdapter log, string folder, int count) =>
        log.Event(1053).Info(
            "The application is being moved, so this node has read the user's profile in {Folder}, and added {Count} of its data "
            + "protection keys to raft-keys.",
            folder, count);

    public static void ProfileUnreadable(ILoggingAdapter log, string folder, string reason) =>
        log.Event(1054).Warning(
            "The application's earlier data protection keys in {Folder} cannot be read, so its earlier cookies and protected data are "
            + "refused. Remove the cause, and restart this node: {Reason}",
            folder, reason);

    public static void KeyUnreadable(ILoggingAdapter log, string key) =>
        log.Event(1055).Warning(
            "The data protection key {Key} is encrypted with a secret that this node lacks, so cookies and data that it protects are "
            + "refused. To read them, start the nodes once with the former secret in RaftKeys:Secret.",
            key);

    public static void KeyInPlainText(ILoggingAdapter log) =>
        log.Event(1056).Warning(
            "A data protection key is stored in plain text, also in backups, because this node has no secret. Set RaftKeys:Secret.");

    public static void KeysEncrypted(ILoggingAdapter log) =>
        log.Event(1057).Warning(
            "The data protection keys that were stored in plain text are now encrypted. The log keeps their text until 'raftactors purge "
            + "--stream raft-keys', and backups until they expire. Revoke those keys if others may have read them.");

    public static void KeysNotRefreshed(ILoggingAdapter log, Exception cause) =>
        log.Event(1058).Warning("This node could not update its data protection keys, and will try again: {Reason}", cause.Message);

    public static void DataFolderWatched(ILoggingAdapter log, string root) =>
        log.Event(910).Info(
            "The host's file watcher of {Root} also covers the data folder, which costs processor time for each write. To save it, stop "
            + "the node, move the folder out of there, and set DataPath.",
            root);
}
