using System.Data;
using System.Data.Common;
using Dapper;
using Microsoft.Data.Sqlite;
using RaftActors.Internal.Members.FsmCaller.Stores;

namespace RaftActors.Sqlite.Tests.Engine;

/// <summary>What the application's SQL may do, and what becomes of the command and the batch if it does something else.</summary>
[Trait("Tier", "Quick")]
public sealed class RulesSpec : IDisposable
{
    private readonly TestStore _store = new("""
        CREATE TABLE t (id INTEGER PRIMARY KEY, v UNIQUE CHECK (v <> 'bad'));
        CREATE TABLE child (id INTEGER PRIMARY KEY AUTOINCREMENT, t REFERENCES t ON DELETE CASCADE);
        CREATE VIEW local AS SELECT sqlite_version() AS version;
        """);

    private DbConnection Sql => _store.Sql;

    [Theory]
    [InlineData("COMMIT", "RaftActors commits")]
    [InlineData("/* c */ ; -- d\n end transaction", "RaftActors commits")]
    [InlineData("SELECT 1; ROLLBACK", "RaftActors commits")]
    [InlineData("BEGIN", "RaftActors commits")]
    [InlineData("RELEASE command", "RaftActors commits")]
    [InlineData("SAVEPOINT mine", "RaftActors commits")]
    [InlineData("ATTACH ':memory:' AS other", "cannot be attached")]
    [InlineData("VACUUM", "VACUUM cannot")]
    [InlineData("PRAGMA optimize", "Use ANALYZE")]
    [InlineData("CREATE TEMP TABLE x (a)", "Temporary")]
    [InlineData("CREATE TABLE x (a)", "only in OnVersionRaised")]
    [InlineData("DROP TABLE t", "only in OnVersionRaised")]
    [InlineData("PRAGMA foreign_keys = OFF", "only in OnVersionRaised")]
    [InlineData("DELETE FROM sqlite_sequence", "only in OnVersionRaised")]
    [InlineData("PRAGMA main.synchronous = OFF", "PRAGMA synchronous cannot")]
    [InlineData("PRAGMA defer_foreign_keys = ON", "cannot be used")]
    [InlineData("EXPLAIN PRAGMA ignore_check_constraints = ON", "EXPLAIN")]
    [InlineData("SELECT count(*) FROM pragma_page_count", "cannot be used")]
    [InlineData("SELECT * FROM sqlite_schema", "rootpage")]
    [InlineData("SELECT count(*) FROM _raft", "belongs to RaftActors")]
    [InlineData("DELETE FROM '_RAFT'", "belongs to RaftActors")]
    [InlineData("INSERT OR ROLLBACK INTO t VALUES (1, 'first')", "Use ABORT")]
    [InlineData("SELECT datetime('now', 'LocalTime')", "time zone")]
    [InlineData("SELECT strftime('%H', 'now', coalesce(NULL, @zone))", "time zone")]
    [InlineData("SELECT version FROM local", "differ between members")]
    [InlineData("INSERT INTO t VALUES (9223372036854775807, 'last')", "at random")]
    [InlineData("INSERT INTO child (id) VALUES (9223372036854775807), (NULL)", "SQLite Error 13")]
    [InlineData("INSERT INTO t (v) VALUES ('first')", "UNIQUE constraint failed: t.v")]
    [InlineData("INSERT INTO t (v) VALUES ('bad')", "CHECK constraint failed")]
    [InlineData("INSERT INTO child (t) VALUES (99) RETURNING id", "FOREIGN KEY constraint failed")]
    [InlineData("INSERT INTO t (id) VALUES ('text')", "datatype mismatch")]
    [InlineData("SELECT json('{')", "malformed JSON")]
    [InlineData("SELECT randomblob(2000000000)", "too big")]
    [InlineData("SELECT @nan", "NaN")]
    public void Statement_must_reject_its_command_and_spare_the_batch(string sql, string reason)
    {
        _store.Batch(() =>
        {
            _store.Command(() => Sql.Execute("INSERT INTO t (v) VALUES ('first')"));

            // The second time, the statement comes from the cache.
            for (int i = 0; i < 2; i++)
            {
                string? rejection = _store.Command(() =>
                {
                    Sql.Execute("INSERT INTO t (v) VALUES ('undone')");
                    Sql.ExecuteScalar(sql, new { zone = "utc", nan = double.NaN });
                });
                Assert.Contains(reason, rejection, StringComparison.Ordinal);
            }

            _store.Command(() => Sql.Execute("INSERT INTO t (v) VALUES ('second')"));
        });

        Assert.Null(_store.Engine.Failure);
        Assert.Equal("first,second", _store.Text("SELECT v FROM t ORDER BY id"));
    }

