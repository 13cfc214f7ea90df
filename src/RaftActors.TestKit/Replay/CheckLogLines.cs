using Akka.Event;
using RaftActors.Logs;

namespace RaftActors.TestKit.Replay;

/// <summary>Log lines of <see cref="StateMachineCheck"/>.</summary>
internal static class CheckLogLines
{
    public static void NeverAccepted(ILoggingAdapter log, string findings) =>
        log.Event(930).Warning("{Findings} Call StateMachineCheck.RunStrictAsync to make this a failure.", findings);
}
