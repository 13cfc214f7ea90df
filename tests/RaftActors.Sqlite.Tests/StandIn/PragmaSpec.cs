using System.Data.Common;
using Dapper;
using Microsoft.Data.Sqlite;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.StandIn;

/// <summary>Tuning does nothing, inspection reads the replica, and what changes the meaning of SQL has that meaning.</summary>
public sealed class PragmaSpec(DatabaseNode node) : IClassFixture<DatabaseNode>
{
    [Fact]
    public void Every_pragma_of_the_library_must_answer_with_the_columns_of_a_plain_file()
    {
        using TemporaryFolder folder = new();
        using SqliteConnection plain = new($"Data Source={Path.Combine(folder.Path, "plain.db")};Pooling=False");
        using DbConnection ours = node.OpenEmpty();
        plain.Open();
        string[] names = [.. ours.Query<string>("PRAGMA pragma_list")];
        Assert.InRange(names.Length, 60, 100);

        // These return columns, but never a row.
        foreach (string name in names.Except(["optimize", "temp_store_directory", "data_store_directory"], StringComparer.Ordinal))
        {
            AssertSameColumns($"PRAGMA {name}");
            if (name != "schema_version" && plain.ExecuteScalar($"PRAGMA {name}") is { } value)
            {
                AssertSameColumns(FormattableString.Invariant($"/* again */ PRAGMA main.{name} = '{value}'"));
            }
        }

        void AssertSameColumns(string sql) =>
            Assert.Equal($"{sql}: {Twins.AnswerOf(plain, sql, withRows: false)}", $"{sql}: {Twins.AnswerOf(ours, sql, withRows: false)}");
    }

    [Theory]
    [InlineData("""
        PRAGMA locking_mode=EXCLUSIVE; -- as an interceptor does
        CREATE TABLE t (a); /* c */ PRAGMA synchronous = OFF; INSERT INTO t VALUES (1); pragma Temp_Store(memory); SELECT * FROM t; VACUUM
        PRAGMA synchronous; PRAGMA temp_store; PRAGMA busy_timeout = 0x10; PRAGMA cache_size = - 4000; PRAGMA cache_size; PRAGMA key = 1
        /* first */ VACUUM main; PRAGMA auto_vacuum = FULL; PRAGMA page_size = 4096; PRAGMA encoding = 'UTF-8'; PRAGMA encoding
        PRAGMA integrity_check; PRAGMA quick_check(t); PRAGMA table_list(t); SELECT page_size FROM pragma_page_size, pragma_page_count
        SELECT sqlite_version(), sqlite_source_id(), sqlite_compileoption_used('THREADSAFE'), sqlite_compileoption_get(0)
        BEGIN; SELECT sqlite_version(); PRAGMA integrity_check; EXPLAIN QUERY PLAN SELECT * FROM t; PRAGMA cache_size = 9; COMMIT
        !PRAGMA other.cache_size
        !PRAGMA cache_size 5
        """)]
    [InlineData("""
        PRAGMA user_version; PRAGMA application_id
        CREATE TABLE t (a); INSERT INTO t VALUES (1), (2); PRAGMA user_version = 7; PRAGMA user_version; SELECT changes()
        PRAGMA main.application_id(0x1F); PRAGMA application_id; PRAGMA user_version = '-3x'; PRAGMA user_version
        BEGIN; PRAGMA user_version = 8; SAVEPOINT s; PRAGMA user_version = 9; ROLLBACK TO s; PRAGMA user_version; ROLLBACK
        PRAGMA user_version; PRAGMA user_version = 99999999999; PRAGMA user_version
        """)]
    [InlineData("""
        CREATE TABLE t (n); CREATE TRIGGER r AFTER INSERT ON t WHEN new.n < 5 BEGIN INSERT INTO t VALUES (new.n + 1); END; PRAGMA threads
        PRAGMA recursive_triggers = ON
        INSERT INTO t VALUES (1)
        PRAGMA recursive_triggers = OFF; INSERT INTO t VALUES (1); SELECT * FROM t
        PRAGMA query_only = 1; SELECT count(*) FROM t
        !DELETE FROM t WHERE rowid = 1
        PRAGMA query_only = 0; PRAGMA case_sensitive_like = ON; SELECT 'a' LIKE 'A'
        BEGIN; SELECT 'a' LIKE 'A'; PRAGMA case_sensitive_like = OFF; SELECT 'a' LIKE 'A'; COMMIT
        SELECT 'a' LIKE 'A', count(*) FROM t
        """)]
    [InlineData("""
        PRAGMA user_version = 7; PRAGMA busy_timeout = 50; CREATE TABLE t (pragma_x, a); INSERT INTO t VALUES (1, 'pragma_threads()')
        SELECT * FROM pragma_user_version
        /* c */ select v.user_version + 1 AS n, timeout FROM Pragma_User_Version ( ) v JOIN "pragma_busy_timeout", t WHERE pragma_x;
        SELECT name, 'pragma_threads()' FROM pragma_database_list WHERE seq = (SELECT application_id FROM pragma_application_id)
        PRAGMA foreign_keys = OFF; SELECT * FROM pragma_foreign_keys, pragma_locking_mode, pragma_page_size(); PRAGMA foreign_keys = ON
        BEGIN; PRAGMA user_version = 8; SELECT pragma_user_version.user_version FROM pragma_user_version; ROLLBACK
        SELECT 1;; SELECT * FROM pragma_user_version UNION ALL SELECT * FROM pragma_foreign_keys; SELECT * FROM t
        /* c */ ; ; SELECT * FROM main.pragma_user_version, [pragma_foreign_keys](), pragma_cache_size('main') -- pragma_threads
        SELECT count(*) FROM pragma_user_version
        !SELECT * FROM pragma_user_version, missing
        """)]
    public void Pragmas_must_work_anywhere_in_a_text(string lines)
    {
        using Twins twins = new(node);
        twins.Run(lines);
    }

