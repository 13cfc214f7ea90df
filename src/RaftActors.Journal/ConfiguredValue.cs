using Akka.Configuration;
using Akka.Event;
using RaftActors.Disk;

namespace RaftActors.Journal;

/// <summary>Values of a plugin's section.</summary>
internal static class ConfiguredValue
{
    /// <summary>Keys without a default that Akka.Persistence, Akka.Hosting or the runtime may put into any plugin's section.</summary>
    private static readonly string[] CommonKeys = ["event-adapters", "event-adapter-bindings", "auto-initialize", "replay-batch-size"];

    /// <summary>
    /// Warns of each key of the section that nobody reads. A misspelt <c>directory</c> would otherwise put the data elsewhere
    /// unnoticed. Such a key is not refused, because released versions start with it.
    /// </summary>
    /// <param name="config">The plugin's section.</param>
    /// <param name="plugin">The path of the plugin's defaults.</param>
    /// <param name="common">Akka's defaults for all plugins of this kind.</param>
    /// <param name="log">The plugin's log.</param>
    public static void WarnOfUnknownKeys(this Config config, string plugin, Config? common, ILoggingAdapter log)
    {
        string[] own = [.. KeysOf(RaftJournal.DefaultConfig().GetConfig(plugin))];
        foreach (string key in KeysOf(config).Except([.. own, .. KeysOf(common), .. CommonKeys]))
        {
            LogLine.UnknownSetting(plugin, key, string.Join(", ", own)).WriteTo(log);
        }

        static IEnumerable<string> KeysOf(Config? section) => section?.AsEnumerable().Select(static setting => setting.Key) ?? [];
    }

    /// <exception cref="ConfigurationException">The setting <c>directory</c> names none.</exception>
    public static string ReadDirectory(this Config config)
    {
        string directory = config.GetString("directory") ?? "";
        string? mistake = directory.Length == 0 ? "is empty" : ConfiguredPath.WhyMisread(directory);
        return mistake is null ? directory : throw new ConfigurationException($"directory {mistake}.");
    }

    /// <summary>Reads one, and says which it is when it cannot be read: Akka says only what is wrong with it.</summary>
    /// <exception cref="ConfigurationException">It is no such value.</exception>
    public static T Read<T>(this Config config, string key, Func<string, T> read)
    {
        try
        {
            return read(key);
        }
        catch (Exception e)
        {
            throw new ConfigurationException($"{key} is [{config.GetString(key)}]: {e.GetBaseException().Message}", e);
        }
    }
}
