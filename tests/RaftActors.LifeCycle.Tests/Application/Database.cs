using System.Data;
using Dapper;
using RaftActors.Sqlite;

namespace RaftActors.LifeCycle.Tests.Application;

/// <summary>A <see cref="Book"/> in SQLite. Every version adds a column, so a command fails if the schema is behind it.</summary>
internal sealed class Database : SqliteStateMachine
{
    public IDbConnection Sql => Connection;

    /// <summary>By the latest <see cref="Add"/>.</summary>
    public string? Drawn { get; private set; }

    protected override long MaxCommandSteps => 2_000_000;

    public IStateStore Open(string directory) => ((IStateOnDisk)this).OpenStore(directory);

    public override void OnVersionRaised(int previous, int current)
    {
        if (previous == 0)
        {
            Connection.Execute("CREATE TABLE entries (place INTEGER PRIMARY KEY, number INTEGER NOT NULL)");
            Connection.Execute("CREATE TABLE notes (text BLOB)");
        }

        for (int version = previous + 1; version <= current; version++)
        {
            Connection.Execute($"ALTER TABLE entries ADD COLUMN fee{version} INTEGER");
            Connection.Execute($"UPDATE entries SET fee{version} = 0 WHERE place % 2 = 0");
        }
    }

    public int Add(long number, int fee, int version)
    {
        (int place, string drawn) = Connection.QuerySingle<(int, string)>(
            $"""
            INSERT INTO entries (number, fee{version}) VALUES (@number, @fee)
            RETURNING place, datetime('now', 'subsec') || ' ' || random()
            """,
            new { number, fee });
        Drawn = drawn;
        return place;
    }

    /// <summary>It names no columns, and so fits only the schema of this version.</summary>
    public void Import(long number, int version) =>
        Connection.Execute($"INSERT INTO entries VALUES (NULL, @number{string.Concat(Enumerable.Repeat(", 0", version))})", new { number });

    public void Remove(long number) => Connection.Execute("DELETE FROM entries WHERE number = @number", new { number });

    public void ReplaceNote(byte[] text) => Connection.Execute("DELETE FROM notes; INSERT INTO notes VALUES (@text)", new { text });

    public long[] Numbers() => [.. Connection.Query<long>("SELECT number FROM entries ORDER BY place")];

    /// <summary>SQLite rolls back the whole transaction when it interrupts a write.</summary>
    public void WriteForever() => Connection.Execute(
        "INSERT INTO notes WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT i FROM n WHERE i < 0");

    public void CountTo(int limit) => Connection.ExecuteScalar<int>(
        "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT @limit) SELECT max(i) FROM n", new { limit });

    public int Count() => Connection.ExecuteScalar<int>("SELECT count(*) FROM entries");
}
