using Dapper;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Tests.Engine;

namespace RaftActors.Sqlite.Tests.StandIn;

/// <summary>A member gives SQL the meaning of a plain file only in commands that ask for it. Others replay as on release 0.6.0.</summary>
[Trait("Tier", "Quick")]
public sealed class MeaningSpec : IDisposable
{
    internal const string Schema = """
        CREATE TABLE sales (k); CREATE TABLE stock (k, n CHECK (n > 0));
        CREATE TRIGGER counts AFTER INSERT ON sales BEGIN
            UPDATE stock SET n = n + 1 WHERE k = new.k; INSERT INTO stock SELECT new.k, 1 WHERE changes() = 0;
        END
        """;

    internal const string Stock = "SELECT k || ':' || n FROM stock ORDER BY rowid";

    private const string Sales = "INSERT INTO sales VALUES ('a'); INSERT INTO sales VALUES ('a'); INSERT INTO sales VALUES ('b')";

    private readonly TestStore _store = new(Schema, TestStore.Options with { MaxCommandSteps = 100_000 });

    [Theory]
    [InlineData(true, "a:2,b:1")]
    [InlineData(false, "a:2")]
    public void A_trigger_must_count_alike_when_its_batch_is_redone(bool followsSqlite, string expected) => _store.Batch(() =>
    {
        Assert.Null(Run(Sales, followsSqlite));
        Assert.Equal(expected, _store.Text(Stock));

        const string Endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) INSERT INTO stock SELECT i, i FROM n";
        Assert.Contains("interrupted", Assert.ThrowsAny<Exception>(() => Run(Endless, !followsSqlite)).Message);
        Assert.Equal(expected, _store.Text(Stock));
    });

    [Theory]
    [InlineData("INSERT OR ROLLBACK INTO stock VALUES ('c', 1), ('d', 0)")]
    [InlineData("INSERT INTO stock VALUES ('c', 1); UPDATE OR ROLLBACK stock SET n = 0")]
    public void A_conflict_that_rolls_back_must_undo_only_its_own_command(string sql)
    {
        _store.Batch(() =>
        {
            Assert.Null(Run(Sales, followsSqlite: true));
            Assert.Contains("CHECK constraint failed", Run(sql, followsSqlite: true));
            Assert.Null(Run("INSERT INTO sales VALUES ('e')", followsSqlite: true));
            Assert.Contains("CHECK constraint failed", Run(sql, followsSqlite: true));
            Assert.Contains("would undo other commands", Run(sql, followsSqlite: false));
        });

        using TestStore without = new(Schema);
        without.Apply("INSERT INTO sales VALUES ('a'), ('a'), ('b'), ('e'); DELETE FROM stock");
        without.Apply("INSERT INTO stock VALUES ('a', 2), ('b', 1), ('e', 1)");
        _store.Reopen();
        Assert.Equal(("a:2,b:1,e:1", without.Engine.Digest), (_store.Text(Stock), _store.Engine.Digest));
    }

    [Fact]
    public void The_count_before_a_trigger_must_not_depend_on_other_commands() => _store.Batch(() =>
    {
        Run("INSERT INTO stock VALUES ('x', 1), ('y', 1)", followsSqlite: true);
        Run("INSERT INTO sales VALUES (changes())", followsSqlite: true, changes: 700);
        Run("INSERT INTO sales VALUES (changes())", followsSqlite: true);

        Assert.Equal("x:1,y:1,700:1,0:1", _store.Text(Stock));
    });

    [Theory]
    [InlineData("INSERT OR FAIL INTO stock VALUES ('a', 1), ('b', 0)", true, "^FAIL cannot keep")]
    [InlineData("INSERT OR FAIL INTO stock VALUES ('a', 1), ('b', 0)", false, "^SQLite Error 19")]
    [InlineData("INSERT OR FAIL INTO stock VALUES ('b', 0), ('a', 1)", true, "^SQLite Error 19")]
    [InlineData("SELECT total_changes()", true, "cannot be used")]
    [InlineData("SELECT total_changes()", false, "^applied")]
    public void What_cannot_have_the_result_of_a_plain_file_must_be_refused(string sql, bool followsSqlite, string expected)
    {
        _store.Batch(() => Assert.Matches(expected, Run(sql, followsSqlite) ?? "applied"));

        Assert.Empty(_store.Text(Stock));
    }

    public void Dispose() => _store.Dispose();

    private string? Run(string sql, bool followsSqlite, long changes = 0) => _store.Command(() =>
    {
        StateConnection connection = (StateConnection)_store.Sql;
        connection.Session!.FollowsSqlite = followsSqlite;
        connection.Session.Counters = (changes, 0);
        connection.Execute(sql);
    });
}