    [Theory]
    [InlineData("CREATE TABLE x (a UNIQUE ON CONFLICT ROLLBACK)", "Use ABORT")]
    [InlineData("CREATE TRIGGER x AFTER INSERT ON t BEGIN SELECT RAISE (ROLLBACK, 'no'); END", "Use ABORT")]
    [InlineData("CREATE TABLE x (a REFERENCES t DEFERRABLE INITIALLY /**/ DEFERRED)", "deferred foreign key")]
    [InlineData("CREATE TABLE x (a DEFAULT (datetime('now', 'localtime')))", "time zone")]
    [InlineData("CREATE TABLE temp.x (a)", "Temporary")]
    [InlineData("CREATE TRIGGER temp.x AFTER INSERT ON t BEGIN SELECT 1; END", "Temporary")]
    [InlineData("CREATE VIRTUAL TABLE temp.x USING fts5 (a)", "Temporary")]
    [InlineData("CREATE INDEX x ON [_raft] (value)", "belongs to RaftActors")]
    [InlineData("DROP TABLE _raft", "belongs to RaftActors")]
    [InlineData("PRAGMA user_version = 7", "cannot be used")]
    public void Schema_must_be_refused(string sql, string reason) =>
        _store.Batch(() => Assert.Contains(reason, _store.Raise(() => Sql.Execute(sql)), StringComparison.Ordinal));

    [Theory]
    [InlineData("INSERT INTO t (v) VALUES ('OR ROLLBACK; COMMIT; _raft') -- INITIALLY DEFERRED")]
    [InlineData("INSERT INTO t (v) VALUES ('utc' || @zone || datetime('now', '+1 day'))")]
    [InlineData("SELECT name FROM pragma_table_info('t'); PRAGMA index_list(t); SELECT name FROM sqlite_schema")]
    [InlineData(" ; -- nothing")]
    public void Harmless_statement_must_not_be_mistaken(string sql) => Assert.Null(_store.Apply(sql, new { zone = "utc" }));

    [Fact]
    public void Bug_in_the_SQL_must_not_pass_for_a_rejection() =>
        Assert.Throws<SqliteException>(() => _store.Apply("SELECT * FROM absent"));

    [Fact]
    public void List_that_is_too_long_must_reject_the_command() => Assert.Contains(
        "too many", _store.Apply($"SELECT 1 IN (?{string.Concat(Enumerable.Repeat(",?", 33_000))})"), StringComparison.Ordinal);

    [Fact]
    public void Expression_that_is_too_deep_must_reject_the_command() => Assert.Contains(
        "is too large", _store.Apply($"SELECT 1{string.Concat(Enumerable.Repeat(" + 1", 2_000))}"), StringComparison.Ordinal);

    [Fact]
    public void Only_a_command_may_write()
    {
        const string Insert = "INSERT INTO t (v) VALUES (random())";
        _store.Apply(Insert);

        Exception refusal = Assert.Throws<SqliteException>(() => Sql.Execute(Insert));
        Assert.Contains("only while a command", refusal.Message, StringComparison.Ordinal);
        _store.Batch(() => Assert.Throws<SqliteException>(() => Sql.Execute(Insert)));
        Assert.Equal("1", _store.Text("SELECT count(*) FROM t WHERE datetime('now', 'localtime') NOT NULL"));
        Assert.Null(_store.Engine.Failure);
    }

