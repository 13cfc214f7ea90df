using Akka.Actor;
using Akka.Configuration;

namespace RaftActors.Determinism.Substitutes;

/// <summary>A run starts many actor systems, so the slowest parts of reading their settings get shortcuts with the same results.</summary>
[Replaces(typeof(Config), typeof(ConfigurationFactory), "RaftActors.Threads.OwnThread")]
public static class AkkaSettings
{
    /// <summary>Set this to <c>on</c>, and the runtime uses threads and watches its files as it does with Akka's own scheduler.</summary>
    public const string ThreadsKey = "virtual.threads";

    // Only the defaults of libraries are this long, so their number is bounded.
    private const int MinCachedLength = 8000;

    private static readonly Dictionary<string, Config> Parsed = [];

    public static bool IsAllowed(ActorSystem system) =>
        system.Scheduler is HashedWheelTimerScheduler || system.Settings.Config.GetBoolean(ThreadsKey);

    /// <summary>An actor with a stash asks for the empty path, for which Akka would merge all fallbacks again.</summary>
    public static Config GetConfig(Config config, string path) => path.Length == 0 ? config : config.GetConfig(path);

    public static Config ParseString(string hocon) => hocon.Length < MinCachedLength
        ? ConfigurationFactory.ParseString(hocon, null)
        : Parsed.GetValueOrDefault(hocon) ?? (Parsed[hocon] = ConfigurationFactory.ParseString(hocon, null));
}
