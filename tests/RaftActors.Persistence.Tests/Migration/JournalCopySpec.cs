extern alias Node;

using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;
using Akka.Configuration;
using Microsoft.Data.Sqlite;
using RaftActors.Internal.Operations.Nodes;
using RaftActors.Internal.Operations.State;
using Node::RaftActors.Node.Migration;
using RaftActors.Administration;
using RaftActors.Persistence.Format;
using RaftActors.Tests.Shared;

namespace RaftActors.Persistence.Tests.Migration;

/// <summary>The tool's copy in this process, where a test chooses what happens between two of its writes.</summary>
public sealed class JournalCopySpec : IAsyncLifetime, IDisposable
{
    private readonly MigrationProgress _progress = new();
    private MovingCluster _cluster = null!;
    private Service _old = null!;
    private SqlSide _sql = null!;
    private RaftSide _raft = null!;

    public async Task InitializeAsync()
    {
        _cluster = await MovingCluster.StartNewAsync(voters: 1);
        _old = await _cluster.StartOnSqlAsync(_cluster.SqlFile("SQLite.MS", Database("old")));
        await _old.WriteAsync("a", "green one");
        await _old.WriteAsync("b", "one");
        await _old.WriteAsync("c", "one");
        await _old.CompactAsync("c");
        _sql = await OpenAsync("old");
        RemoteState state = new(new AdminChannel(_cluster.System(1)), _cluster.Address(1), _cluster.Name, "raft-persistence", Poll.Limit);
        _raft = new RaftSide(
            RaftPersistence.Get(_cluster.System(1)).Client, "raft-persistence", repair => state.ChangeAsync(repair.Encode(), default));
    }

    public async Task DisposeAsync()
    {
        await _sql.DisposeAsync();
        await _cluster.DisposeAsync();
    }

    public void Dispose() => _progress.Dispose();

