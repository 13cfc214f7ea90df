using Akka.Event;

namespace RaftActors.Internal.Diagnostics.LogLines;

/// <summary>Log lines about the types of typed streams.</summary>
internal static class ValueLogLines
{
    public static void NotAllStored(ILoggingAdapter log, string findings) =>
        log.Event(700).Warning(
            "Some members of a stream's types cannot be stored. {Findings} If a member is not part of the data, mark it with "
            + "[NonSerialized] ([field: NonSerialized] on a property) to end this warning. Otherwise change its type",
            findings);
}
