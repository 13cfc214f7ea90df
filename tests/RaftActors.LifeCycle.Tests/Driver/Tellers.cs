using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;
using RaftActors.EntityFrameworkCore;
using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Driver.Banking;
using RaftActors.LifeCycle.Tests.Model;
using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>The users of the <see cref="Bank"/>, on any node. Nothing repeats one of their writes.</summary>
internal sealed class Tellers(Cluster cluster, Calm calm, Func<long> nextNumber)
{
    private const string Decoy = "decoy";

    private readonly Receipts _receipts = new();
    private readonly HashSet<ServiceNode> _busy = [];

    public delegate Task Call(Bank bank, StreamModel model, CancellationToken token);

    private Interruptions Interruptions => field ??= new(cluster, _receipts, nextNumber);

    /// <summary>The steady load. It skips a node at which it waits already, so that it goes on through the others during a fault.</summary>
    public async Task WriteAtFreeNodeAsync()
    {
        ServiceNode node = cluster.AnyNode();
        if (_busy.Add(node))
        {
            try
            {
                await WriteAsync(node);
            }
            finally
            {
                _busy.Remove(node);
            }
        }
    }

    /// <summary>One write of any kind, and at once a read, usually through another node.</summary>
    public async Task WriteAsync(ServiceNode node)
    {
        Call clerk = new Clerks(cluster, _receipts, nextNumber).Any();
        Isolation isolation = new(cluster, calm, node, nextNumber);
        Call isolated = isolation.Any();
        Call rush = new Rush(cluster, _receipts, isolation, node, nextNumber).Any();
        Call cutShort = Interruptions.Through(node);
        Call twin = new PlainTwin(cluster, nextNumber).CompareAsync;
        await CallAsync(
            node,
            cluster.OneOf(SaveAsync, SaveAsync, TransactAsync, TransactAsync, NotifyAsync, clerk, clerk, isolated, rush, cutShort, twin));
        await await Task.WhenAny(CallAsync(cluster.AnyNode(), CountAsync), EventLoop.DelayAsync(0.5));
    }

    public Task ReadAsync() => CallAsync(cluster.AnyNode(), AuditAsync);

    /// <summary>All nodes have the migrations of their builds, and run a transaction at once. One may hang, or meet an operator.</summary>
    public async Task CheckAsync()
    {
        await Task.WhenAll(cluster.Nodes.ToArray().Select(node => Cluster.RetryAsync("the database takes no write", async () =>
        {
            await CallAsync(node, async (bank, _, token) => ThrowUnless(
                !(await bank.Database.GetPendingMigrationsAsync(token)).Any(), "a migration is lost", node.ToString));

            // An update that is tried meanwhile has to wait for the lock, and then finds other data.
            await Task.WhenAll(CallAsync(node, TransactAsync), CallAsync(node, NotifyAsync));
        })));
        if (!calm.HasFault && cluster.Random.Next(16) is < 6 and var drawn)
        {
            ServiceNode node = cluster.AnyNode();
            Isolation isolation = new(cluster, calm, node, nextNumber);
            await Cluster.TryAsync(() => CallAsync(node, drawn < 2 ? isolation.HangAsync : isolation.MeetOperatorAsync));
        }

        await Cluster.RetryAsync("the database answers no query", ReadAsync);
    }

    private static async Task CountAsync(Bank bank, StreamModel model, CancellationToken token)
    {
        int least = model.MinCount;
        model.Read(await bank.Transfers.CountAsync(token), least);
    }

    /// <summary>It replaces the row, which its postings lack meanwhile, and leaves its temporary table.</summary>
    private static Task<int> SetBalanceByScriptAsync(Bank bank, int id, long balance, CancellationToken token) =>
        bank.Database.ExecuteSqlAsync(
            $"""
            PRAGMA defer_foreign_keys = ON;
            CREATE TEMP TABLE IF NOT EXISTS changed (Id, Balance, Notice);
            INSERT INTO changed SELECT Id, {balance}, Notice FROM Accounts WHERE Id = {id};
            DELETE FROM Accounts WHERE Id IN (SELECT Id FROM changed);
            INSERT INTO Accounts SELECT * FROM changed
            """,
            token);

    /// <summary>One save of five rows, which only the concurrency tokens protect. Half of these block their thread.</summary>
    private async Task SaveAsync(Bank bank, StreamModel model, CancellationToken token)
    {
        Bank.Transfer transfer = await DraftAsync(bank, token);
        transfer.Postings.ForEach(posting => posting.Account.Balance += posting.Amount);
        try
        {
            await Receipts.SendAsync(
                model, transfer.Number, () => cluster.Random.Next(2) == 0 ? bank.SaveChangesAsync(token) : Task.Run(bank.SaveChanges));
            _receipts.Acknowledge(model, transfer);
        }
        catch (DbUpdateConcurrencyException)
        {
            cluster.Trace.Note($"    transfer {transfer.Number} has a conflict");
        }
    }

