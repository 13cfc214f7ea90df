using Akka.Event;

namespace RaftActors.Internal.Diagnostics.LogLines;

/// <summary>Who has changed a state. People erase data in this way, so no line has a statement, or the reason for a rejection.</summary>
internal static class OperatorLogLines
{
    public static void Requested(ILoggingAdapter log, string who, string stream, string key) =>
        log.Event(955).Info("Operator {Operator} requests a change of stream {Name} (key {Key})", who, stream, key);

    public static void Applied(ILoggingAdapter log, string who, string stream, long index, string summary, string key) =>
        log.Event(956).Warning(
            "Operator {Operator} has changed stream {Name} with entry {Index}: {Summary} (key {Key})", who, stream, index, summary, key);

    public static void NotConfirmed(ILoggingAdapter log, string who, string stream, string outcome, string key) =>
        log.Event(957).Warning("The change of stream {Name} by operator {Operator} {Outcome} (key {Key})", stream, who, outcome, key);
}
