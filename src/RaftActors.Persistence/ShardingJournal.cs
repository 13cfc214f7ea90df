using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Hosting;

namespace RaftActors.Persistence;

/// <summary>
/// The plugin <c>akka.persistence.journal.raft-sharding</c>: the same journal under a second name, for sharding's own state. Akka has one
/// queue of recoveries for each plugin. In that of the entities, a shard that starts would wait behind all those that earlier shards have
/// remembered, and stop after <c>updating-state-timeout</c>.
/// </summary>
internal sealed class ShardingJournal : IExtension
{
    public const string PluginId = "akka.persistence.journal.raft-sharding";

    private const string Setting = "akka.cluster.sharding.journal-plugin-id";

    private readonly ActorSystem _system;
    private readonly string _original;
    private bool _hasWarned;

    // A copy, so that the application's event adapters and serializer read the events that they have written.
    private ShardingJournal(ActorSystem system)
    {
        Config config = system.Settings.Config;
        (_system, _original) = (system, DefaultIfReplicated(config) ?? RaftPersistence.JournalPluginId);
        Config copy = Config.Empty;
        for (Config? layer = config.GetConfig(_original); layer is not null; layer = layer.Fallback)
        {
            copy = copy.WithFallback(PluginId.Split('.').Reverse().Aggregate(layer, static (section, key) => section.Root.AtKey(key)));
        }

        system.Settings.InjectTopLevelFallback(copy);
    }

    /// <summary>Defines the plugin, if that has not happened yet.</summary>
    public static ShardingJournal Of(ActorSystem system) => system.WithExtension<ShardingJournal, Provider>();

    /// <summary>Has sharding use it if the default journal is replicated, unless the application names one.</summary>
    public static void Choose(AkkaConfigurationBuilder builder)
    {
        new LateDefault(builder, Setting, akkaDefault: "", static config => DefaultIfReplicated(config) is null ? "" : PluginId).Add();
        builder.WithExtension<Provider>();
    }

    /// <summary>Warns once when a shard recovers its remembered entities in their own queue.</summary>
    public void WarnIfShared(string plugin, string persistenceId)
    {
        if (plugin == _original
            && persistenceId.StartsWith("/sharding/", StringComparison.Ordinal)
            && persistenceId.Contains("Shard/", StringComparison.Ordinal)
            && !Interlocked.Exchange(ref _hasWarned, true))
        {
            LogLines.ShardingSharesJournal(Logging.GetLogger(_system, typeof(RaftPersistence)), Setting, PluginId);
        }
    }

    private static string? DefaultIfReplicated(Config config) =>
        config.GetString(RaftPersistence.DefaultJournalKey, null) is var path && RaftPersistence.IsOwnPlugin(config, path) ? path : null;

    private sealed class Provider : ExtensionIdProvider<ShardingJournal>
    {
        public override ShardingJournal CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