    [Theory]
    [InlineData("CREATE TABLE pragma_threads (a)")]
    [InlineData("CREATE TEMP TABLE Pragma_Threads (a)")]
    public void A_pragma_must_not_answer_for_a_table_of_the_same_name(string definition)
    {
        using DbConnection db = node.OpenEmpty();
        db.Execute(definition);

        Assert.Contains("SQLite's own table", Twins.AnswerOf(db, "SELECT * FROM pragma_threads"), StringComparison.Ordinal);
    }

    [Fact]
    public void What_an_application_may_rely_on_must_keep_its_true_value()
    {
        using DbConnection db = node.OpenEmpty();

        Assert.Equal("wal", db.ExecuteScalar("PRAGMA journal_mode = DELETE"));
        Assert.Equal(0L, db.ExecuteScalar("PRAGMA secure_delete = ON"));
        Assert.Equal(db.DataSource, db.QuerySingle("PRAGMA database_list").file);
    }

    [Fact]
    public void The_data_version_must_change_when_another_connection_writes()
    {
        using DbConnection db = node.OpenEmpty(), other = node.Open();
        object? before = db.ExecuteScalar("PRAGMA data_version");
        Assert.Equal(before, db.ExecuteScalar("PRAGMA data_version"));

        other.Execute("CREATE TABLE t (a)");

        Assert.NotEqual(before, db.ExecuteScalar("PRAGMA data_version"));
    }

    [Fact]
    public void A_text_that_fails_must_leave_neither_rows_nor_foreign_keys_turned_off()
    {
        using DbConnection db = node.OpenEmpty();
        db.Execute("CREATE TABLE t (a UNIQUE)");

        Assert.Throws<SqliteException>(() => db.Execute("""
            INSERT INTO t VALUES (1); PRAGMA user_version = 2; PRAGMA foreign_keys = OFF; INSERT INTO t VALUES (1); PRAGMA foreign_keys = ON
            """));
        Assert.Throws<SqliteException>(() => db.Execute("INSERT INTO t VALUES (2); PRAGMA writable_schema = ON"));

        Assert.Empty(db.Query("SELECT * FROM t"));
        Assert.Equal((0L, 1L), (db.ExecuteScalar<long>("PRAGMA user_version"), db.ExecuteScalar<long>("PRAGMA foreign_keys")));
    }
}
