using System.Data.Common;
using Dapper;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Migrations.Operations;
using Microsoft.EntityFrameworkCore.Storage;
using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;
using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Driver.Banking;

/// <summary>
/// Users of the <see cref="Bank"/> who write SQL, and make mistakes. Whatever must leave nothing adds a transfer whose number the model
/// does not know, and so permits nowhere.
/// </summary>
internal sealed class Clerks(Cluster cluster, Receipts receipts, Func<long> nextNumber)
{
    private const string Insert = "INSERT INTO Transfers (Number, Amount) VALUES (@number, 0)";
    private const string Orphan = "INSERT INTO Postings (TransferId, AccountId, Amount, Before) VALUES (1, 99, 1, 0)";
    private const int ReadOnly = 8;
    private const int Constraint = 19;

    // Each fails after it has added a transfer. All but the first two also fail within a transaction, which then continues.
    private static readonly string[] BadTexts =
    [
        $"{Insert}; INSERT INTO Accounts (Id) VALUES (1)",
        $"PRAGMA defer_foreign_keys = ON; {Insert}; {Orphan}",
        $"{Insert}, (@number, NULL)",
        "INSERT INTO Transfers (Number, Amount) SELECT @number, nullif(Id, 3) FROM Accounts ORDER BY Id",
        "UPDATE Accounts SET Notice = @number, Balance = iif(Id < 3, Balance, NULL)",
    ];

    public Tellers.Call Any() => cluster.OneOf<Tellers.Call>(
        InsertAsync, FailAsync, FailAsync, FailToSaveAsync, RunScriptAsync, RunScriptAsync, KeepMemoAsync, FailToMigrateAsync,
        CountUpAsync, UsePragmasAsync);

    private static async Task<DbConnection> OpenAsync(Bank bank, CancellationToken token)
    {
        await bank.Database.OpenConnectionAsync(token);
        return bank.Database.GetDbConnection();
    }

    private static async Task ExpectViolationAsync(string what, Func<Task> write, int code = Constraint)
    {
        try
        {
            await write();
        }
        catch (Exception e)
            when ((e is DbUpdateException ? e.InnerException : e) is SqliteException failure && failure.SqliteErrorCode == code)
        {
            return;
        }

        throw new ViolationException("a constraint is not enforced", what);
    }

    private static void ExpectRows(int reported, int changed) =>
        ThrowUnless(reported == changed, "wrong number of rows", () => $"{reported} are reported, and {changed} have changed");

    private static async Task ExpectAbsentAsync(DbConnection database, long number)
    {
        int rows = await database.ExecuteScalarAsync<int>("SELECT count(*) FROM Transfers WHERE Number = @number", new { number });
        ThrowUnless(rows == 0, "applied though refused or never sent", () => $"{number} in {Bank.Name}");
    }

    private static Task<Bank.Transfer> InsertAsync(DbConnection database, long number) =>
        database.QuerySingleAsync<Bank.Transfer>($"{Insert} RETURNING Id, Number, Receipt", new { number });

    /// <summary>One statement, which returns its generated values.</summary>
    private async Task InsertAsync(Bank bank, StreamModel model, CancellationToken token)
    {
        (DbConnection database, long number) = (await OpenAsync(bank, token), nextNumber());
        await Receipts.SendAsync(model, number, async () => receipts.Acknowledge(model, await InsertAsync(database, number)));
    }

    /// <summary>Outside of a transaction, a text is atomic.</summary>
    private async Task FailAsync(Bank bank, StreamModel model, CancellationToken token)
    {
        (DbConnection database, long number, string text) = (await OpenAsync(bank, token), nextNumber(), cluster.OneOf(BadTexts));
        await ExpectViolationAsync(text, () => database.ExecuteAsync(text, new { number }));
        await ExpectAbsentAsync(database, number);
    }

    /// <summary>The last row of a save refers to no account.</summary>
    private async Task FailToSaveAsync(Bank bank, StreamModel model, CancellationToken token)
    {
        Bank.Transfer transfer = new() { Number = nextNumber() };
        transfer.Postings.Add(new() { Account = bank.Attach(new Bank.Account { Id = 99 }).Entity });
        bank.Add(transfer);
        bank.Database.AutoTransactionBehavior = cluster.OneOf(AutoTransactionBehavior.WhenNeeded, AutoTransactionBehavior.Always);
        await ExpectViolationAsync("a save", () => bank.SaveChangesAsync(token));
        await ExpectAbsentAsync(bank.Database.GetDbConnection(), transfer.Number);
    }

    /// <summary>A transaction as SQL, which goes on after a failed statement and a savepoint. It may be left open.</summary>
    private async Task RunScriptAsync(Bank bank, StreamModel model, CancellationToken token)
    {
        (DbConnection database, long undone, long number) = (await OpenAsync(bank, token), nextNumber(), nextNumber());
        await database.ExecuteAsync("BEGIN TRANSACTION");
        string text = cluster.OneOf(BadTexts[2..]);
        await ExpectViolationAsync(text, () => database.ExecuteAsync(text, new { number = undone }));
        await database.ExecuteAsync($"SAVEPOINT a; {Insert}; SAVEPOINT b; {Insert}; RELEASE b; ROLLBACK TO a", new { number = undone });
        await database.ExecuteAsync("SAVEPOINT c");
        Bank.Transfer transfer = await InsertAsync(database, number);
        await database.ExecuteAsync("RELEASE c");
        await ExpectAbsentAsync(database, undone);
        if (cluster.Random.Next(3) > 0)
        {
            await Receipts.SendAsync(model, number, () => database.ExecuteAsync("COMMIT TRANSACTION"));
            receipts.Acknowledge(model, transfer);
            return;
        }

        await (cluster.Random.Next(2) == 0 ? database.ExecuteAsync("ROLLBACK TRANSACTION") : bank.Database.CloseConnectionAsync());
        await ExpectAbsentAsync(database, number);
    }

