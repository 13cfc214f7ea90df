using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.TestKit;
using Microsoft.Data.Sqlite;
using RaftActors.Protocol;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Journal.Tests.Sqlite;

/// <summary>Streams on SQLite journals: durable, readable beside a writer, and of one process.</summary>
public sealed class SqliteSpec : IDisposable
{
    private readonly TestFolder _folder = new();

    private string File => Path.Combine(_folder.Path, "journal.db");

    public static Config PluginsOf(string file, string snapshots) => ConfigurationFactory.ParseString($$"""
        akka.persistence {
          journal {
            plugin = "akka.persistence.journal.sql"
            sql {
              class = "Akka.Persistence.Sql.Journal.SqlWriteJournal, Akka.Persistence.Sql"
              provider-name = "SQLite.MS"
              connection-string = {{TestHocon.Quote($"Data Source={file};Default Timeout=5")}}
            }
          }
          snapshot-store {
            plugin = "akka.persistence.snapshot-store.local"
            local.dir = {{TestHocon.Quote(snapshots)}}
          }
        }
        """);

    public void Dispose() => _folder.Dispose();

    /// <summary>Older ones can corrupt a database in WAL mode that several connections use.</summary>
    [Fact]
    public void The_SQLite_in_use_must_be_3_51_3_or_newer()
    {
        using SqliteConnection connection = new("Data Source=:memory:");
        connection.Open();
        Assert.True(new Version(connection.ServerVersion) >= new Version(3, 51, 3), connection.ServerVersion);
    }

    [Fact]
    public async Task Connections_of_streams_must_sync_each_commit_to_a_write_ahead_log()
    {
        await using OneNode node = await StartAsync();
        Assert.IsType<ProposalCommitted>(await node.WriteAsync());
        using SqliteConnection connection = new(node.System.Settings.Config.GetString("akka.persistence.journal.sql-of-streams.connection-string"));
        connection.Open();
        Assert.Equal("wal", Ask(connection, "PRAGMA journal_mode"));
        Assert.Equal(2L, Ask(connection, "PRAGMA synchronous"));
        Assert.True(Ask(connection, "SELECT count(*) FROM journal") is > 0L);
    }

    /// <summary>What feeds followers that are behind. The driver's usual transaction would wait for the writer's lock.</summary>
    [Fact]
    public async Task Entries_must_be_read_back_while_somebody_writes()
    {
        await using OneNode node = await StartAsync();
        Assert.All(await Task.WhenAll(Enumerable.Range(0, 50).Select(_ => node.WriteAsync())), answer => Assert.IsType<ProposalCommitted>(answer));
        using SqliteConnection writer = new($"Data Source={File}");
        writer.Open();
        Ask(writer, "BEGIN IMMEDIATE; INSERT INTO tags (ordering_id, tag, sequence_nr, persistence_id) VALUES (0, 'a', 0, 'a')");

        TestProbe probe = new Akka.TestKit.Xunit2.TestKit(node.System).CreateTestProbe();
        IActorRef journal = Akka.Persistence.Persistence.Instance.Apply(node.System).JournalFor("akka.persistence.journal.sql-of-streams");
        journal.Tell(new ReplayMessages(1, long.MaxValue, 3, "raft-stream-1-node-1", probe.Ref));
        for (int i = 0; i < 3; i++)
        {
            probe.ExpectMsg<ReplayedMessage>(TimeSpan.FromSeconds(30));
        }

        probe.ExpectMsg<RecoverySuccess>(TimeSpan.FromSeconds(30));
        Ask(writer, "ROLLBACK");
    }

    [Fact]
    public async Task A_journal_of_another_process_must_be_refused_and_free_when_that_is_killed()
    {
        await using (OneNode first = await StartAsync())
        {
            Assert.IsType<ProposalCommitted>(await first.WriteAsync());
        }

        // A process of its own locks the file as a node does.
        using TestProcess other = new TestProgram("flock", "--exclusive", "--no-fork", $"{File}.lock", "cat").Start();
        Assert.Equal("held", await other.AskAsync("held"));
        StreamStartException refused = await Assert.ThrowsAsync<StreamStartException>(StartAsync);
        Assert.Contains($"The SQLite file {File} is in use by another process", refused.Message, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', refused.Message);
        await other.KillAsync();
        await using OneNode again = await StartAsync();
        Assert.IsType<ProposalCommitted>(await again.WriteAsync());
    }

    [SmallDiskFact]
    public async Task A_full_disk_must_be_named_and_the_member_go_on_when_there_is_room()
    {
        using SmallDisk disk = new(4096);
        await using OneNode node = await OneNode.StartAsync(PluginsOf(Path.Combine(disk.Path, "journal.db"), Path.Combine(_folder.Path, "snapshots")));
        Assert.IsType<ProposalCommitted>(await node.WriteAsync());
        disk.Fill();
        Assert.Contains("the disk is full", (await node.WriteUntilFailedAsync(10_000)).FailureReason, StringComparison.Ordinal);
        disk.Free();
        await node.UntilAsync("it leads again", s => s is { Role: Role.Leader, IsReady: true, Health: StreamHealth.Healthy });
        Assert.IsType<ProposalCommitted>(await node.WriteAsync(10_000));
    }

    private static object? Ask(SqliteConnection connection, string question)
    {
        using SqliteCommand command = connection.CreateCommand();
        command.CommandText = question;
        return command.ExecuteScalar();
    }

    private Task<OneNode> StartAsync() => OneNode.StartAsync(PluginsOf(File, Path.Combine(_folder.Path, "snapshots")));
}
