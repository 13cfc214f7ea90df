using Akka.Event;
using RaftActors.Logs;

namespace RaftActors.Persistence;

/// <summary>Every line that this package logs. Their numbers are 920 to 929.</summary>
internal static class LogLines
{
    public static void Waiting(ILoggingAdapter log, string reason) =>
        log.Event(920).Warning("Recoveries and live queries are waiting for a majority of the journal's voters: {Reason}", reason);

    public static void StartFailed(ILoggingAdapter log, Exception error, string stream) =>
        log.Event(921).Error(error, "This node's member of the journal's stream {Stream} could not be started.", stream);
}
