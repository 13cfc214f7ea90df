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

    public static void ShardingTimeoutTooShort(ILoggingAdapter log, string section) => log.Event(926).Warning(
        "Sharding remembers entities in the replicated journal, and one election can exceed Akka's default timeouts, which restarts "
        + "shards. Set waiting-for-state-timeout and updating-state-timeout in {Section} to 10s.",
        section);

    public static void ShardingSharesJournal(ILoggingAdapter log, string setting, string plugin) => log.Event(927).Warning(
        "Shards recover through the journal plugin of their entities, so they wait behind them, and are restarted if there are many. "
        + "Set {Setting}, or JournalPluginId of their options, to {Plugin}: the same journal with a queue of its own.",
        setting, plugin);

    public static void Unreadable(ILoggingAdapter log, string what) => log.Event(928).Error("A recovery fails. {What}", what);
}
