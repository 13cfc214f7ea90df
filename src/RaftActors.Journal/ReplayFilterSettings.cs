using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence.Journal;

namespace RaftActors.Journal;

/// <summary>The section <c>replay-filter</c> of a journal: what becomes of events that two writers have mixed.</summary>
internal sealed record ReplayFilterSettings(ReplayFilterMode Mode, int WindowSize, int MaxOldWriters, bool Debug)
{
    /// <exception cref="ConfigurationException">There is no such mode.</exception>
    public static ReplayFilterSettings From(Config config) => new(
        config.GetString("replay-filter.mode", "").ToLowerInvariant() switch
        {
            "off" or "false" => ReplayFilterMode.Disabled,
            "repair-by-discard-old" => ReplayFilterMode.RepairByDiscardOld,
            "fail" => ReplayFilterMode.Fail,
            "warn" => ReplayFilterMode.Warn,
            var other => throw new ConfigurationException($"replay-filter.mode is [{other}]; allowed are off, repair-by-discard-old, fail and warn."),
        },
        config.GetInt("replay-filter.window-size", 100),
        config.GetInt("replay-filter.max-old-writers", 10),
        config.GetBoolean("replay-filter.debug"));

    /// <summary>The actor that gets a replay: a filter in front of the persistent actor, or that itself.</summary>
    public IActorRef Before(IActorRef persistentActor, IActorContext context) => Mode == ReplayFilterMode.Disabled
        ? persistentActor
        : context.ActorOf(
            ReplayFilter.Props(persistentActor, Mode, WindowSize, MaxOldWriters, Debug).WithDispatcher(context.Props.Dispatcher));
}
