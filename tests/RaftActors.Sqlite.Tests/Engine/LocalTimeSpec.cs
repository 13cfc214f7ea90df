using System.Data.Common;
using Dapper;
using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Tests.StandIn;

namespace RaftActors.Sqlite.Tests.Engine;

/// <summary>A write is refused when it asks for the time zone, wherever the modifier has come from.</summary>
[Trait("Tier", "Quick")]
public sealed class LocalTimeSpec(DatabaseNode node) : IClassFixture<DatabaseNode>
{
    private const string Schema = """
        CREATE TABLE zones (id INTEGER PRIMARY KEY, modifier, at);
        INSERT INTO zones VALUES (1, '+1 hour', NULL), (2, 'localtime', NULL), (3, 'UTC', NULL);
        CREATE VIEW shifted AS SELECT id, datetime('2030-01-01 12:00', modifier) AS at FROM zones;
        CREATE TABLE events (modifier, at DEFAULT (time('12:00', 'local' || 'time')));
        CREATE TRIGGER stamp AFTER INSERT ON events BEGIN UPDATE zones SET at = julianday('2030-01-01', new.modifier) WHERE id = 1; END;
        CREATE TABLE checked (modifier CHECK (date('2030-01-01', modifier) NOT NULL));
        CREATE TABLE computed (modifier, at AS (date('2030-01-01', modifier)) STORED)
        """;

    private const string Written = "SELECT count(at) + (SELECT count(*) FROM events) FROM zones";
    private const string Local = "SELECT datetime('2030-01-01 12:00', 'localtime')";

    public static TheoryData<string, string> Writes { get; } = new()
    {
        { "UPDATE zones SET at = datetime('2030-01-01 12:00', modifier) WHERE id = 2", "time zone" },
        { "UPDATE zones SET at = unixepoch('2030-01-01 12:00', modifier) WHERE id = 3", "time zone" },
        { "UPDATE zones SET at = strftime('%H', '2030-01-01 12:00', modifier)", "time zone" },
        { "UPDATE zones SET at = date('now', CAST('local' || 'time' AS BLOB))", "time zone" },
        { "WITH given (m) AS (SELECT @modifier) UPDATE zones SET at = time('now', (SELECT m FROM given))", "time zone" },
        { "UPDATE zones SET at = (SELECT at FROM shifted WHERE id = 2)", "time zone" },
        { "INSERT INTO events (modifier) VALUES ('+1 hour')", "time zone" },
        { "INSERT INTO events VALUES (@modifier, 1)", "time zone" },
        { "INSERT INTO checked VALUES (@modifier)", "non-deterministic" },
        { "INSERT INTO computed VALUES (@modifier)", "non-deterministic" },
    };

    [Theory]
    [MemberData(nameof(Writes))]
    public void A_command_must_be_rejected(string sql, string reason)
    {
        using TestStore store = new(Schema);

        Assert.Contains(reason, store.Apply(sql, new { modifier = "localtime" }));

        Assert.Equal("0", store.Text(Written));
    }

    [Theory]
    [MemberData(nameof(Writes))]
    public void A_write_to_a_database_must_be_refused_alone_and_in_a_transaction(string sql, string reason)
    {
        using DbConnection db = node.OpenEmpty();
        db.Execute(Schema);

        Assert.Contains(reason, Assert.Throws<SqliteException>(() => db.Execute(sql, new { modifier = "localtime" })).Message);
        using DbTransaction transaction = db.BeginTransaction();
        Assert.Contains(reason, Assert.Throws<SqliteException>(() => db.Execute(sql, new { modifier = "localtime" })).Message);
        Assert.Equal(db.ExecuteScalar<string>(Local), db.ExecuteScalar<string>("SELECT at FROM shifted WHERE id = 2"));
        transaction.Commit();

        Assert.Equal(0, db.ExecuteScalar<int>(Written));
    }

    [Fact]
    public void A_command_must_not_read_local_time_but_queries_other_connections_and_other_modifiers_must_work()
    {
        using TestStore store = new(Schema);
        using DbConnection plain = DatabaseNode.OpenPlain();
        string expected = FormattableString.Invariant($"{new DateTime(2030, 1, 1, 12, 0, 0, DateTimeKind.Utc).ToLocalTime():s}");

        Assert.Null(store.Apply("UPDATE zones SET at = time('12:00', modifier) WHERE id = 1"));
        Assert.Contains("time zone", store.Apply("SELECT at FROM shifted WHERE id = 2"));

        Assert.Equal("13:00:00", store.Text("SELECT at FROM zones WHERE id = 1"));
        Assert.Equal(expected, plain.ExecuteScalar<string>(Local)!.Replace(' ', 'T'));
        Assert.Equal(expected, store.Text("SELECT at FROM shifted WHERE id = 2").Replace(' ', 'T'));
    }

    [Fact]
    public void An_entry_of_release_0_7_0_must_replay_as_it_did()
    {
        using TestStore store = new(Schema);
        store.Engine.UseFormat(2);

        Assert.Null(store.Apply("UPDATE zones SET at = datetime('2030-01-01 12:00', modifier) WHERE id = 2"));

        Assert.Equal(store.Text(Local), store.Text("SELECT at FROM zones WHERE id = 2"));
    }
}
