using System.Data.Common;
using Dapper;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using RaftActors.EntityFrameworkCore;

namespace RaftActors.Sqlite.Tests.StandIn;

/// <summary>What the scripts of migration tools do: transactions as SQL, temporary tables, and foreign keys that are off or late.</summary>
public sealed class ScriptSpec(DatabaseNode node) : IClassFixture<DatabaseNode>
{
    private const string Family = """
        CREATE TABLE p (id INTEGER PRIMARY KEY); CREATE TABLE c (p REFERENCES p ON DELETE CASCADE)
        INSERT INTO p VALUES (1), (2); INSERT INTO c VALUES (1), (2)
        """;

    private const string Deferred = "CREATE TABLE d (p REFERENCES p DEFERRABLE INITIALLY DEFERRED)";

    [Theory]
    [InlineData("""
        BEGIN TRANSACTION; DELETE FROM p WHERE id = 1; COMMIT; BEGIN IMMEDIATE; DELETE FROM p; ROLLBACK; begin deferred transaction x
        !BEGIN
        INSERT INTO p VALUES (3); SAVEPOINT a; INSERT INTO p VALUES (4); ROLLBACK TRANSACTION TO SAVEPOINT a; SELECT * FROM p
        !INSERT INTO p VALUES (3)
        END TRANSACTION
        !COMMIT
        !ROLLBACK
        !RELEASE a
        !BEGIN NOW
        SAVEPOINT a; INSERT INTO p VALUES (5); SAVEPOINT b; INSERT INTO p VALUES (6); RELEASE b; ROLLBACK TO a; INSERT INTO p VALUES (7)
        RELEASE a
        !COMMIT
        BEGIN; CREATE TRIGGER r AFTER DELETE ON c BEGIN SELECT CASE 1 WHEN 1 THEN ';' END; DELETE FROM p WHERE id = 7; END; END
        DELETE FROM c
        """)]
    [InlineData("""
        BEGIN; CREATE TABLE n (id INTEGER PRIMARY KEY, more); INSERT INTO n SELECT id, 0 FROM p; COMMIT; PRAGMA foreign_keys = "0"
        BEGIN; DROP TABLE p; ALTER TABLE n RENAME TO p; COMMIT; PRAGMA foreign_keys
        DELETE FROM p WHERE id = 1
        PRAGMA foreign_key_check; PRAGMA foreign_keys = 1
        !INSERT INTO c VALUES (9)
        INSERT INTO p VALUES (3, 0); INSERT INTO c VALUES (3); PRAGMA foreign_keys = 0
        BEGIN; PRAGMA foreign_keys = 1; DELETE FROM p WHERE id = 3; COMMIT; PRAGMA foreign_keys; PRAGMA foreign_keys = 1
        DELETE FROM p
        """)]
    [InlineData($"""
        {Deferred}
        !INSERT INTO d VALUES (3)
        BEGIN; INSERT INTO d VALUES (3); SAVEPOINT s; INSERT INTO d VALUES (4); ROLLBACK TO s
        !COMMIT
        INSERT INTO p VALUES (3); COMMIT
        !DELETE FROM p WHERE id = 3
        BEGIN; PRAGMA defer_foreign_keys = ON; INSERT INTO c VALUES (5); PRAGMA defer_foreign_keys
        !COMMIT
        INSERT INTO p VALUES (5); COMMIT; PRAGMA defer_foreign_keys
        !INSERT INTO c VALUES (6)
        SELECT * FROM d
        """)]
    [InlineData("""
        CREATE TEMPORARY TABLE moved AS SELECT id + 10 AS id FROM p; INSERT INTO p SELECT * FROM moved; DROP TABLE moved
        CREATE TABLE temp.[keys] (id INTEGER PRIMARY KEY AUTOINCREMENT, "a'b" DEFAULT 'AUTOINCREMENT', g AS (id * 2))
        CREATE UNIQUE INDEX byText ON keys ("a'b"); CREATE TEMP VIEW joined AS SELECT * FROM p JOIN keys USING (id)
        INSERT INTO keys DEFAULT VALUES
        !INSERT INTO keys DEFAULT VALUES
        INSERT INTO keys VALUES (20, x'00'); SELECT changes(), last_insert_rowid()
        SELECT * FROM joined
        INSERT INTO p SELECT g + 100 FROM keys
        BEGIN; INSERT INTO p VALUES (30); SAVEPOINT s; DELETE FROM keys; ROLLBACK TO s; COMMIT
        BEGIN; SAVEPOINT s; DELETE FROM keys; ROLLBACK TO s; UPDATE keys SET id = id + 1; COMMIT; BEGIN; DROP TABLE keys; ROLLBACK
        SELECT * FROM keys; SELECT name FROM sqlite_temp_master WHERE name NOT LIKE 'sqlite%' ORDER BY 1
        CREATE TEMP TABLE seen (id); CREATE TEMP TRIGGER sees AFTER DELETE ON p BEGIN INSERT INTO seen VALUES (old.id); END
        DELETE FROM p WHERE id = 30
        SELECT * FROM seen
        CREATE TEMP TABLE c (other); INSERT INTO c VALUES ('hides'); ALTER TABLE main.c ADD more DEFAULT 1
        SELECT * FROM c; DROP TABLE c; DROP TRIGGER sees
        CREATE TEMP TABLE owner (id PRIMARY KEY); CREATE TEMP TABLE pet (of REFERENCES owner ON DELETE CASCADE)
        INSERT INTO owner VALUES (1), (2); INSERT INTO pet VALUES (1), (2)
        DELETE FROM "Owner" WHERE id = 1
        BEGIN; SAVEPOINT s; DELETE FROM pet; ROLLBACK TO s; DELETE FROM seen; INSERT INTO p VALUES (40); COMMIT
        SELECT * FROM pet; SELECT * FROM seen; SELECT * FROM joined
        CREATE TEMP TABLE raw (a TEXT UNIQUE); INSERT INTO raw VALUES (CAST(x'ff' AS TEXT)), (CAST(x'fe' AS TEXT))
        CREATE TEMP TRIGGER stays AFTER INSERT ON c BEGIN INSERT INTO seen VALUES (0); END; CREATE TEMP TABLE c (hides)
        INSERT INTO c VALUES (1); SELECT typeof(a), hex(a) FROM raw; SELECT * FROM seen
        """)]
    [InlineData("""
        CREATE TABLE t (a UNIQUE ON CONFLICT ROLLBACK, b); INSERT INTO t VALUES (1, 1); CREATE TEMP TABLE notes (n)
        CREATE TRIGGER guard BEFORE DELETE ON t BEGIN SELECT RAISE(ROLLBACK, 'rows stay'); END
        !INSERT INTO t VALUES (2, 2), (1, 1)
        !DELETE FROM t
        BEGIN; INSERT INTO t VALUES (3, 3); INSERT INTO notes VALUES (1); SAVEPOINT s
        !INSERT INTO t VALUES (1, 1)
        !RELEASE s
        !COMMIT
        INSERT INTO t VALUES (4, 4); SELECT changes(); SELECT * FROM t; SELECT * FROM notes
        !BEGIN; CREATE TABLE u (a); SELECT 1; UPDATE OR ROLLBACK t SET a = 1; INSERT INTO t VALUES (5, 5)
        !SELECT * FROM u
        BEGIN; INSERT INTO t VALUES (6, 6)
        !INSERT OR ABORT INTO t VALUES (1, 1)
        COMMIT; SELECT * FROM t
        """)]
    public void A_script_must_have_the_result_that_it_has_on_a_plain_file(string lines)
    {
        using Twins twins = new(node);
        twins.Run($"{Family}\n{lines}");

        using DbConnection other = node.Open();
        const string Contents = "SELECT * FROM main.p; SELECT * FROM main.c";
        Assert.Equal(Twins.AnswerOf(twins.Plain, Contents), Twins.AnswerOf(other, Contents));
        Assert.Empty(other.Query("SELECT * FROM sqlite_temp_master"));
    }

