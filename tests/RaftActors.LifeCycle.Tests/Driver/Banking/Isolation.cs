using System.Data.Common;
using Akka.Actor;
using Dapper;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;
using RaftActors.EntityFrameworkCore;
using RaftActors.EntityFrameworkCore.Client;
using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Hosting;
using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;
using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Driver.Banking;

/// <summary>What an open transaction or reader on one node sees of the others, and what they see of it.</summary>
internal sealed class Isolation(Cluster cluster, Calm calm, ServiceNode node, Func<long> nextNumber)
{
    private const string Count = "SELECT count(*) FROM Transfers";

    // A write by key, which goes to the log although it finds no row.
    private const string Nothing = "DELETE FROM Memos WHERE Number = 0 AND Line = 0";

    private static TimeSpan Now => EventLoop.Current.Now;

    private DatabaseClient Client => field ??= ClientOn(node);

    private Turn Head => Client.Queue.Published.Queue.Head;

    public Tellers.Call Any() => cluster.Random.Next(10) == 0
        ? DieInTransactionAsync
        : cluster.OneOf<Tellers.Call>(ReadInTransactionAsync, ReadInReaderAsync, LoseLockAsync, MigrateAsync);

    /// <summary>A transaction that hangs is rolled back when another writer has waited for 20 s, and not earlier.</summary>
    public async Task HangAsync(Bank bank, StreamModel model, CancellationToken token)
    {
        await using IDbContextTransaction transaction = await bank.Database.BeginTransactionAsync(token);
        long number = await AddAsync(bank, token);
        (TimeSpan began, long ticket) = (Now, Head.Ticket);
        await using DbConnection other = Connect(cluster.AnyNode());
        Task blocked = other.ExecuteAsync(Nothing);
        await Task.WhenAny(blocked, EventLoop.DelayAsync(22));
        bool isStuck = !blocked.IsCompleted && Head.Ticket == ticket && calm.HasLastedSince(began);
        ThrowUnless(!isStuck, "a transaction holds up others", () => $"for {Now - began}");
        await blocked;
        ThrowUnless(Now - began > TimeSpan.FromSeconds(19) || !calm.HasLastedSince(began), "a write does not wait", () => $"{Now - began}");
        await ExpectNoCommitAsync(transaction, model, number);
    }

    /// <summary>An operator's change does not wait for the lock, and ends the transaction, whose reads it may have made wrong.</summary>
    public async Task MeetOperatorAsync(Bank bank, StreamModel model, CancellationToken token)
    {
        await using IDbContextTransaction transaction = await bank.Database.BeginTransactionAsync(token);
        (long number, string change) = (await AddAsync(bank, token), cluster.NewFile("change"));
        File.WriteAllText(change, "UPDATE Accounts SET Balance = Balance WHERE Id = 2");
        string[] words = ["sql", "--node", node.Address, "--stream", Bank.Name, "--file", change];
        Tool.Result result = await new Tool(cluster).RunConfirmedAsync(words);
        await (result.ExitCode == 0 ? ExpectNoCommitAsync(transaction, model, number) : Task.CompletedTask);
    }

    public static DbConnection Connect(ServiceNode to) => new RaftDataSource(Bank.Name, to.Get<IServiceProvider>()).CreateConnection();

    /// <summary>Evicts the head that this node knows, as a waiter on that node would. False if the head has renewed meanwhile.</summary>
    public async Task<bool> TryEvictAsync(ServiceNode waiter, CancellationToken token) =>
        await SendAsync(ClientOn(waiter), LockAction.Evict, Head, token) == Verdict.Blocked;

    public static async Task ExpectNoCommitAsync(IDbContextTransaction transaction, StreamModel model, long number)
    {
        try
        {
            await Receipts.SendAsync(model, number, () => transaction.CommitAsync());
        }
        catch (Exception e) when (BankStart.IsTransient(e))
        {
            return;
        }

        throw new ViolationException("a commit needs no lock", $"transfer {number}");
    }

    private static DatabaseClient ClientOn(ServiceNode to) =>
        new(to.Get<ActorSystem>().GetRaftStream(Bank.Name), to.Get<ActorSystem>());

    private static async Task<Verdict> SendAsync(DatabaseClient client, LockAction action, Turn turn, CancellationToken token) =>
        (await client.SendAsync(new LockRequest(action, turn), CallContext.Begin(isAsync: true, seconds: 5, token))).Verdict;

    private async Task<long> AddAsync(Bank bank, CancellationToken token)
    {
        long number = bank.Add(new Bank.Transfer { Number = nextNumber() }).Entity.Number;
        await bank.SaveChangesAsync(token);
        return number;
    }

