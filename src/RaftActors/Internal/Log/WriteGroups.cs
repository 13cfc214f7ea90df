using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;
using RaftActors.Configuration;
using RaftActors.Internal.Databases;
using RaftActors.Internal.NodeServices;
using RaftActors.Persistence;

namespace RaftActors.Internal.Log;

/// <summary>Decides whether the streams of a node write as a group.</summary>
internal static class WriteGroups
{
    private static readonly Type[] Events =
    [
        typeof(JournaledEntries), typeof(JournaledTermState), typeof(JournaledIncarnation), typeof(JournaledCompaction),
        typeof(JournaledRecovery),
    ];

    /// <summary>Null unless the journal is the write-ahead log, and no event adapter is bound to the events of streams.</summary>
    public static WriteGroup? Of(ActorSystem system, RaftSettings settings)
    {
        string plugin = JournalInventory.PluginOf(system.Settings.Config, settings);
        if (!JournalInventory.IsWal(system.Settings.Config, plugin))
        {
            return null;
        }

        PersistenceExtension persistence = Akka.Persistence.Persistence.Instance.Apply(system);
        EventAdapters adapters = persistence.AdaptersFor(plugin);
        return Events.All(type => adapters.Get(type) is IdentityEventAdapter) ? new WriteGroup(persistence.JournalFor(plugin)) : null;
    }
}