    [Fact]
    public void A_transaction_object_must_commit_what_SQL_has_begun_again()
    {
        using DbConnection db = node.OpenEmpty();
        db.Execute(Family.Replace('\n', ';'));
        using DbTransaction transaction = db.BeginTransaction();

        db.Execute("INSERT INTO p VALUES (3); COMMIT; PRAGMA foreign_keys = OFF; BEGIN", transaction: transaction);
        db.Execute("DELETE FROM p WHERE id = 1", transaction: transaction);
        transaction.Commit();

        using DbConnection other = node.Open();
        Assert.Equal([2, 3], other.Query<int>("SELECT * FROM p"));
        Assert.Equal([1, 2], other.Query<int>("SELECT * FROM c"));
    }

    [Fact]
    public void Mending_rows_that_were_never_counted_must_not_hide_a_later_violation()
    {
        using DbConnection db = node.OpenEmpty();
        db.Execute($"{Family.Replace('\n', ';')}; {Deferred}");

        db.Execute("""
            BEGIN; PRAGMA foreign_keys = OFF; INSERT INTO d VALUES (7), (7); PRAGMA foreign_keys = ON;
            INSERT INTO d VALUES (7); INSERT INTO p VALUES (7); COMMIT
            """);

        Assert.Throws<SqliteException>(() => db.Execute("INSERT INTO d VALUES (8)"));
        Assert.Equal([7, 7, 7], db.Query<int>("SELECT * FROM d"));
    }