    [Fact]
    public void Another_thread_must_be_refused_during_a_command()
    {
        Exception? refusal = null;
        _store.Batch(() => _store.Command(() =>
        {
            Thread other = new(() => refusal = Record.Exception(() => Sql.Execute("INSERT INTO t (v) VALUES (1)")));
            other.Start();
            other.Join();
        }));

        Assert.IsType<InvalidOperationException>(refusal);
        Assert.Equal("", _store.Text("SELECT v FROM t"));
    }

    [Fact]
    public void Connection_must_outlive_its_disposal_and_the_store()
    {
        _store.Batch(() => _store.Command(() =>
        {
            Sql.Close();
            Sql.Dispose();
            Assert.Throws<SqliteException>(() => Sql.BeginTransaction());
            Sql.Execute("INSERT INTO t (v) VALUES (1)");
        }));

        IDataReader open = Sql.ExecuteReader("SELECT v FROM t");
        _store.Engine.Dispose();
        Assert.Throws<InvalidOperationException>(() => open.Read());
        Assert.Throws<InvalidOperationException>(() => _store.Text("SELECT v FROM t"));
        _store.Reopen();
        Assert.Equal("1", _store.Text("SELECT v FROM t"));
    }

    [Fact]
    public void Reader_that_is_left_open_must_end_with_its_command()
    {
        IDataReader reader = null!;
        _store.Batch(() =>
        {
            _store.Command(() => reader = Sql.ExecuteReader("INSERT INTO t (v) VALUES (1), (2) RETURNING v; DELETE FROM t"));
            _store.Command(() =>
            {
                Assert.Throws<InvalidOperationException>(() => reader.Read());
                reader.Dispose();
                Assert.True(Sql.ExecuteReader("SELECT v FROM t").Read());
            });
        });

        Assert.Equal("1,2", _store.Text("SELECT v FROM t ORDER BY v"));
    }

    [Theory]
    [InlineData("INSERT INTO t (v) VALUES (10), (1)")]
    [InlineData("INSERT OR FAIL INTO t (v) VALUES (10), (1)")]
    [InlineData("INSERT OR IGNORE INTO t (id, v) VALUES (10, 10), ('text', 11)")]
    public void Failed_statement_that_is_caught_must_leave_no_change_and_spare_open_readers(string sql)
    {
        _store.Batch(() =>
        {
            _store.Raise(() => Sql.Execute("CREATE TABLE seen (v); INSERT INTO t (v) VALUES (1), (2), (3)"));
            _store.Command(() =>
            {
                foreach (long v in Sql.Query<long>("SELECT v FROM t WHERE v < 10 ORDER BY v", buffered: false))
                {
                    Assert.Throws<SqliteException>(() => Sql.Execute(sql));
                    Sql.Execute("INSERT INTO seen VALUES (@v)", new { v });
                }
            });
        });

        Assert.Equal(("1,2,3", "1,2,3"), (_store.Text("SELECT v FROM t ORDER BY v"), _store.Text("SELECT v FROM seen")));
    }

    [Fact]
    public void Raise_must_be_able_to_rebuild_a_table_that_others_refer_to()
    {
        _store.Apply("INSERT INTO t VALUES (1, 'a'); INSERT INTO child (t) VALUES (1)");
        _store.Batch(() => Assert.Null(_store.Raise(() => Sql.Execute("""
            PRAGMA foreign_keys = OFF;
            CREATE TABLE next (id INTEGER PRIMARY KEY, v TEXT NOT NULL);
            INSERT INTO next SELECT * FROM t;
            DROP TABLE t;
            ALTER TABLE next RENAME TO t;
            """))));

        Assert.Equal("1", _store.Text("SELECT t FROM child"));
        _store.Apply("DELETE FROM t");
        Assert.Equal("", _store.Text("SELECT t FROM child"));
    }

    [Fact]
    public void Raise_that_breaks_a_foreign_key_must_fail()
    {
        _store.Engine.BeginBatch();
        Exception failure = Assert.Throws<CommandAbortedException>(
            () => _store.Raise(() => Sql.Execute("PRAGMA foreign_keys = OFF; INSERT INTO child (t) VALUES (5)")));
        Assert.Contains("the table child", failure.Message, StringComparison.Ordinal);
    }

    public void Dispose() => _store.Dispose();
}
