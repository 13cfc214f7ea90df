using Akka.Configuration;
using RaftActors.Journal.Tests.Sqlite;
using RaftActors.Protocol;
using RaftActors.Tests.Shared;

namespace RaftActors.Journal.Tests;

/// <summary>A node whose ID was edited would not find its data. <see cref="AdmissionSpec"/> has the other edits.</summary>
public sealed class StoredDataSpec : IDisposable
{
    private readonly TestFolder _folder = new();

    private Config OnSqlite => SqliteSpec.PluginsOf(Path.Combine(_folder.Path, "journal.db"), Path.Combine(_folder.Path, "snapshots"));

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Journal_of_another_node_must_be_refused_until_its_data_is_deleted(bool sqlite)
    {
        Config plugins = sqlite ? OnSqlite : OnWal(_folder.Path);
        await RunAsync(plugins, streams => WriteAsync(streams, stream: 1, node: 1));
        await RunAsync(ConfigurationFactory.ParseString("raft-actors.node-id = 7").WithFallback(plugins), async streams =>
        {
            foreach (uint stream in (uint[])[1, 2])
            {
                Exception refused = await Assert.ThrowsAsync<StreamStartException>(() => WriteAsync(streams, stream, node: 7));
                Assert.Contains("belongs to node 1, and this is node 7", refused.Message, StringComparison.Ordinal);
            }

            await streams.DeleteDataAsync(new StreamId(1), new NodeId(1));
            await WriteAsync(streams, stream: 1, node: 7);
        });
    }

    private static Config OnWal(string folder) => ConfigurationFactory.ParseString($"""
        akka.persistence.journal.plugin = {RaftJournal.JournalPluginId}
        akka.persistence.snapshot-store.plugin = {RaftJournal.SnapshotStorePluginId}
        raft-actors.journal.wal.directory = {TestHocon.Quote($"{folder}/log")}
        raft-actors.snapshot-store.file.directory = {TestHocon.Quote($"{folder}/snapshots")}
        """).WithFallback(RaftJournal.DefaultConfig());

    private static async Task WriteAsync(RaftStreams streams, uint stream, uint node)
    {
        RaftStream started = await streams.StartStreamAsync(new StreamDefinition
        {
            Id = new StreamId(stream),
            NodeId = new NodeId(node),
            Members = [new Member(new NodeId(node), MemberKind.Voter, "127.0.0.1:1")],
            StateMachine = () => new ChainedHashStateMachine(),
        });
        await started.WriteAsync(new byte[1], repeatable: true);
    }

    private static async Task RunAsync(Config plugins, Func<RaftStreams, Task> use)
    {
        await using InProcessCluster cluster = new(1);
        await use(RaftStreams.Get(cluster.StartSystem(1, plugins)));
    }
}
