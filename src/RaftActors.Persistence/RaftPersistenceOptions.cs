using System.Globalization;
using System.Text.Json;
using Akka.Actor;
using Akka.Configuration;
using RaftActors.Hosting;
using RaftActors.Persistence.Client;

namespace RaftActors.Persistence;

/// <summary>The options of <c>WithRaftPersistence</c>.</summary>
public sealed class RaftPersistenceOptions
{
    private const string DefaultStream = "raft-persistence";

    private bool? _isDefaultPlugin;

    /// <summary>
    /// Where the voters listen: <c>akka.tcp://system@host:port</c>, or <c>host:port</c> if their actor system is named like this one.
    /// Leave it empty on a node of <c>WithRaft</c> to make that node a voter.
    /// </summary>
    public IReadOnlyList<string> Voters { get; set; } = [];

    /// <summary>The name of the journal's stream. Applications that share voters need one each. It cannot be changed later.</summary>
    public string Stream { get; set; } = DefaultStream;

    /// <summary>How long a write or a read is retried, from 1 to 50 seconds; 20 by default. It should outlast several elections.</summary>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromSeconds(20);

    /// <summary>
    /// Whether journal and snapshot store become the defaults. If false, choose them by <see cref="RaftPersistence.JournalPluginId"/>, or
    /// by <see cref="RaftJournalOptions"/>. It is true unless it is set, and must be set if the application configures another journal.
    /// </summary>
    public bool IsDefaultPlugin { get => _isDefaultPlugin ?? true; set => _isDefaultPlugin = value; }

    /// <inheritdoc cref="RaftClientOptions.Tls"/>
    public RaftTlsOptions? Tls { get; set; }

    /// <inheritdoc cref="RaftClientOptions.Secret"/>
    public string? Secret { get; set; }

    internal Config ToConfig() => ConfigurationFactory.ParseString(string.Create(CultureInfo.InvariantCulture, $$"""
        {{PersistenceSettings.Path}} {
          voters = {{JsonSerializer.Serialize(Voters)}}
          stream = {{JsonSerializer.Serialize(Stream)}}
          timeout = {{(long)PersistenceSettings.CheckTimeout(nameof(Timeout), Timeout).TotalMilliseconds}}ms
        }
        """));

    /// <summary>Persistent actors would recover as empty from the replicated journal, while their events are in the other one.</summary>
    /// <param name="config">The application's configuration, whose default the replicated journal is, or is about to become.</param>
    /// <exception cref="RaftConfigurationException">One of its layers names another journal, and the options do not say which is meant.</exception>
    internal void CheckReplaces(Config config)
    {
        if (_isDefaultPlugin is null && FindOtherJournal(config) is { } plugin)
        {
            throw new RaftConfigurationException(
                nameof(IsDefaultPlugin),
                null,
                $"must be set, because the application also configures the journal {plugin}, whose events its actors would no longer "
                + "find. Set this option of the replicated journal to false to keep them there, and copy the events with 'raftactors "
                + "persistence import'. If that is done, or the replicated journal has them already, set it to true or remove the other");
        }
    }

    /// <summary>Other HOCON takes precedence, and the application would silently run on another journal than these name.</summary>
    internal void CheckInForce(ActorSystem system)
    {
        Config config = system.Settings.Config;
        string? inForce = config.GetString(RaftPersistence.DefaultJournalKey, null);
        if (IsDefaultPlugin && IsOtherJournal(config, inForce))
        {
            throw new RaftConfigurationException(
                nameof(IsDefaultPlugin),
                _isDefaultPlugin is null ? null : "true",
                $"must be false, because a later call or other HOCON makes {inForce} the default journal. If actors have events in the "
                + "replicated journal, they would no longer find them: remove the other journal instead, or add it first");
        }

        // The application may have appended a journal after the call.
        if (RaftPersistence.IsOwnPlugin(config, inForce))
        {
            CheckReplaces(config);
        }

        PersistenceSettings settings = PersistenceSettings.Read(config);
        if (Stream != DefaultStream && Stream != settings.Stream)
        {
            throw Overridden(nameof(Stream), Stream, $"'{settings.Stream}'");
        }

        // A test node and a copy are their own only voter.
        bool isAlone = config.HasPath("raft-actors-test-node") || (system.TryGetExtension(out RaftStreams node) && node.IsCopy);
        if (!isAlone && Voters is { Count: > 0 } && !Voters.ToHashSet(StringComparer.Ordinal).SetEquals(settings.Voters))
        {
            throw Overridden(nameof(Voters), string.Join(", ", Voters), $"[{string.Join(", ", settings.Voters)}]");
        }

        static RaftConfigurationException Overridden(string key, string value, string other) => new(
            key,
            value,
            $"{PersistenceSettings.Path} already has {other}, from HOCON or another call of WithRaftPersistence. An actor system has "
            + "one replicated journal, so set this in one place");
    }

    private static bool IsOtherJournal(Config config, string? plugin) =>
        plugin is not (null or "" or "akka.persistence.journal.inmem" or RaftPersistence.JournalPluginId)
        && !RaftPersistence.IsOwnPlugin(config, plugin);

    private static string? FindOtherJournal(Config config)
    {
        for (Config? layer = config; layer is not null; layer = layer.Fallback)
        {
            string? plugin = layer.GetString(RaftPersistence.DefaultJournalKey, null);
            if (IsOtherJournal(config, plugin))
            {
                return plugin;
            }
        }

        return null;
    }
}
