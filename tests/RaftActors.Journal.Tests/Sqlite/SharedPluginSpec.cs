using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Microsoft.Data.Sqlite;
using RaftActors.Protocol;
using RaftActors.Tests.Shared;

namespace RaftActors.Journal.Tests.Sqlite;

/// <summary>Streams whose log is on the SQL plugin of the application's own persistent actors.</summary>
public sealed class SharedPluginSpec : IDisposable
{
    private const string Plugin = "akka.persistence.journal.sql";
    private const string Log = "raft-stream-1-node-1";

    private readonly TestFolder _folder = new();

    private string File => Path.Combine(_folder.Path, "journal.db");

    public void Dispose() => _folder.Dispose();

    /// <summary>All rows of a node have one writer ID, so an entity that has moved away and back looks like two writers.</summary>
    [Theory]
    [InlineData("", "a b")]
    [InlineData("replay-filter.mode = warn", "a b c")]
    public async Task An_actor_must_recover_as_its_plugin_has_it_without_streams(string setting, string recovered)
    {
        await using OneNode node = await StartAsync(setting);
        IActorRef first = node.System.ActorOf(Props.Create(() => new Notes()));
        await first.Ask("a", Poll.Limit);
        await first.Ask("b", Poll.Limit);
        await first.Ask("c", Poll.Limit);
        Run("UPDATE journal SET writer_uuid = 'other-node' WHERE persistence_id = 'notes' AND sequence_number = 2");

        IActorRef second = node.System.ActorOf(Props.Create(() => new Notes()));

        Assert.Equal($"{recovered} d", await second.Ask<string>("d", Poll.Limit));
        Assert.False(node.System.Settings.Config.HasPath($"{Plugin}.replay-batch-size"));
    }

    /// <summary>The filter repairs by default: it drops what the first writer has added after the second.</summary>
    [Theory]
    [InlineData("", 1)]
    [InlineData("", 3)]
    [InlineData("replay-filter.mode = off", 1)]
    public async Task A_log_that_two_processes_have_mixed_must_be_refused(string setting, int eventsAfterTheOther)
    {
        await using (OneNode node = await StartAsync(setting))
        {
            for (int i = 0; i < 20; i++)
            {
                Assert.IsType<ProposalCommitted>(await node.WriteAsync());
            }
        }

        Run($"""
            UPDATE journal SET writer_uuid = 'other-process' WHERE persistence_id = '{Log}'
            AND sequence_number = (SELECT max(sequence_number) FROM journal WHERE persistence_id = '{Log}') - {eventsAfterTheOther}
            """);

        StreamStartException refused = await Assert.ThrowsAsync<StreamStartException>(() => StartAsync(setting));
        Assert.Contains("two processes used this journal at once", refused.Message, StringComparison.Ordinal);
    }

    private void Run(string sql)
    {
        using SqliteConnection connection = new($"Data Source={File}");
        connection.Open();
        using SqliteCommand command = connection.CreateCommand();
        command.CommandText = sql;
        Assert.Equal(1, command.ExecuteNonQuery());
    }

    private Task<OneNode> StartAsync(string setting) => OneNode.StartAsync(
        ConfigurationFactory.ParseString($"{Plugin} {{ {setting} }}")
            .WithFallback(SqliteSpec.PluginsOf(File, Path.Combine(_folder.Path, "snapshots"))));

    /// <summary>Persists each text, and answers with all that it has.</summary>
    private sealed class Notes : ReceivePersistentActor
    {
        private readonly List<string> _notes = [];

        public Notes()
        {
            Recover<string>(_notes.Add);
            Command<string>(text => Persist(text, stored =>
            {
                _notes.Add(stored);
                Sender.Tell(string.Join(' ', _notes));
            }));
        }

        public override string PersistenceId => "notes";
    }
}
