using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Journal;
using RaftActors.Configuration;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Members.Log.Databases;
using RaftActors.Persistence;

namespace RaftActors.Internal.Members.Log;

/// <summary>Derives a <see cref="JournalAccess"/> from the configuration.</summary>
internal static class JournalAccesses
{
    private static readonly Type[] Events =
    [
        typeof(JournaledEntries), typeof(JournaledTermState), typeof(JournaledIncarnation), typeof(JournaledCompaction),
        typeof(JournaledRecovery),
    ];

    /// <summary>For the streams of a node, which write as a group if they can.</summary>
    public static JournalAccess Of(ActorSystem system, RaftSettings settings, string plugin) =>
        Plain(system.Settings.Config, plugin) with { Group = GroupOf(system, settings) };

    /// <summary>By the messages of Akka.Persistence alone.</summary>
    public static JournalAccess Plain(Config config, string plugin) =>
        new(JournalPages.TimeoutOf(config, plugin), ChecksWriters: !config.GetBoolean("raft-actors.journal.allow-repairing-replay-filter"));

    /// <summary>Null unless the journal is the write-ahead log, and no event adapter is bound to the events of streams.</summary>
    private static WriteGroup? GroupOf(ActorSystem system, RaftSettings settings)
    {
        string plugin = LogStores.JournalOf(system.Settings.Config);
        if (!JournalInventory.IsWal(system.Settings.Config, plugin))
        {
            return null;
        }

        PersistenceExtension persistence = Akka.Persistence.Persistence.Instance.Apply(system);
        EventAdapters adapters = persistence.AdaptersFor(plugin);
        return Events.All(type => adapters.Get(type) is IdentityEventAdapter) ? new WriteGroup(persistence.JournalFor(plugin)) : null;
    }
}
