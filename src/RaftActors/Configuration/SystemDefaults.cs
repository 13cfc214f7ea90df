using Akka.Actor;
using Akka.Configuration;
using RaftActors.Configuration;

namespace RaftActors.Internal.Configuration;

/// <summary>
/// Puts the defaults and the serializers of RaftActors below the configuration of an actor system. Akka recreates all serializers from the
/// configuration whenever something is put there, as Akka.Persistence does when it is loaded; one that was added by code is then lost.
/// </summary>
internal static class SystemDefaults
{
    private static readonly Config All = RaftSettings.Serializers().WithFallback(RaftSettings.Reference());

    /// <summary>Does nothing when it is there already. Thread-safe.</summary>
    public static void AddTo(ActorSystem system)
    {
        lock (All)
        {
            system.Settings.InjectTopLevelFallback(All);
        }
    }

    /// <summary>The same for a system that opens the log store, which then also gets the settings of our plugins.</summary>
    public static void AddWithStoresTo(ActorSystem system)
    {
        lock (All)
        {
            AddTo(system);
            Config config = system.Settings.Config;
            if (LogStores.LacksDefaults(config))
            {
                system.Settings.InjectTopLevelFallback(LogStores.DefaultsFor(config));
            }
        }
    }
}