    [Fact]
    public void The_first_use_of_a_temporary_table_must_not_end_an_open_reader()
    {
        using DbConnection db = node.OpenEmpty();
        db.Execute($"{Family.Replace('\n', ';')}; CREATE TEMP TABLE u (id); BEGIN");

        foreach (int id in db.Query<int>("SELECT id FROM p UNION ALL SELECT p FROM c", buffered: false))
        {
            db.Execute("INSERT INTO u VALUES (@id)", new { id });
        }

        Assert.Equal([1, 2, 1, 2], db.Query<int>("COMMIT; SELECT * FROM u"));
    }

    [Fact]
    public void A_query_beside_a_temporary_trigger_must_not_need_the_lock()
    {
        using DbConnection db = node.OpenEmpty(), writer = node.Open();
        db.Execute("CREATE TABLE t (a); CREATE TEMP TRIGGER r AFTER INSERT ON t BEGIN SELECT 1; END");
        using DbTransaction held = writer.BeginTransaction();

        Assert.Equal(0, db.ExecuteScalar<int>("SELECT count(*) FROM t", commandTimeout: 5));
    }

    [Fact]
    public void A_pooled_context_must_not_pass_on_what_a_script_has_left()
    {
        PooledDbContextFactory<Pooled> pool =
            new(new DbContextOptionsBuilder<Pooled>().UseApplicationServiceProvider(node.Services).UseRaft(DatabaseNode.Name).Options);
        using (Pooled first = pool.CreateDbContext())
        {
            first.Database.ExecuteSqlRaw("PRAGMA foreign_keys = OFF; CREATE TEMP TABLE left_behind (a)");
        }

        using Pooled next = pool.CreateDbContext();

        Assert.Equal([1], next.Database.SqlQueryRaw<int>("PRAGMA foreign_keys").ToList());
        Assert.Empty(next.Database.SqlQueryRaw<string>("SELECT name FROM sqlite_temp_schema").ToList());
    }

    [Fact]
    public void Closing_a_connection_must_roll_back_what_SQL_has_begun()
    {
        using DbConnection db = node.OpenEmpty(), other = node.Open();
        db.Execute("CREATE TABLE t (a); BEGIN; INSERT INTO t VALUES (1)");

        db.Close();

        other.Execute("INSERT INTO t VALUES (2)");
        Assert.Equal([2], other.Query<int>("SELECT * FROM t"));
    }

    [Fact]
    public void Foreign_keys_that_are_turned_off_within_a_transaction_must_allow_no_new_orphans()
    {
        using DbConnection db = node.OpenEmpty();
        db.Execute($"{Family.Replace('\n', ';')}; PRAGMA foreign_keys = OFF; DELETE FROM p WHERE id = 1; PRAGMA foreign_keys = ON");

        db.Execute("BEGIN; PRAGMA foreign_keys = OFF; DELETE FROM p; INSERT INTO p VALUES (2); COMMIT");
        SqliteException error = Assert.Throws<SqliteException>(() => db.Execute("BEGIN; PRAGMA foreign_keys = OFF; DELETE FROM p; COMMIT"));

        Assert.Contains("rows of c refer to missing rows", error.Message);
        Assert.Equal(1, db.ExecuteScalar<int>("ROLLBACK; PRAGMA foreign_keys"));
    }

    [Fact]
    public void A_table_with_a_deferred_key_must_never_get_an_orphan()
    {
        using DbConnection db = node.OpenEmpty();
        db.Execute($"{Family.Replace('\n', ';')}; {Deferred}; PRAGMA foreign_keys = OFF");

        Assert.Contains("a table with a deferred key", Twins.AnswerOf(db, "INSERT INTO d VALUES (9)"));
    }

    private sealed class Pooled(DbContextOptions<Pooled> options) : DbContext(options);
}
