using System.Globalization;
using Akka.Configuration;
using RaftActors.Hosting;

namespace RaftActors.Persistence.Client;

/// <summary>The section <c>akka.persistence.raft</c>.</summary>
internal sealed record PersistenceSettings(IReadOnlyList<string> Voters, string Stream, TimeSpan Timeout)
{
    public const string Path = "akka.persistence.raft";

    private static readonly string[] Keys = ["voters", "stream", "timeout"];

    public StreamId StreamId => RaftStreamOptions.IdOf(Stream);

    /// <exception cref="RaftConfigurationException">A key is unknown or a value is invalid.</exception>
    public static PersistenceSettings Read(Config config)
    {
        // A misspelled "voters" would make this node a voter. The sections of the fallbacks are not merged when they are enumerated.
        for (Config? layer = config; layer is not null; layer = layer.Fallback)
        {
            if (layer.GetConfig(Path)?.AsEnumerable().Select(static pair => pair.Key).FirstOrDefault(IsUnknown) is { } key)
            {
                throw new RaftConfigurationException($"{Path}.{key}", null, $"is unknown; the settings are {string.Join(", ", Keys)}");
            }
        }

        return new PersistenceSettings(ReadVoters(config), ReadStream(config), CheckTimeout($"{Path}.timeout", ReadTimeout(config)));

        static bool IsUnknown(string key) => !Keys.Contains(key, StringComparer.Ordinal);
    }

    /// <summary>A command must not be retried for longer than its session lasts, by default a minute.</summary>
    public static TimeSpan CheckTimeout(string key, TimeSpan timeout) =>
        timeout >= TimeSpan.FromSeconds(1) && timeout <= TimeSpan.FromSeconds(50)
            ? timeout
            : throw new RaftConfigurationException(
                key, timeout.ToString("c", CultureInfo.InvariantCulture), "must be between 1 and 50 seconds, such as 00:00:20");

    private static string[] ReadVoters(Config config) =>
        config.GetValue($"{Path}.voters") is var voters && voters.IsString() && voters.GetString() is { Length: > 0 } single
            ? throw new RaftConfigurationException($"{Path}.voters", single, "must be a list, such as [\"host:4001\", \"host:4002\"]")
            : [.. config.GetStringList($"{Path}.voters", [])];

    private static string ReadStream(Config config) =>
        config.GetString($"{Path}.stream") is var name && !string.IsNullOrWhiteSpace(name)
            ? name
            : throw new RaftConfigurationException($"{Path}.stream", name, "must be a name, such as raft-persistence");

    private static TimeSpan ReadTimeout(Config config)
    {
        try
        {
            return config.GetTimeSpan($"{Path}.timeout");
        }
        catch (FormatException e)
        {
            throw new RaftConfigurationException($"{Path}.timeout", config.GetString($"{Path}.timeout"), "must be a time, such as 20s", e);
        }
    }
}
