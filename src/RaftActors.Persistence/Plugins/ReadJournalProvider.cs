using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence.Query;
using RaftActors.Persistence.Client;

namespace RaftActors.Persistence.Plugins;

/// <summary>The plugin <c>akka.persistence.query.journal.raft</c>.</summary>
internal sealed class ReadJournalProvider(ExtendedActorSystem system, Config config) : IReadJournalProvider
{
    public IReadJournal GetReadJournal()
    {
        JournalClient client = RaftPersistence.Get(system).Client;
        Config all = system.Settings.Config;
        string journal = config.GetString("write-plugin", null) is { Length: > 0 } chosen ? chosen
            : all.GetString(RaftPersistence.DefaultJournalKey, null) is { } id && RaftPersistence.IsOwnPlugin(all, id) ? id
            : RaftPersistence.JournalPluginId;
        if (!RaftPersistence.IsOwnPlugin(all, journal))
        {
            throw new RaftConfigurationException(
                $"{RaftReadJournal.Identifier}.write-plugin",
                journal,
                $"must be empty, or the path of a replicated journal, such as {RaftPersistence.JournalPluginId}");
        }

        return new RaftReadJournal(client.Pages, new EnvelopeReader(
            client,
            RaftPersistence.Get(system).Unreadable,
            new PayloadSerializer(system, all.GetConfig(journal)),
            Akka.Persistence.Persistence.Instance.Apply(system).AdaptersFor(journal)));
    }
}
