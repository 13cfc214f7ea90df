using Akka.Event;

namespace RaftActors.Hosting;

/// <summary>The log lines about the .NET host.</summary>
internal static class HostLogLines
{
    public static void StopTooLate(ILoggingAdapter log, IEnumerable<string> services) =>
        log.Event(720).Warning(
            "The hosted services {Services} stop after the actor system, and cannot use streams then. Register them after AddAkka.",
            string.Join(", ", services));
}
