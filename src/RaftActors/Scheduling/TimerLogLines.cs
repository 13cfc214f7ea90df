using Akka.Event;

namespace RaftActors.Internal.Scheduling;

/// <summary>Log lines of the <see cref="TimerThread"/>. Events 590 to 599.</summary>
internal static class TimerLogLines
{
    public static void ActionFailed(ILoggingAdapter log, Exception cause) =>
        log.Event(590).Error(cause, "An action of the actor system's scheduler has thrown an exception, and is not repeated");
}
