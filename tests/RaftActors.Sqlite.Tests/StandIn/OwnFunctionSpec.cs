using System.Data.Common;
using Dapper;
using Microsoft.EntityFrameworkCore;
using RaftActors.EntityFrameworkCore;

namespace RaftActors.Sqlite.Tests.StandIn;

/// <summary>The application's functions and collations serve the queries of their own connection, and nothing else.</summary>
public sealed class OwnFunctionSpec(DatabaseNode node) : IClassFixture<DatabaseNode>
{
    private const string Names = "CREATE TABLE t (id INTEGER PRIMARY KEY, name); INSERT INTO t (name) VALUES ('Émil'), ('al'), (NULL)";

    [Fact]
    public void Queries_must_answer_as_on_a_plain_file()
    {
        using Twins twins = new(node);
        AddFunctions(twins.Ours);
        AddFunctions(twins.Plain);

        twins.Run($"""
            {Names}
            SELECT lower(name), half(id), arguments(), arguments(1, NULL, 'x'), bytes(id), day('2031-02-03') FROM t
            SELECT name FROM t ORDER BY name COLLATE byLength DESC
            SELECT longest(name), (SELECT longest(name) FROM t WHERE 0) FROM t GROUP BY id > 2
            BEGIN; INSERT INTO t (name) VALUES ('ÖZ'); SELECT lower(name) FROM t ORDER BY name COLLATE BYLENGTH; COMMIT
            CREATE TEMP TABLE u AS SELECT name FROM t; SELECT lower(name) FROM u
            !SELECT half(NULL)
            !SELECT day('never')
            !SELECT missing(1)
            SELECT half(3)
            """);

        using DbConnection other = node.Open();
        Assert.Equal("Émil", other.ExecuteScalar("SELECT lower('ÉMIL')"));
        Assert.Contains("no such function", Twins.AnswerOf(other, "SELECT half(1)"));
    }

    [Fact]
    public void A_context_must_use_them_beside_a_table_of_the_same_name()
    {
        node.OpenEmpty().Dispose();
        using DbContext db = new(node.Options().UseRaft(DatabaseNode.Name).Options);

        DbConnection connection = db.Database.GetDbConnection();
        connection.CreateFunction("fold", (string? text) => text?.ToUpperInvariant(), isDeterministic: true);
        connection.CreateCollation("byLength", (left, right) => left.Length - right.Length);

        db.Database.ExecuteSqlRaw("CREATE TABLE main.fold (a); CREATE INDEX i ON fold (a); INSERT INTO fold (a) VALUES ('abc'), ('é')");
        Assert.Equal(["É", "ABC"], db.Database.SqlQueryRaw<string>("SELECT fold(a) FROM fold ORDER BY a COLLATE byLength").ToList());
    }

    [Theory]
    [InlineData("UPDATE t SET name = lower(name) WHERE id = 1", "function LOWER")]
    [InlineData("INSERT INTO t (name) SELECT half(4)", "function HALF")]
    [InlineData("DELETE FROM t WHERE name = 'xy' COLLATE byLength", "collation BYLENGTH")]
    [InlineData("CREATE INDEX i ON t (name COLLATE byLength)", "collation BYLENGTH")]
    [InlineData("CREATE VIEW v AS SELECT half(id) FROM t", "function HALF")]
    [InlineData("CREATE TRIGGER r AFTER INSERT ON t BEGIN SELECT \"half\"(1); END", "function HALF")]
    public void A_write_or_definition_must_be_refused(string sql, string named)
    {
        using DbConnection db = node.OpenEmpty();
        db.Execute(Names);
        AddFunctions(db);

        Assert.Contains($"its own {named}", Twins.AnswerOf(db, sql));
        Assert.Contains($"its own {named}", Twins.AnswerOf(db, $"BEGIN; {sql}"));
        Assert.Equal(["Émil", "al", null], db.Query<string?>("COMMIT; SELECT name FROM t"));
    }

    [Fact]
    public void A_query_must_not_search_an_index_with_another_collation_than_that_was_built_with()
    {
        using DbConnection db = node.OpenEmpty(), other = node.Open();
        db.Execute(Names);
        db.CreateCollation("NOCASE", StringComparer.OrdinalIgnoreCase.Compare);
        const string Search = "SELECT id FROM t WHERE name = 'émil' COLLATE NOCASE";
        Assert.Equal(1, db.ExecuteScalar<int>(Search));

        other.Execute("CREATE INDEX byName ON t (name COLLATE NOCASE)");

        Assert.Contains("the index byName uses that name too", Twins.AnswerOf(db, Search));
    }

    [Fact]
    public void Each_connection_must_call_its_own_delegate_and_survive_one_that_throws()
    {
        using DbConnection first = node.OpenEmpty(), second = node.Open();
        first.Execute(Names);
        first.CreateFunction("tenant", () => "first");
        second.CreateFunction("tenant", () => "second");
        DbConnection[] callers = [first, second, first];
        Assert.Equal(["first", "second", "first"], callers.Select(db => db.ExecuteScalar<string>("SELECT tenant()")));

        first.CreateCollation("broken", (_, _) => throw new InvalidDataException("cannot compare"));

        Assert.Contains("cannot compare", Twins.AnswerOf(first, "SELECT * FROM t ORDER BY name COLLATE broken"));
        Assert.Equal(3, first.ExecuteScalar<int>("SELECT count(*) FROM t"));
    }

    [Fact]
    public void A_function_must_not_end_the_transaction_or_the_reader_that_calls_it()
    {
        using DbConnection db = node.OpenEmpty();
        db.Execute(Names);
        using DbTransaction transaction = db.BeginTransaction();
        DbDataReader? reader = null;
        Action[] misuses =
            [() => db.Execute("COMMIT"), transaction.Commit, transaction.Rollback, db.Close, () => reader!.Dispose(), () => reader!.Read()];

        foreach (Action misuse in misuses)
        {
            db.CreateFunction("misuse", (int id) => id == 1 ? null : Record.Exception(misuse)?.Message);
            using DbCommand command = db.CreateCommand();
            command.CommandText = "SELECT misuse(id) FROM t";
            reader = command.ExecuteReader();

            Assert.True(reader.Read() && reader.Read());
            Assert.Contains("cannot use the connection that is calling it", reader.GetString(0));
        }

        transaction.Commit();
    }

    private static void AddFunctions(DbConnection db)
    {
        db.CreateFunction("lower", (string? text) => text?.ToLowerInvariant(), isDeterministic: true);
        db.CreateFunction("half", (int number) => number / 2.0);
        db.CreateFunction("arguments", (object?[] values) => values.Count(value => value is not null));
        db.CreateFunction("bytes", (int count) => new byte[count]);
        db.CreateFunction("day", (DateTime time) => time.DayOfWeek);
        db.CreateAggregate("longest", 0, (int most, string? text) => Math.Max(most, text?.Length ?? 0), most => $"{most} letters");
        db.CreateCollation("byLength", (left, right) => left.Length - right.Length);
    }
}
