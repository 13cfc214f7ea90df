using System.Data.Common;
using Dapper;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;

namespace RaftActors.LifeCycle.Tests.Driver.Banking;

/// <summary>Runs random statements in one transaction of the <see cref="Bank"/>, and on plain SQLite. Both must answer alike.</summary>
internal sealed class PlainTwin(Cluster cluster, Func<long> nextNumber)
{
    private const int Statements = 14;
    private const string InMemory = "Data Source=:memory:";
    private const string Rows = "SELECT group_concat(Line || '=' || Value ORDER BY Line) FROM Memos WHERE Number = @number";

    // There are so few names and lines that they often collide.
    private static readonly string[] Names = ["a", "a", "A", "b"];

    private static bool _hasStartedPool;

    /// <summary>
    /// The first connection of a process starts the timer of the pool. It gets a run of its own, or the first life would have more steps
    /// than the same life later.
    /// </summary>
    public static void StartPoolOnce()
    {
        _hasStartedPool = _hasStartedPool || EventLoop.Run(seed: 0, async () =>
        {
            await using SqliteConnection first = new(InMemory);
            await first.OpenAsync();
            return true;
        });
    }

    public async Task CompareAsync(Bank bank, StreamModel model, CancellationToken token)
    {
        await bank.Database.OpenConnectionAsync(token);
        DbConnection replicated = bank.Database.GetDbConnection();
        await using SqliteConnection plain = new(InMemory);
        await plain.OpenAsync(token);
        await plain.ExecuteAsync(BankMigrations.Memos);
        var parameters = new { number = nextNumber() };
        List<string> script = [];

        await RunOnBothAsync("BEGIN TRANSACTION");
        for (int value = 0; value < Statements; value++)
        {
            await RunOnBothAsync(value % 2 == 0 ? AnyWrite(value) : AnySavepoint());
        }

        await RunOnBothAsync(cluster.OneOf("COMMIT", "COMMIT", "ROLLBACK"));
        await RunOnBothAsync("DELETE FROM Memos WHERE Number = @number");

        async Task RunOnBothAsync(string sql)
        {
            script.Add(sql);
            string expected = await RunAsync(plain, sql, parameters);
            string found = await RunAsync(replicated, sql, parameters);
            ViolationException.ThrowUnless(
                found == expected, "SQL differs from SQLite", () => $"{found} instead of {expected} after {string.Join("; ", script)}");
        }
    }

    /// <summary>Describes the outcome, and the rows afterwards.</summary>
    private static async Task<string> RunAsync(DbConnection database, string sql, object parameters)
    {
        string outcome;
        try
        {
            int changed = await database.ExecuteAsync(sql, parameters);
            outcome = sql.Contains("Memos", StringComparison.Ordinal) ? $"{changed} rows" : "done";
        }
        catch (SqliteException e) when (!BankStart.IsTransient(e))
        {
            outcome = $"error {e.SqliteErrorCode}";
        }

        return $"{outcome} and [{await database.ExecuteScalarAsync<string>(Rows, parameters)}]";
    }

    private string AnyWrite(int value)
    {
        (int line, int other) = (cluster.Random.Next(4), cluster.Random.Next(4));
        return cluster.OneOf(
            $"INSERT INTO Memos VALUES (@number, {line}, {value})",
            $"INSERT OR {cluster.OneOf("REPLACE", "IGNORE", "ABORT")} INTO Memos VALUES (@number, {line}, {value}), (@number, {other}, 0)",
            $"INSERT INTO Memos VALUES (@number, {line}, {value}) ON CONFLICT DO UPDATE SET Value = Value + 100",
            $"UPDATE Memos SET Line = {other}, Value = {value} WHERE Number = @number AND Line = {line}",
            $"DELETE FROM Memos WHERE Number = @number AND Line > {line}");
    }

    private string AnySavepoint() => $"{cluster.OneOf("SAVEPOINT", "SAVEPOINT", "RELEASE", "ROLLBACK TO")} {cluster.OneOf(Names)}";
}
