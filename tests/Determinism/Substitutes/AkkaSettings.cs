using System.Reflection;
using Akka.Actor;
using Akka.Configuration;

namespace RaftActors.Determinism.Substitutes;

/// <summary>A run starts many actor systems, so the slowest parts of reading their settings get shortcuts with the same results.</summary>
[Replaces(typeof(Config), typeof(ConfigurationFactory), "RaftActors.Threads.OwnThread")]
public static class AkkaSettings
{
    /// <summary>Set this to <c>on</c>, and the runtime uses threads and watches its files as it does with Akka's own scheduler.</summary>
    public const string ThreadsKey = "virtual.threads";

    private static readonly Dictionary<(string Name, Assembly Assembly), Config> Resources = [];

    public static bool IsAllowed(ActorSystem system) =>
        system.Scheduler is HashedWheelTimerScheduler || system.Settings.Config.GetBoolean(ThreadsKey);

    /// <summary>An actor with a stash asks for the empty path, for which Akka would merge all fallbacks again.</summary>
    public static Config GetConfig(Config config, string path) => path.Length == 0 ? config : config.GetConfig(path);

    public static Config FromResource(string name, Assembly assembly)
    {
        if (!Resources.TryGetValue((name, assembly), out Config? config))
        {
            Resources[(name, assembly)] = config = ConfigurationFactory.FromResource(name, assembly);
        }

        return config;
    }
}