    /// <summary>Only the transaction protects these balances. One in six is rolled back, and a few outlast the limit for silence.</summary>
    private async Task TransactAsync(Bank bank, StreamModel model, CancellationToken token)
    {
        // It reads the state at its beginning. Others may write meanwhile if it has no lock, as on full disks, but then it cannot commit.
        int least = model.MinCount;
        await using IDbContextTransaction transaction = await bank.Database.BeginTransactionAsync(token);
        int count = await bank.Transfers.CountAsync(token);
        model.Read(count, least);
        Bank.Transfer transfer = await DraftAsync(bank, token);
        await bank.SaveChangesAsync(token);
        await Task.Delay(TimeSpan.FromSeconds(cluster.Random.Next(40) == 0 ? 4 : cluster.UpTo(0.8)), token);
        await transaction.CreateSavepointAsync(Decoy, token);
        bank.Add(new Bank.Transfer { Number = nextNumber() });
        await bank.SaveChangesAsync(token);
        await transaction.RollbackToSavepointAsync(Decoy, token);
        foreach (Bank.Posting posting in transfer.Postings)
        {
            (int id, long balance) = (posting.Account.Id, posting.Before + posting.Amount);
            await (transfer.Amount % 4 == 0
                ? SetBalanceByScriptAsync(bank, id, balance, token)
                : bank.Accounts.Where(a => a.Id == id).ExecuteUpdateAsync(set => set.SetProperty(a => a.Balance, balance), token));
        }

        // The model does not know the numbers that are rolled back, and so permits them nowhere.
        if (cluster.Random.Next(6) == 0)
        {
            await transaction.RollbackAsync(token);
            return;
        }

        await Receipts.SendAsync(model, transfer.Number, () => transaction.CommitAsync(token));
        ThrowUnless(transfer.Id == count + 1, "stale read", () => $"transfer {transfer.Id} has counted {count} before it");
        _receipts.Acknowledge(model, transfer);
    }

    /// <summary>One update outside of a transaction: by key, with a trial, or with so many steps that members apply its rows.</summary>
    private async Task NotifyAsync(Bank bank, StreamModel model, CancellationToken token)
    {
        long number = nextNumber();
        IQueryable<Bank.Account> first = cluster.OneOf(
            bank.Accounts.Where(account => account.Id == 1),
            bank.Accounts.Where(account => account.Id < 2),
            bank.Accounts.FromSql($"SELECT * FROM Accounts WHERE Id < 2 AND length(randomblob(3000000)) > 0"));
        await Receipts.SendAsync(model, number, () => first.ExecuteUpdateAsync(set => set.SetProperty(a => a.Notice, number), token));
        Bank.Transfer? notice = await bank.Transfers.FirstOrDefaultAsync(transfer => transfer.Number == number, token);
        _receipts.Acknowledge(model, notice ?? throw new ViolationException("lost write", $"notice {number}"));
    }

    /// <summary>The balances are as if the transfers had run whole, and one after the other.</summary>
    private async Task AuditAsync(Bank bank, StreamModel model, CancellationToken token)
    {
        int least = model.MinCount;
        List<Bank.Transfer> transfers =
            await bank.Transfers.Include(t => t.Postings).ThenInclude(p => p.Account).OrderBy(t => t.Id).ToListAsync(token);
        model.VerifyPrefix([.. transfers.Select(transfer => transfer.Number)], least);
        long[] balances = new long[Bank.AccountCount + 1];
        foreach (Bank.Transfer transfer in transfers)
        {
            ThrowUnless(transfer.Postings.Count == (transfer.Amount == 0 ? 0 : 2), "applied in part", () => $"transfer {transfer.Number}");
            _receipts.Verify(transfer);
            foreach (Bank.Posting posting in transfer.Postings)
            {
                ThrowUnless(posting.Before == balances[posting.Account.Id], "lost update", () => $"before transfer {transfer.Number}");
                balances[posting.Account.Id] += posting.Amount;
            }
        }

        bool areRight = bank.Accounts.Local.All(account => account.Balance == balances[account.Id]);
        ThrowUnless(areRight, "wrong balance", () => $"the transfers lead to {string.Join(", ", balances[1..])}");
    }

    /// <summary>Reads two accounts, and adds an unsaved transfer between them. It changes no balance.</summary>
    private async Task<Bank.Transfer> DraftAsync(Bank bank, CancellationToken token)
    {
        Bank.Account[] accounts = await bank.Accounts.OrderBy(account => account.Id).ToArrayAsync(token);
        ThrowUnless(accounts.Sum(a => a.Balance) == 0, "wrong balance", () => string.Join(", ", accounts.Select(a => a.Balance)));
        cluster.Random.Shuffle(accounts);
        Bank.Transfer transfer = new() { Number = nextNumber(), Amount = cluster.Random.Next(1, 1000) };
        transfer.Postings.Add(new() { Account = accounts[0], Amount = -transfer.Amount, Before = accounts[0].Balance });
        transfer.Postings.Add(new() { Account = accounts[1], Amount = transfer.Amount, Before = accounts[1].Balance });
        return bank.Add(transfer).Entity;
    }

    /// <summary>During faults, callers also have short timeouts, or give up. Without one, they must not fail.</summary>
    private async Task CallAsync(ServiceNode node, Call call)
    {
        Task migrated = node.Get<BankStart>().Migrated;
        await (migrated.IsCompleted ? migrated : throw new RaftActorsException($"{node} is migrating."));
        (bool hadFault, bool isImpatient) = (calm.HasFault, cluster.Turmoil is { IsCompleted: false } && cluster.Random.Next(2) == 0);
        await node.CallAsync(async _ =>
        {
            using CancellationTokenSource limit = isImpatient ? new(TimeSpan.FromSeconds(cluster.UpTo(20))) : new();
            await using Bank bank = node.Get<IDbContextFactory<Bank>>().CreateDbContext();
            bank.Database.SetCommandTimeout(isImpatient ? cluster.OneOf(1, 4) : null);
            try
            {
                await call(bank, cluster.Model.ListOf(Bank.Name), limit.Token);
                return node;
            }
            catch (Exception e) when (BankStart.IsTransient(e))
            {
                string what = $"{call.Method.Name} through {node}: {e.Message}";
                ThrowUnless(hadFault || calm.HasFault || !cluster.Nodes.Contains(node), CallerModel.InnocentFails, () => what);
                throw new RaftActorsException(what);
            }
        });
    }
}
