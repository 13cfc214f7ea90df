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

    public static void DataFolderWatched(ILoggingAdapter log, string root) =>
        log.Event(910).Info(
            "The host's file watcher of {Root} also covers the data folder, which costs processor time for each write. To save it, stop "
            + "the node, move the folder out of there, and set DataPath.",
            root);
}
