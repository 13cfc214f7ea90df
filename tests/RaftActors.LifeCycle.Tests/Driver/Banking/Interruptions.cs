using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;
using RaftActors.EntityFrameworkCore;
using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;

namespace RaftActors.LifeCycle.Tests.Driver.Banking;

/// <summary>Writes that are disturbed just when they have been sent. None that is applied may look unsaved.</summary>
internal sealed class Interruptions(Cluster cluster, Receipts receipts, Func<long> nextNumber)
{
    // A member waits for an answer somewhat longer than its caller's timeout.
    private const double CutSeconds = 4;

    private int _cutsLeft = 3;

    /// <summary>Links are cut only during the faults of a life that has such faults anyway.</summary>
    private bool MayCut => _cutsLeft > 0 && cluster is { Turmoil.IsCompleted: false, AtStart: null }
        && cluster.Plan.Has(Disturbance.Cut | Disturbance.Partition);

    public Tellers.Call Through(ServiceNode node) =>
        MayCut ? (bank, model, token) => LoseAnswerAsync(node, bank, model, token) : CancelAsync;

    /// <summary>A save or a commit is cancelled within milliseconds.</summary>
    private async Task CancelAsync(Bank bank, StreamModel model, CancellationToken token)
    {
        await using IDbContextTransaction? transaction =
            cluster.Random.Next(3) > 0 ? null : await bank.Database.BeginTransactionAsync(token);
        Bank.Transfer transfer = bank.Add(new Bank.Transfer { Number = nextNumber() }).Entity;
        await (transaction is null ? Task.CompletedTask : bank.SaveChangesAsync(token));
        using CancellationTokenSource limit = new(TimeSpan.FromMilliseconds(cluster.Random.Next(4)));
        await Receipts.SendAsync(model, transfer.Number, () => transaction?.CommitAsync(limit.Token) ?? bank.SaveChangesAsync(limit.Token));
        receipts.Acknowledge(model, transfer);
    }

    /// <summary>The node hears nothing for longer than its timeout. After an unknown outcome, the context refuses to save again.</summary>
    private async Task LoseAnswerAsync(ServiceNode node, Bank bank, StreamModel model, CancellationToken token)
    {
        Bank.Transfer transfer = bank.Add(new Bank.Transfer { Number = nextNumber() }).Entity;

        // Also before a save, because it waits for a leader, and for the transactions that would block the save.
        await using IDbContextTransaction transaction = await bank.Database.BeginTransactionAsync(token);
        bool isCommit = cluster.Random.Next(2) == 0;
        await (isCommit ? bank.SaveChangesAsync(token) : transaction.DisposeAsync().AsTask());
        if (!MayCut)
        {
            return;
        }

        _cutsLeft--;
        bank.Database.SetCommandTimeout(1);
        Task cut = Task.WhenAll(cluster.Running.Where(other => other != node).Select(other => other.CutOffFromAsync(node, CutSeconds)));
        try
        {
            await Receipts.SendAsync(
                model, transfer.Number, () => isCommit ? transaction.CommitAsync(token) : bank.SaveChangesAsync(token));
            receipts.Acknowledge(model, transfer);
        }
        catch (DbOutcomeUnknownException) when (!isCommit)
        {
            bool isRefused = bank.SaveChangesAsync(CancellationToken.None).Exception?.InnerException is DbOutcomeUnknownException;
            ViolationException.ThrowUnless(isRefused, "an unknown save is repeated", () => $"transfer {transfer.Number}");
        }
        finally
        {
            await cut;
        }
    }
}
