extern alias Node;

using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Akka.Configuration;
using Node::RaftActors.Node.Migration;

namespace RaftActors.Persistence.Tests.Migration;

/// <summary>The tool's copy in this process, where a test chooses what happens between two of its writes.</summary>
public sealed class InterruptedCopySpec : IAsyncLifetime, IDisposable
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
        _raft = new RaftSide(RaftPersistence.Get(_cluster.System(1)).Client, "raft-persistence");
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
        await SqliteMoveSpec.ExecuteAsync(Database("old"), """
            WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 4200)
            INSERT INTO journal (created, deleted, persistence_id, sequence_number, message, manifest, identifier)
            SELECT i, i % 2, 'id-' || i, 7, randomblob(10), '', 1 FROM n;
            INSERT INTO snapshot (persistence_id, sequence_number, created, snapshot, manifest, serializer_id)
            SELECT 'many', ordering, created, message, '', NULL FROM journal WHERE ordering % 2 = 0;
            """);
        await using SqlSide back = await OpenAsync("new");

        foreach ((IJournalSide source, IJournalSide destination) in new (IJournalSide, IJournalSide)[] { (_sql, _raft), (_raft, back) })
        {
            // The deletions are repeated by every run, so they end only the first that reaches them.
            HashSet<string> seen = [];
            int runs = 1;
            for (; await Record.ExceptionAsync(Copy(source, destination, Interrupt).FinishAsync) is { } failure; runs++)
            {
                Assert.True(failure is OperationCanceledException && runs < 30, $"Run {runs}: {failure}");
            }

            Assert.True(runs >= 8, $"Only {runs} runs");

            Task Interrupt(string write) => write != nameof(IJournalSide.DeleteEventsAsync) || seen.Add(write)
                ? throw new OperationCanceledException()
                : Task.CompletedTask;
        }

        Assert.Contains(
            "\"events\":2102,\"persistence_ids\":4203,\"snapshots\":2102",
            (await new JournalCopy(_sql, back, _progress).VerifyAsync()).ToJsonString(),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_source_that_changes_during_the_copy_must_keep_the_import_unfinished()
    {
        await FailsAsync("still in use", Copy(_sql, _raft, After(nameof(IJournalSide.AppendAsync), () => _old.WriteAsync("a", "two"))));
        await FailsAsync(
            "of 'a' at offset 1 is only in stream",
            Copy(_sql, _raft, After(nameof(IJournalSide.DeleteEventsAsync), () => _old.CompactAsync("a"))));

        await new JournalCopy(_sql, _raft, _progress).FinishAsync();
        Assert.Equal(["green one", "two"], await Service.OnRaft(_cluster.System(1)).RecoverAsync("a"));

        static Func<string, Task> After(string name, Func<Task> change) => write => write == name ? change() : Task.CompletedTask;
    }

    [Fact]
    public async Task An_event_that_appears_below_the_copied_offset_must_be_named()
    {
        await SqliteMoveSpec.ExecuteAsync(Database("old"), "CREATE TABLE late AS SELECT * FROM journal WHERE ordering = 1");
        await SqliteMoveSpec.ExecuteAsync(Database("old"), "DELETE FROM journal WHERE ordering = 1");
        await new JournalCopy(_sql, _raft, _progress).CatchUpAsync();
        await SqliteMoveSpec.ExecuteAsync(Database("old"), "INSERT INTO journal SELECT * FROM late");

        await FailsAsync("event 1 of 'a' at offset 1 is only in table journal of old.db", new JournalCopy(_sql, _raft, _progress));
        await using SqlSide other = await OpenAsync("other");
        await FailsAsync("unfinished copy from table journal of old.db", new JournalCopy(other, _raft, _progress));
    }

    [Fact]
    public async Task Events_of_a_killed_run_that_arrive_late_must_not_stop_the_next()
    {
        await _raft.BeginAsync(_sql.Name);
        IReadOnlyList<CopiedEvent> events = await _sql.ReadEventsAsync(0).FirstAsync();

        await _raft.AppendAsync([events[0]]);
        await _raft.AppendAsync(events);

        await new JournalCopy(_sql, _raft, _progress).FinishAsync();
    }

    private string Database(string name) => $"Data Source={_cluster.Folder.File(name + ".db")};Pooling=false";

    private Task<SqlSide> OpenAsync(string name) =>
        SqlSide.OpenAsync(SqlSettings.Read(Config.Empty, "SQLite.MS", Database(name)), _cluster.System(1), isDestination: true);

    private JournalCopy Copy(IJournalSide source, IJournalSide destination, Func<string, Task> afterWrite)
    {
        IJournalSide watched = DispatchProxy.Create<IJournalSide, WatchedSide>();
        ((WatchedSide)watched).Watch(destination, afterWrite);
        return new JournalCopy(source, watched, _progress);
    }

    private async Task FailsAsync(string text, JournalCopy copy)
    {
        Assert.Contains(text, (await Assert.ThrowsAsync<MigrationException>(copy.FinishAsync)).Message, StringComparison.Ordinal);
        Assert.NotEmpty(await _raft.ReadMarkAsync());
    }

    [SuppressMessage("Performance", "CA1852", Justification = "DispatchProxy derives from it.")]
    internal class WatchedSide : DispatchProxy
    {
        private IJournalSide _side = null!;
        private Func<string, Task> _afterWrite = null!;

        public void Watch(IJournalSide side, Func<string, Task> afterWrite) => (_side, _afterWrite) = (side, afterWrite);

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            object? result = targetMethod!.Invoke(_side, args);
            return targetMethod.ReturnType == typeof(Task) ? WriteAsync() : result;

            async Task WriteAsync()
            {
                await (Task)result!;
                await _afterWrite(targetMethod.Name);
            }
        }
    }
}
