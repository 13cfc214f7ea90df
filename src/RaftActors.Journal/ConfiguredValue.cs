using Akka.Configuration;
using RaftActors.Disk;

namespace RaftActors.Journal;

/// <summary>Values of a plugin's section.</summary>
internal static class ConfiguredValue
{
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
