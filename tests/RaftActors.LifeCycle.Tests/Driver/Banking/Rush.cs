using Akka.Actor;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;
using RaftActors.EntityFrameworkCore.Ado;
using RaftActors.EntityFrameworkCore.Client;
using RaftActors.Hosting;
using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.LifeCycle.Tests.Driver.Banking;

/// <summary>
/// Several short transactions at once on one node, which share its turn and its draft. Each must see the commits before it, and nothing
/// of those that were rolled back or refused.
/// </summary>
internal sealed class Rush(Cluster cluster, Receipts receipts, Isolation isolation, ServiceNode node, Func<long> nextNumber)
{
    // Too short to count as a fault, and longer than two writes of the other nodes.
    private static readonly TimeSpan Lag = TimeSpan.FromMilliseconds(30);

    private delegate Task Ending(Bank bank, IDbContextTransaction transaction, StreamModel model, CancellationToken token);

    public Tellers.Call Any() => cluster.OneOf<Tellers.Call>(QueueUpAsync, QueueUpAsync, LoseTurnAsync);

    private static Bank BankOn(ServiceNode node) => node.Get<IDbContextFactory<Bank>>().CreateDbContext();

    private static Task OnlyReadAsync(Bank bank, IDbContextTransaction transaction, StreamModel model, CancellationToken token) =>
        transaction.CommitAsync(token);

    private Ending AnyEnding() => cluster.OneOf<Ending>(OnlyReadAsync, CommitAsync, RollBackAsync, LoseCommitAsync, RefuseCommitAsync);

    private async Task QueueUpAsync(Bank bank, StreamModel model, CancellationToken token)
    {
        Task all = Task.WhenAll(Enumerable.Range(0, cluster.Random.Next(3, 7)).Select(_ => cluster.Random.Next(4) == 0
            ? NotifyAsync(model, token)
            : TransactAsync(AnyEnding(), model, token)));
        await Task.WhenAny(all);

        // A call that a fault has ended must not hide what another has seen.
        await (all.Exception?.InnerExceptions.OfType<ViolationException>().FirstOrDefault() is { } seen ? Task.FromException(seen) : all);
    }

    /// <summary>
    /// The node is evicted during a transaction, another node writes, and then a second transaction queues behind the first. It must not
    /// read the turn's draft, even if its node has not heard of all that.
    /// </summary>
    private async Task LoseTurnAsync(Bank bank, StreamModel model, CancellationToken token)
    {
        ReplicatedConnection connection = (ReplicatedConnection)bank.Database.GetDbConnection();
        WriteLock own = (await connection.Source.ClientAsync(connection.BeginCall(isAsync: true, token))).Lock;
        long arrival = own.Arrivals + 1;
        await using IDbContextTransaction first = await bank.Database.BeginTransactionAsync(token);

        // One that has waited for the same barrier counts as open during the eviction, and might rightly fail.
        ServiceNode elsewhere = cluster.AnyNode();
        if (own.Arrivals != arrival || elsewhere == node)
        {
            return;
        }

        Machine machine = node.Machine!;
        machine.LinkDelay = machine.LinkDelay == TimeSpan.Zero ? Lag : machine.LinkDelay;
        try
        {
            await elsewhere.CallAsync(_ => EvictAndSaveAsync(elsewhere, model, token));
        }
        finally
        {
            machine.LinkDelay = machine.LinkDelay == Lag ? TimeSpan.Zero : machine.LinkDelay;
        }

        Task second = TransactAsync(OnlyReadAsync, model, token);
        await first.RollbackAsync(CancellationToken.None);
        await second;
    }

    private async Task<bool> EvictAndSaveAsync(ServiceNode elsewhere, StreamModel model, CancellationToken token)
    {
        if (!await isolation.TryEvictAsync(elsewhere, token))
        {
            return false;
        }

        await using Bank bank = BankOn(elsewhere);
        Bank.Transfer transfer = bank.Add(new Bank.Transfer { Number = nextNumber() }).Entity;
        await Receipts.SendAsync(model, transfer.Number, () => bank.SaveChangesAsync(token));
        receipts.Acknowledge(model, transfer);
        return true;
    }

    private async Task TransactAsync(Ending end, StreamModel model, CancellationToken token)
    {
        int least = model.MinCount;
        await using Bank bank = BankOn(node);
        await using IDbContextTransaction transaction = await bank.Database.BeginTransactionAsync(token);
        List<long> numbers = await bank.Transfers.OrderBy(transfer => transfer.Id).Select(transfer => transfer.Number).ToListAsync(token);
        model.VerifyPrefix([.. numbers], least);
        await end(bank, transaction, model, token);
    }

    private async Task CommitAsync(Bank bank, IDbContextTransaction transaction, StreamModel model, CancellationToken token)
    {
        Bank.Transfer transfer = await AddAsync(bank, token);
        await Receipts.SendAsync(model, transfer.Number, () => transaction.CommitAsync(token));
        receipts.Acknowledge(model, transfer);
    }

    // The model does not know its number, and so permits it nowhere.
    private async Task RollBackAsync(Bank bank, IDbContextTransaction transaction, StreamModel model, CancellationToken token) =>
        await AddAsync(bank, token);

    /// <summary>Those behind it have passed their barrier before the eviction, so only the refusal of its commit can warn them.</summary>
    private async Task LoseCommitAsync(Bank bank, IDbContextTransaction transaction, StreamModel model, CancellationToken token)
    {
        long number = (await AddAsync(bank, token)).Number;
        if (await isolation.TryEvictAsync(node, token))
        {
            await Isolation.ExpectNoCommitAsync(transaction, model, number);
        }
    }

    /// <summary>During a storm, its member is read-only for a moment. So the commit is refused, although the ticket stays.</summary>
    private async Task RefuseCommitAsync(Bank bank, IDbContextTransaction transaction, StreamModel model, CancellationToken token)
    {
        if (cluster.Turmoil is not { IsCompleted: false })
        {
            await CommitAsync(bank, transaction, model, token);
            return;
        }

        RaftStream member = node.Get<ActorSystem>().GetRaftStream(Bank.Name);
        await Cluster.TryAsync(() => member.EnterReadOnlyModeAsync(CancellationToken.None));
        try
        {
            await CommitAsync(bank, transaction, model, token);
        }
        finally
        {
            await Cluster.TryAsync(() => member.LeaveReadOnlyModeAsync(CancellationToken.None));
        }
    }

    /// <summary>An update with a trial, whose commit the turn's draft lacks. A transaction follows it at once.</summary>
    private async Task NotifyAsync(StreamModel model, CancellationToken token)
    {
        long number = nextNumber();
        await using Bank bank = BankOn(node);
        IQueryable<Bank.Account> first = bank.Accounts.Where(account => account.Id < 2);
        await Receipts.SendAsync(model, number, () => first.ExecuteUpdateAsync(set => set.SetProperty(a => a.Notice, number), token));
        await using IDbContextTransaction transaction = await bank.Database.BeginTransactionAsync(token);
        Bank.Transfer? notice = await bank.Transfers.FirstOrDefaultAsync(transfer => transfer.Number == number, token);
        receipts.Acknowledge(model, notice ?? throw new ViolationException("lost write", $"notice {number}"));
    }

    private async Task<Bank.Transfer> AddAsync(Bank bank, CancellationToken token)
    {
        Bank.Transfer transfer = bank.Add(new Bank.Transfer { Number = nextNumber() }).Entity;
        await bank.SaveChangesAsync(token);
        return transfer;
    }
}