    /// <summary>Values of every type come back as they were written, also one that exceeds a part. Each write counts its rows.</summary>
    private async Task KeepMemoAsync(Bank bank, StreamModel model, CancellationToken token)
    {
        (DbConnection database, long number) = (await OpenAsync(bank, token), nextNumber());
        byte[] bytes = new byte[cluster.OneOf(0, 3, 1500)];
        cluster.Random.NextBytes(bytes);
        object?[] values = [null, long.MinValue + number, -0.1 * number, $"'ü€😀 {number}", bytes];
        var rows = new { number, a = values[0], b = values[1], c = values[2], d = values[3], e = values[4] };
        const string Five =
            "INSERT INTO Memos VALUES (@number, 0, @a), (@number, 1, @b), (@number, 2, @c), (@number, 3, @d), (@number, 4, @e)";
        ExpectRows(await database.ExecuteAsync(Five, rows), values.Length);
        IEnumerable<dynamic> stored = await database.QueryAsync("SELECT Value FROM Memos WHERE Number = @number ORDER BY Line", rows);
        object?[] found = [.. stored.Select(row => ((IDictionary<string, object?>)row)["Value"])];
        bool areSame = found is [.. var plain, byte[] blob] && plain.SequenceEqual(values[..^1]) && blob.SequenceEqual(bytes);
        ThrowUnless(areSame, "false answer", () => $"memo {number} has [{string.Join(", ", found)}]");

        // The first finds its row by key, and the others need a trial.
        ExpectRows(await database.ExecuteAsync("DELETE FROM Memos WHERE Number = @number AND Line = 4", rows), 1);
        ExpectRows(await database.ExecuteAsync("UPDATE Memos SET Value = 0 WHERE +Number = @number AND Line > 3", rows), 0);
        ExpectRows(await database.ExecuteAsync("DELETE FROM Memos WHERE +Number = @number", rows), values.Length - 1);
    }

    /// <summary>A pragma for foreign keys ends with its transaction. One of the connection also holds for a simple write.</summary>
    private async Task UsePragmasAsync(Bank bank, StreamModel model, CancellationToken token)
    {
        (DbConnection database, long number) = (await OpenAsync(bank, token), nextNumber());
        await database.ExecuteAsync("BEGIN TRANSACTION");
        await database.ExecuteAsync("PRAGMA foreign_keys = OFF");
        await database.ExecuteAsync(cluster.OneOf("COMMIT", "ROLLBACK"));
        await ExpectViolationAsync(Orphan, () => database.ExecuteAsync(Orphan));
        await database.ExecuteAsync("PRAGMA query_only = ON");
        await ExpectViolationAsync("query_only", () => database.ExecuteAsync(Insert, new { number }), ReadOnly);
    }

    /// <summary>Several nodes raise one counter at once, with statements that need a trial. Each must get another value.</summary>
    private async Task CountUpAsync(Bank bank, StreamModel model, CancellationToken token)
    {
        const string Raise =
            "UPDATE Memos SET Value = Value + 1 WHERE +Number = @number AND length(randomblob(3000000)) > 0 RETURNING Value";
        var counter = new { number = nextNumber() };
        await (await OpenAsync(bank, token)).ExecuteAsync("INSERT INTO Memos VALUES (@number, 0, 0)", counter);
        int[] values = await Task.WhenAll(Enumerable.Range(0, 4).Select(async _ =>
        {
            await EventLoop.DelayAsync(cluster.Random.NextDouble() * 0.02);
            ServiceNode node = cluster.AnyNode();
            await using DbConnection database = Isolation.Connect(node);
            return await node.CallAsync(_ => database.ExecuteScalarAsync<int>(Raise, counter));
        }));
        ThrowUnless(values.Order().SequenceEqual([1, 2, 3, 4]), "lost update", () => $"a counter gives {string.Join(", ", values)}");
    }

    /// <summary>A migration that fails changes nothing, also if it has commands that EF Core runs outside of a transaction.</summary>
    private async Task FailToMigrateAsync(Bank bank, StreamModel model, CancellationToken token)
    {
        long number = nextNumber();
        MigrationOperation[] operations =
        [
            new SqlOperation { Sql = $"CREATE TABLE Failed (Id); INSERT INTO Transfers (Number, Amount) VALUES ({number}, 0);" },
            new SqlOperation { Sql = "PRAGMA foreign_keys = 1;", SuppressTransaction = true },
            new SqlOperation { Sql = "INSERT INTO Accounts (Id) VALUES (1);" },
        ];
        await ExpectViolationAsync("a migration", () => bank.GetService<IMigrationCommandExecutor>().ExecuteNonQueryAsync(
            bank.GetService<IMigrationsSqlGenerator>().Generate(operations), bank.GetService<IRelationalConnection>(), token));
        await ExpectAbsentAsync(bank.Database.GetDbConnection(), number);
    }
}