    [Fact]
    public async Task A_copy_that_ends_after_any_of_its_writes_must_be_resumed_in_both_directions()
    {
        // More than a page of events and of IDs, in an order of their own.
        await ChangeAsync("""
            WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 4200)
            INSERT INTO journal (created, deleted, persistence_id, sequence_number, message, manifest, identifier)
            SELECT i, i % 2, 'id-' || i, 7, randomblob(10), '', 1 FROM n;
            INSERT INTO snapshot (persistence_id, sequence_number, created, snapshot, manifest, serializer_id)
            SELECT 'many', ordering, created, message, '', NULL FROM journal WHERE ordering % 2 = 0;
            """);
        await using SqlSide back = await OpenAsync("new");

        foreach ((IJournalSide source, IJournalSide destination) in new (IJournalSide, IJournalSide)[] { (_sql, _raft), (_raft, back) })
        {
            // Every run repeats the deletions, and maybe a few snapshots, so each of these ends only one run.
            HashSet<string> seen = [];
            int runs = 1;
            for (; await Record.ExceptionAsync(Copy(source, destination, Interrupt).FinishAsync) is { } failure; runs++)
            {
                Assert.True(failure is OperationCanceledException && runs < 30, $"Run {runs}: {failure}");
            }

            Assert.True(runs >= 7, $"Only {runs} runs");

            Task Interrupt(string write) => write == nameof(IJournalSide.AppendAsync) || seen.Add(write)
                ? throw new OperationCanceledException()
                : Task.CompletedTask;
        }

        Assert.Contains(
            "\"events\":2102,\"persistence_ids\":4203,\"snapshots\":2102",
            await new JournalCopy(_sql, back, _progress).VerifyAsync(),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_source_that_changes_during_the_copy_must_keep_the_import_unfinished()
    {
        await FailsAsync("still in use", Copy(_sql, _raft, After(nameof(IJournalSide.AppendAsync), () => _old.WriteAsync("a", "two"))));
        await FailsAsync(
            "of 'a' at offset 1 is only in stream",
            Copy(_sql, _raft, After(nameof(IJournalSide.DeleteEventsAsync), () => _old.CompactAsync("a"))));

        await Import().FinishAsync();
        Assert.Equal(["green one", "two"], await Service.OnRaft(_cluster.System(1)).RecoverAsync("a"));

        static Func<string, Task> After(string name, Func<Task> change) => write => write == name ? change() : Task.CompletedTask;
    }

    /// <summary>Akka.Persistence.Sql before 1.5.77 gives all rows of a node one writer ID, so such an ID returns with the entity.</summary>
    [Fact]
    public async Task An_entity_that_moved_to_another_node_and_back_must_keep_its_events_and_go_on()
    {
        await _old.WriteAsync("a", "two");
        await _old.WriteAsync("a", "three");
        await ChangeAsync("UPDATE journal SET writer_uuid = iif(sequence_number = 2, 'other-node', 'first-node')");

        await Import().FinishAsync();

        Service moved = Service.OnRaft(_cluster.System(1));
        Assert.Equal(4, await moved.WriteAsync("a", "four"));
        Assert.Equal(["green one", "two", "three", "four"], await moved.RecoverAsync("a"));
    }

    [Fact]
    public async Task An_event_that_appears_below_the_copied_offset_must_be_named()
    {
        await ChangeAsync("CREATE TABLE late AS SELECT * FROM journal WHERE ordering = 1");
        await ChangeAsync("DELETE FROM journal WHERE ordering = 1");
        await Import().CatchUpAsync();
        await ChangeAsync("INSERT INTO journal SELECT * FROM late");

        await FailsAsync("event 1 of 'a' at offset 1 is only in table journal of old.db", Import());
        await using SqlSide other = await OpenAsync("other");
        await FailsAsync("unfinished copy from table journal of old.db", new JournalCopy(other, _raft, _progress));
    }

    [Fact]
    public async Task Events_of_a_killed_run_that_arrive_late_must_not_stop_the_next()
    {
        Assert.True(await _raft.TryBeginAsync(_sql.Name));
        IReadOnlyList<CopiedEvent> events = await _sql.ReadEventsAsync(0).FirstAsync();

        await _raft.AppendAsync([events[0]]);
        await _raft.AppendAsync(events);

        await Import().FinishAsync();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_import_that_another_writer_overtakes_must_leave_the_mark_as_it_is(bool isAnotherImport)
    {
        WatchedSide overtaken = new(_raft, _ => Task.CompletedTask)
        {
            AfterCheck = async () =>
            {
                if (isAnotherImport)
                {
                    Assert.True(await _raft.TryBeginAsync(_sql.Name));
                    await _raft.AppendAsync([(await _sql.ReadEventsAsync(0).FirstAsync())[0]]);
                }
                else
                {
                    await Service.OnRaft(_cluster.System(1)).WriteAsync("early", "one");
                }
            },
        };

        MigrationException refusal = await Assert.ThrowsAsync<MigrationException>(new JournalCopy(_sql, overtaken, _progress).FinishAsync);

        Assert.Contains("has just begun to write", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(isAnotherImport ? _sql.Name : "", await _raft.ReadMarkAsync());
    }

    [Fact]
    public async Task An_export_must_keep_the_gap_of_a_restore_out_of_the_first_batch_of_offsets_that_has_a_gap()
    {
        // Its read journal would count through the gap, and keep a core busy until the test host exits.
        await _old.StopAsync();
        await ChangeAsync("UPDATE journal SET ordering = 67000000000000 WHERE persistence_id = 'b'");
        await Import().FinishAsync();
        await using SqlSide back = await OpenAsync("new");

        await new JournalCopy(_raft, back, _progress).FinishAsync();

        await using SqliteConnection file = new(Database("new"));
        await file.OpenAsync();
        await using SqliteCommand end = new("SELECT ordering FROM journal WHERE ordering > 1 ORDER BY ordering LIMIT 1 OFFSET 9999", file);
        Assert.Equal(10_002L, await end.ExecuteScalarAsync());
        Assert.Equal(3, (long)JsonNode.Parse(await new JournalCopy(_sql, back, _progress).VerifyAsync())!["persistence_ids"]!);
    }

    [Fact]
    public async Task Limits_changed_rows_and_other_data_must_be_named_and_a_second_run_be_harmless()
    {
        await ChangeAsync("INSERT INTO tags (ordering_id, tag, persistence_id, sequence_nr) VALUES (2, hex(zeroblob(5000)), 'b', 1)");
        await FailsAsync("Cannot import event 1 of 'b' at offset 2. Its tags and manifests may have", Import());
        await ChangeAsync("DELETE FROM tags WHERE ordering_id = 2");
        Assert.Equal(2, (long)JsonNode.Parse(await Import().FinishAsync())!["copied_events"]!);
        Assert.Equal(0, (long)JsonNode.Parse(await Import().FinishAsync())!["copied_events"]!);

        // Each is found before those above it.
        await DiffersAsync("UPDATE snapshot SET created = created + 1", "snapshot 1 of 'c' differs");
        await DiffersAsync("UPDATE journal SET sequence_number = 2 WHERE deleted", "'c' differs in its highest sequence number");
        await DiffersAsync("UPDATE journal SET writer_uuid = 'x' WHERE ordering = 1", "differs in its writer");
        await DiffersAsync("UPDATE journal SET created = 1 WHERE ordering = 1", "differs in its timestamp");
        await DiffersAsync("DELETE FROM tags WHERE tag = 'green'", "differs in its tags");
        await DiffersAsync("UPDATE journal SET identifier = NULL WHERE ordering = 1", "differs in its serializer");
        await ChangeAsync("UPDATE journal SET message = zeroblob(length(message)) WHERE ordering = 1");
        (await _cluster.RunAsync("verify", "--provider", "SQLite.MS", "--connection", Database("old")))
            .MustBe(1, "event 1 of 'a' at offset 1 differs in its payload");

        async Task DiffersAsync(string change, string text)
        {
            await ChangeAsync(change);
            foreach (JournalCopy copy in (JournalCopy[])[Import(), new(_raft, _sql, _progress)])
            {
                string refusal = (await Assert.ThrowsAsync<MigrationException>(copy.FinishAsync)).Message;
                Assert.Matches($"^The destination is not empty.*{text}.*Nothing was changed", refusal);
            }
        }
    }

    private Task ChangeAsync(string text) => SqliteMoveSpec.ExecuteAsync(Database("old"), text);

    private JournalCopy Import() => new(_sql, _raft, _progress);

    private string Database(string name) => $"Data Source={_cluster.Folder.File(name + ".db")};Pooling=false";

    private Task<SqlSide> OpenAsync(string name) =>
        SqlSide.OpenAsync(SqlSettings.Read(Config.Empty, "SQLite.MS", Database(name)), _cluster.System(1), isDestination: true);

    private JournalCopy Copy(IJournalSide source, IJournalSide destination, Func<string, Task> afterWrite) =>
        new(source, new WatchedSide(destination, afterWrite), _progress);

    private async Task FailsAsync(string text, JournalCopy copy)
    {
        Assert.Contains(text, (await Assert.ThrowsAsync<MigrationException>(copy.FinishAsync)).Message, StringComparison.Ordinal);
        Assert.NotEmpty(await _raft.ReadMarkAsync());
    }

    private sealed class WatchedSide(IJournalSide side, Func<string, Task> afterWrite) : IJournalSide
    {
        public Func<Task> AfterCheck { get; init; } = () => Task.CompletedTask;

        public string Name => side.Name;

        public bool CommitsOutOfOrder => side.CommitsOutOfOrder;

        public bool KeepsWriters => side.KeepsWriters;

        public Task<string> ReadMarkAsync() => side.ReadMarkAsync();

        public Task<long> ReadLastOffsetAsync() => side.ReadLastOffsetAsync();

        public Task<long> ReadHeadAsync() => side.ReadHeadAsync();

        public IAsyncEnumerable<IReadOnlyList<CopiedEvent>> ReadEventsAsync(long after) => side.ReadEventsAsync(after);

        public IAsyncEnumerable<IReadOnlyList<StoredId>> ReadIdsAsync() => side.ReadIdsAsync();

        public IAsyncEnumerable<IReadOnlyList<SnapshotRecord>> ReadSnapshotsAsync() => side.ReadSnapshotsAsync();

        public async Task<bool> IsEmptyAsync()
        {
            bool isEmpty = await side.IsEmptyAsync();
            await AfterCheck();
            return isEmpty;
        }

        public async Task<bool> TryBeginAsync(string source)
        {
            Task<bool> hasBegun = side.TryBeginAsync(source);
            await WatchAsync(hasBegun);
            return await hasBegun;
        }

        public Task AppendAsync(IReadOnlyList<CopiedEvent> events) => WatchAsync(side.AppendAsync(events));

        public Task DeleteEventsAsync(IReadOnlyList<StoredId> ids) => WatchAsync(side.DeleteEventsAsync(ids));

        public Task RaiseHighestAsync(IReadOnlyList<StoredId> ids) => side.RaiseHighestAsync(ids);

        public Task AddSnapshotsAsync(IReadOnlyList<SnapshotRecord> snapshots) => WatchAsync(side.AddSnapshotsAsync(snapshots));

        public Task DeleteSnapshotsAsync(IReadOnlyList<SnapshotRecord> snapshots) => side.DeleteSnapshotsAsync(snapshots);

        public Task FinishAsync(long head) => WatchAsync(side.FinishAsync(head));

        private async Task WatchAsync(Task write, [CallerMemberName] string name = "")
        {
            await write;
            await afterWrite(name);
        }
    }
}
