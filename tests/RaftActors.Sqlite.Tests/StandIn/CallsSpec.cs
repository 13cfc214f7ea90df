using System.Data;
using System.Data.Common;
using Dapper;
using Microsoft.Data.Sqlite;

namespace RaftActors.Sqlite.Tests.StandIn;

/// <summary>Single uses of ADO.NET with their right results, which Microsoft.Data.Sqlite has to confirm.</summary>
public sealed class CallsSpec(DatabaseNode node) : IClassFixture<DatabaseNode>
{
    private const string Rows = "SELECT group_concat(quote(a) || ' ' || quote(b)) FROM t";

    [Fact]
    public void A_trigger_must_see_the_changes_of_its_own_statements() => InEveryWay("a:2,b:1", db =>
    {
        db.Execute(MeaningSpec.Schema);
        Array.ForEach(["a", "a", "b"], k => db.Execute("INSERT INTO sales VALUES (@k)", new { k }));
        return "SELECT group_concat(k || ':' || n) FROM stock";
    });

    [Fact]
    public void A_default_within_a_trigger_must_see_the_changes_of_that_trigger() => InEveryWay("3", db =>
    {
        db.Execute("""
            CREATE TABLE counted (a, before DEFAULT (changes()));
            CREATE TRIGGER counts AFTER INSERT ON t BEGIN UPDATE counted SET a = a; INSERT INTO counted (a) VALUES (0); END;
            INSERT INTO counted (a) VALUES (1), (2);
            INSERT INTO counted (a) VALUES (3)
            """);
        db.Execute("INSERT INTO t VALUES (1, 2)");
        return "SELECT quote(before) FROM counted WHERE a = 0";
    });

    [Fact]
    public void Savepoints_must_ignore_the_case_of_ASCII_only() => OnBoth(db =>
    {
        using DbTransaction transaction = db.BeginTransaction();
        transaction.Save("Éa");
        db.Execute("INSERT INTO t VALUES (1, 2)", transaction: transaction);
        transaction.Save("éa");
        transaction.Rollback("ÉA");

        Assert.Null(db.ExecuteScalar(Rows, transaction: transaction));
    });

    [Fact]
    public void Numbered_parameters_must_be_bound_by_name() => InEveryWay("1 2", db => Insert(db, "?1, ?2", new("?2", 2), new("?1", 1)));

    [Fact]
    public void The_size_and_the_type_of_a_parameter_must_count() => InEveryWay("'ab' 0.25", db =>
        Insert(db, "@a, @b", new("a", "abc") { Size = 2 }, new("b", new TimeOnly(6, 0)) { SqliteType = SqliteType.Real }));

    [Fact]
    public void Values_that_look_like_a_local_time_must_stay() => InEveryWay("'now' 'localtime'", db => Insert(db, "'now', 'localtime'"));

    [Fact]
    public void A_pragma_must_last_beyond_its_text() => InEveryWay("CREATE VIEW v AS SELECT a FROM t", db =>
    {
        db.Execute("CREATE VIEW v AS SELECT a FROM t");
        db.Execute("PRAGMA legacy_alter_table = ON");
        db.Execute("ALTER TABLE t RENAME TO u");
        return "SELECT sql FROM sqlite_schema WHERE name = 'v'";
    });

    [Theory]
    [InlineData("?1, ?2", "?2", "?3")]
    [InlineData("@a, @a", "@a", "a")]
    [InlineData("@a, ?", "", "@a")]
    [InlineData("?, 0); INSERT INTO t VALUES (?, 0", "", "")]
    public void Parameters_that_leave_a_doubt_must_be_refused(string values, string first, string second) => OnBoth(db =>
        Assert.Throws<InvalidOperationException>(() => Insert(db, values, new(first, 1), new(second, 2))));

    [Fact]
    public void Parameters_without_names_and_values_must_go_on_working()
    {
        using DbConnection db = WithTable(node.OpenEmpty());

        Assert.Equal("1 NULL", db.ExecuteScalar(Insert(db, "?, ?", new() { Value = 1 }, new())));
    }

    [Fact]
    public void A_command_of_an_ended_transaction_must_not_run_on_its_own() => OnBoth(db =>
    {
        using DbTransaction transaction = db.BeginTransaction();
        transaction.Rollback();

        Assert.Throws<InvalidOperationException>(() => db.Execute("INSERT INTO t VALUES (1, 2)", transaction: transaction));
    });

