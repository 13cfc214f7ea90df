using Akka.Configuration;
using RaftActors.Tests.Shared;

namespace RaftActors.Journal.Tests;

internal static class Plugins
{
    public static Config Config(string directory) => ConfigurationFactory.ParseString($$"""
        akka.loglevel = WARNING
        akka.persistence.journal.plugin = "{{RaftJournal.JournalPluginId}}"
        akka.persistence.snapshot-store.plugin = "{{RaftJournal.SnapshotStorePluginId}}"
        raft-actors.journal.wal { directory = {{TestHocon.Quote($"{directory}/wal")}}, segment-size = 256k }
        raft-actors.snapshot-store.file.directory = {{TestHocon.Quote($"{directory}/snapshots")}}
        """).WithFallback(RaftJournal.DefaultConfig());
}
