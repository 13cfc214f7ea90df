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
            "This node keeps its data protection keys to itself, because the nodes cannot share them before the deployment has reached "
            + "all of them. Restart it then.");

    public static void DataFolderWatched(ILoggingAdapter log, string root) =>
        log.Event(910).Info(
            "The host's file watcher of {Root} also covers the data folder, which costs processor time for each write. To save it, stop "
            + "the node, move the folder out of there, and set DataPath.",
            root);
}