    /// <summary>Its reads repeat. Other writers wait for it, and queries neither wait nor see its changes.</summary>
    private async Task ReadInTransactionAsync(Bank bank, StreamModel model, CancellationToken token)
    {
        (TimeSpan began, int least) = (Now, model.MinCount);
        await using IDbContextTransaction transaction = await bank.Database.BeginTransactionAsync(token);
        int first = await bank.Transfers.CountAsync(token);
        model.Read(first, least);
        int own = cluster.Random.Next(2);
        await (own == 0 ? Task.CompletedTask : AddAsync(bank, token));
        await ExpectNoOtherWriteAsync(first, began);
        int second = await bank.Transfers.CountAsync(token);
        ThrowUnless(second == first + own, "a read does not repeat", () => $"{first}, {own} more, and then {second}");
        await (own == 0 ? transaction.CommitAsync(token) : transaction.RollbackAsync(token));
    }

    /// <summary>Other writers wait for a migration tool, although that has no transaction open.</summary>
    private async Task MigrateAsync(Bank bank, StreamModel model, CancellationToken token)
    {
        TimeSpan began = Now;

        // A migration waits for the lock without a limit.
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(token);
        limit.CancelAfter(TimeSpan.FromSeconds(30));
        await new RaftDataSource(Bank.Name, node.Get<IServiceProvider>()).MigrateAsync(
            async () => await ExpectNoOtherWriteAsync(await bank.Transfers.CountAsync(token), began), limit.Token);
    }

    private async Task ExpectNoOtherWriteAsync(int count, TimeSpan began)
    {
        await EventLoop.DelayAsync(0.3);
        if (calm.HasLastedSince(began))
        {
            TimeSpan asked = Now;
            ServiceNode elsewhere = cluster.AnyNode();
            await using DbConnection other = Connect(elsewhere);
            int seen = await elsewhere.CallAsync(_ => other.ExecuteScalarAsync<int>(Count));
            ThrowUnless(seen == count || !calm.HasLastedSince(began), "a write does not wait", () => $"{seen} transfers, not {count}");
            ThrowUnless((Now - asked).TotalSeconds < 1 || !calm.HasLastedSince(began), "a query waits", () => $"{Now - asked}");
        }
    }

    /// <summary>While others write, an open reader keeps its state, and so do further queries of its connection.</summary>
    private async Task ReadInReaderAsync(Bank bank, StreamModel model, CancellationToken token)
    {
        int least = model.MinCount;
        await using DbConnection database = Connect(node);
        await database.OpenAsync(token);
        await using DbDataReader reader = await database.ExecuteReaderAsync("SELECT Id FROM Transfers");
        if (await reader.ReadAsync(token))
        {
            await EventLoop.DelayAsync(0.5);
            int count = await database.ExecuteScalarAsync<int>(Count);
            await (cluster.Random.Next(2) == 0 ? ReadOwnWriteAsync(database) : Task.CompletedTask);
            int rows = 1;
            while (await reader.ReadAsync(token))
            {
                rows++;
            }

            ThrowUnless(rows == count, "a read does not repeat", () => $"a reader has {rows} rows, and its connection counts {count}");
            model.Read(rows, least);
        }
    }

    /// <summary>A connection sees its own write, also beside its open reader.</summary>
    private async Task ReadOwnWriteAsync(DbConnection database)
    {
        const string Insert = "INSERT INTO Memos VALUES (@number, 0, 0)";
        var memo = new { number = nextNumber() };
        await database.ExecuteAsync(cluster.OneOf(Insert, $"BEGIN; {Insert}; COMMIT"), memo);
        int found = await database.ExecuteScalarAsync<int>("SELECT count(*) FROM Memos WHERE Number = @number", memo);
        ThrowUnless(found == 1, "stale read", () => $"a connection misses its own memo {memo.number}");
    }

    /// <summary>
    /// The transaction is evicted just before its commit, as by a waiter who has not heard from its node. The node has hardly noticed
    /// that, so the members have to refuse the commit.
    /// </summary>
    private async Task LoseLockAsync(Bank bank, StreamModel model, CancellationToken token)
    {
        await using IDbContextTransaction transaction = await bank.Database.BeginTransactionAsync(token);
        long number = await AddAsync(bank, token);
        if (await TryEvictAsync(node, token))
        {
            await ExpectNoCommitAsync(transaction, model, number);
        }
    }

    /// <summary>A ticket takes the lock and is never renewed, like that of a node that has died. The others go on after 3 s.</summary>
    private async Task DieInTransactionAsync(Bank bank, StreamModel model, CancellationToken token)
    {
        (TimeSpan began, long ticket) = (Now, nextNumber());
        await SendAsync(Client, LockAction.Join, new Turn(ticket), token);
        for (int look = 0; look < 30 && Head.Ticket != ticket; look++)
        {
            await EventLoop.DelayAsync(0.1);
        }

        if (Head.Ticket == ticket)
        {
            Task blocked = bank.Database.ExecuteSqlRawAsync(Nothing, token);
            await Task.WhenAny(blocked, EventLoop.DelayAsync(4));
            bool isStuck = !blocked.IsCompleted && Head.Ticket == ticket && calm.HasLastedSince(began);
            ThrowUnless(!isStuck, "a transaction holds up others", () => "although its node has been silent for 4 s");
            await blocked;
        }
    }
}