    [Fact]
    public void A_commit_must_not_drop_the_rest_of_an_open_reader() => OnBoth(db =>
    {
        using DbTransaction transaction = db.BeginTransaction();
        using (db.ExecuteReader("SELECT 1; INSERT INTO t VALUES (1, 2)"))
        {
            transaction.Commit();
        }

        Assert.Equal("1 2", db.ExecuteScalar(Rows));
    });

    [Fact]
    public void A_reader_after_its_last_row_must_not_keep_its_connection_on_an_old_state()
    {
        using DbConnection db = WithTable(node.OpenEmpty()), writer = node.Open();
        using IDataReader reader = db.ExecuteReader(Rows);
        Assert.True(reader.Read());
        Insert(writer, "1, 2");

        Assert.Null(db.ExecuteScalar(Rows));
        Assert.False(reader.Read());
        Assert.Equal("1 2", db.ExecuteScalar(Rows));
    }

    [Fact]
    public void A_name_that_two_columns_have_must_mean_the_last() => OnBoth(db =>
    {
        using IDataReader reader = db.ExecuteReader("SELECT 1 AS id, 2 AS id");
        Assert.True(reader.Read());

        Assert.Equal(2L, reader["id"]);
    });

    [Fact]
    public void Parts_of_values_must_be_read_and_the_reader_must_close_its_connection() => OnBoth(db =>
    {
        using DbCommand command = db.CreateCommand();

        // From a table, because Microsoft.Data.Sqlite ends the process when it streams one of several expressions.
        command.CommandText = "INSERT INTO t VALUES (x'414243', 'aéc'); SELECT a, b FROM t";
        command.Prepare();
        using (DbDataReader reader = command.ExecuteReader(CommandBehavior.CloseConnection))
        {
            byte[] bytes = new byte[4];
            char[] letters = new char[2];
            Assert.True(reader.Read());
            Assert.Equal((3, 2), (reader.GetBytes(0, 0, null, 0, 0), reader.GetBytes(0, 1, bytes, 1, 3)));
            Assert.Equal((3, 2), (reader.GetChars(1, 0, null, 0, 0), reader.GetChars(1, 1, letters, 0, 2)));
            Assert.Equal(("00424300", "éc"), (Convert.ToHexString(bytes), new string(letters)));
            Assert.Equal((3, 4), (reader.GetStream(0).Length, reader.GetFieldValue<Stream>(1).Length));
            Assert.Equal(("aéc", "aéc"), (reader.GetTextReader(1).ReadToEnd(), reader.GetFieldValue<TextReader>(1).ReadToEnd()));
        }

        Assert.Equal(ConnectionState.Closed, db.State);
        Assert.Throws<InvalidOperationException>(command.ExecuteScalar);
    });

    [Fact]
    public void The_local_time_of_EF_Core_must_be_written_but_not_be_built_into_a_trigger()
    {
        const string Year = "INSERT INTO t VALUES (length(strftime('%Y, %m', 'now', 'localtime')), 0)";
        using DbConnection db = WithTable(node.OpenEmpty());

        db.Execute(Year);
        Exception refusal = Assert.Throws<SqliteException>(() => db.Execute($"{Year}; CREATE TRIGGER r DELETE ON t BEGIN {Year}; END"));

        Assert.Contains("time zone", refusal.Message);
        Assert.Equal("8 0", db.ExecuteScalar(Rows));
    }

    private static DbConnection WithTable(DbConnection db)
    {
        db.Execute("CREATE TABLE t (a, b)");
        return db;
    }

    /// <summary>Returns the query for the result.</summary>
    private static string Insert(DbConnection db, string values, params SqliteParameter[] parameters)
    {
        using DbCommand command = db.CreateCommand();
        command.CommandText = $"INSERT INTO t VALUES ({values})";
        command.Parameters.AddRange(parameters);
        command.ExecuteNonQuery();
        return Rows;
    }

    /// <summary>Writes outside of a transaction and in one, and then runs the query that the writer has returned.</summary>
    private void InEveryWay(string expected, Func<DbConnection, string> write)
    {
        OnBoth(db => Assert.Equal(expected, db.ExecuteScalar(write(db))));
        OnBoth(db =>
        {
            using DbTransaction transaction = db.BeginTransaction();
            string query = write(db);
            transaction.Commit();
            Assert.Equal(expected, db.ExecuteScalar(query));
        });
    }

    private void OnBoth(Action<DbConnection> check)
    {
        using DbConnection plain = DatabaseNode.OpenPlain(), replicated = node.OpenEmpty();
        check(WithTable(plain));
        check(WithTable(replicated));
    }
}
