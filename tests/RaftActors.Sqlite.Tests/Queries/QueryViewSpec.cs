using System.Data;
using Dapper;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Sqlite.Tests.Engine;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.Queries;

[Trait("Tier", "Quick")]
public sealed class QueryViewSpec : IDisposable
{
    private readonly TestStore _store = new(
        """
        CREATE TABLE t (id INTEGER PRIMARY KEY, v);
        WITH RECURSIVE n (x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM n LIMIT 40) INSERT INTO t SELECT x, 0 FROM n;
        CREATE VIRTUAL TABLE f USING fts5 (v);
        INSERT INTO f SELECT 'word' FROM t;
        """,
        TestStore.Options with { CheckpointFrames = 64, FramesUnderQueries = 128 });

    [Fact]
    public void Query_must_not_notice_a_move_at_any_point()
    {
        const string Script = "SELECT 1; SELECT id FROM t WHERE id > @low ORDER BY random(); SELECT count(*) FROM t a, t b, f ('word')";
        for (int checks = 0; checks < 90; checks++)
        {
            using Query query = new(_store, checks);
            _store.Engine.BeginQuery(query);
            using IDataReader reader = _store.Sql.ExecuteReader(Script, new { low = 10 });
            Assert.True(reader.NextResult());
            List<long> ids = [];
            while (reader.Read())
            {
                ids.Add(_store.Sql.ExecuteScalar<long>("SELECT id + 0 * random() FROM t WHERE id = @id", new { id = reader[0] }));
            }

            Assert.Equal(Enumerable.Range(11, 30).Select(static id => (long)id), ids.Order());
            Assert.True(reader.NextResult() && reader.Read());
            Assert.Equal(64_000L, reader[0]);
            Assert.True(query.HasMoved);
        }
    }

    [Fact]
    public void View_must_keep_its_state_through_a_migration_and_a_vacuum_and_close_with_the_store()
    {
        _store.Apply("UPDATE t SET v = zeroblob(50000)");
        using IStoreView view = Open();
        _store.Batch(() => _store.Raise(() => _store.Sql.Execute("DROP TABLE t")));
        view.Enter();
        Assert.Equal("2000000", _store.Text("SELECT sum(length(v)) FROM t"));

        _store.Reopen();
        Assert.Throws<InvalidOperationException>(() => _store.Text("SELECT 1"));
        Assert.NotNull(view.Failure);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Wal_must_stay_bounded_under_reports_without_a_pause(int overlapping)
    {
        Queue<IStoreView> views = [];
        for (int i = 0; i < 12; i++)
        {
            while (views.Count == overlapping || (views.Count > 0 && !_store.Engine.PrepareForView()))
            {
                views.Dequeue().Dispose();
            }

            await Poll.UntilAsync(_store.Engine.PrepareForView);
            views.Enqueue(Open());
            _store.Apply("UPDATE t SET v = randomblob(400000) WHERE id = 1");
            Assert.InRange(new FileInfo($"{_store.File}-wal").Length, 0, 3_000_000);
        }
    }

    public void Dispose() => _store.Dispose();

    private IStoreView Open() => _store.Engine.OpenView(new Query(_store, checksUntilMove: -1));

    private sealed class Query(TestStore store, int checksUntilMove) : IRunningQuery, IDisposable
    {
        private IStoreView? _view;

        public bool HasMoved { get; private set; }

        public bool MustStop(bool seemsEndless) => false;

        public IStoreView? TryBeginMove() => checksUntilMove-- == 0 ? _view = store.Engine.OpenView(this) : null;

        public void OnMoved() => HasMoved = true;

        public void Dispose() => _view?.Dispose();
    }
}
