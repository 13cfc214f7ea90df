using System.Globalization;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using RaftActors.Hosting;

namespace RaftActors.Persistence.Client;

/// <summary>The section <c>akka.persistence.raft</c>.</summary>
internal sealed record PersistenceSettings(IReadOnlyList<string> Voters, string Stream, TimeSpan Timeout)
{
    public const string Path = "akka.persistence.raft";
    public const string VotersKey = Path + ".voters";

    /// <summary>A command must not be retried for longer than its session lasts, by default a minute.</summary>
    public static readonly TimeSpan MaxTimeout = TimeSpan.FromSeconds(50);

    private static readonly string[] Keys = ["voters", "stream", "timeout"];
    private static readonly string[] Plugins =
        [RaftPersistence.JournalPluginId, RaftPersistence.SnapshotStorePluginId, RaftReadJournal.Identifier];

    public StreamId StreamId => RaftStreamOptions.IdOf(Stream);

    /// <exception cref="RaftConfigurationException">A key is unknown or a value is invalid.</exception>
    public static PersistenceSettings Read(Config config)
    {
        CheckKeys(config);
        return new PersistenceSettings(ReadVoters(config), ReadStream(config), ReadTimeout(config));
    }

    public static TimeSpan CheckTimeout(string key, TimeSpan timeout) => IsAllowed(timeout)
        ? timeout
        : throw new RaftConfigurationException(
            key, timeout.ToString("c", CultureInfo.InvariantCulture), "must be between 1 and 50 seconds, such as 00:00:20");

    private static bool IsAllowed(TimeSpan timeout) => timeout >= TimeSpan.FromSeconds(1) && timeout <= MaxTimeout;

    // A misspelled or misplaced "voters" would make this node a voter.
    private static void CheckKeys(Config config)
    {
        HoconValue section = config.GetValue(Path);
        if (!section.IsObject())
        {
            throw new RaftConfigurationException(Path, TextOf(section), $"must be a section with {string.Join(", ", Keys)}");
        }

        // The sections of the fallbacks are not merged when they are enumerated.
        for (Config? layer = config; layer is not null; layer = layer.Fallback)
        {
            if (layer.GetConfig(Path)?.AsEnumerable().Select(static pair => pair.Key).FirstOrDefault(IsUnknown) is { } key)
            {
                throw new RaftConfigurationException($"{Path}.{key}", null, $"is unknown; the settings are {string.Join(", ", Keys)}");
            }
        }

        if (Plugins.SelectMany(static plugin => Keys.Select(key => $"{plugin}.{key}")).FirstOrDefault(config.HasPath) is { } misplaced)
        {
            throw new RaftConfigurationException(misplaced, null, $"belongs in the section {Path}, which all three plugins share");
        }

        static bool IsUnknown(string key) => !Keys.Contains(key, StringComparer.Ordinal);
    }

    private static string[] ReadVoters(Config config)
    {
        HoconValue voters = config.GetValue(VotersKey);
        return voters.IsObject() || (voters.IsString() && voters.GetString() is { Length: > 0 })
            || voters.GetArray().Any(static voter => !voter.IsString() || voter.GetString() is null)
            ? throw new RaftConfigurationException(VotersKey, TextOf(voters), "must be a list, such as [\"host:4001\"]")
            : [.. voters.GetStringList()];
    }

    private static string ReadStream(Config config) =>
        config.GetValue($"{Path}.stream") is var name && name.IsString() && !string.IsNullOrWhiteSpace(name.GetString())
            ? name.GetString()
            : throw new RaftConfigurationException($"{Path}.stream", TextOf(name), "must be a name, such as raft-persistence");

    private static TimeSpan ReadTimeout(Config config)
    {
        HoconValue value = config.GetValue($"{Path}.timeout");
        try
        {
            return value.IsString() && value.GetTimeSpan() is var timeout && IsAllowed(timeout) ? timeout : throw Invalid(null);
        }
        catch (Exception e) when (e is FormatException or OverflowException or ArgumentException)
        {
            throw Invalid(e);
        }

        RaftConfigurationException Invalid(Exception? cause) =>
            new($"{Path}.timeout", TextOf(value), "must be a time from 1s to 50s, with its unit", cause);
    }

    private static string TextOf(HoconValue value) => (value.IsString() ? value.GetString() : value.ToString()?.Trim()) ?? "null";
}
