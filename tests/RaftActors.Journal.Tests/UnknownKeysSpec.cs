using Akka.Configuration;
using RaftActors.Tests.Shared;

namespace RaftActors.Journal.Tests;

/// <summary>A misspelt key of the log or of the snapshot files is reported, and those of Akka and of the runtime are not.</summary>
[Trait("Tier", "Quick")]
public sealed class UnknownKeysSpec
{
    [Theory]
    [InlineData("journal.wal", "directroy")]
    [InlineData("snapshot-store.file", "dir")]
    public async Task A_misspelt_key_must_be_named_in_one_warning(string plugin, string key)
    {
        await using InProcessCluster cluster = new(1);
        cluster.StartSystem(1, ConfigurationFactory.ParseString($$"""
            raft-actors {
              journal { plugin = {{RaftJournal.JournalPluginId}}, snapshot-plugin = {{RaftJournal.SnapshotStorePluginId}} }
              journal.wal.directory = {{TestHocon.Quote(cluster.Folder.File("log"))}}
              snapshot-store.file.directory = {{TestHocon.Quote(cluster.Folder.File("snapshots"))}}
              {{plugin}}.{{key}} = elsewhere
            }
            """).WithFallback(RaftJournal.DefaultConfig()));

        await cluster.StartStreamAsync(1, new(1), () => new ChainedHashStateMachine());

        await cluster.WarnedAsync($"raft-actors.{plugin} has no setting '{key}', and ignores it. Its settings are: class, ");
        Assert.Single(cluster.Log, line => $"{line.Message}".Contains("has no setting", StringComparison.Ordinal));
    }
}
