using System.Diagnostics;
using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Sqlite.Clients;

namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>One writer's part of a <see cref="NodeTurn"/>. Disposing it admits the node's next writer.</summary>
/// <param name="turn">The turn.</param>
/// <param name="pass">Its place among the writers of this node, or among those of a migration.</param>
/// <param name="owner">The name of the context, for health and the log.</param>
/// <param name="kind">What it is for.</param>
internal sealed class LockHold(NodeTurn turn, FifoGate.Pass pass, string owner, HoldKind kind) : IDisposable
{
    private long _usedAt = Stopwatch.GetTimestamp();
    private int _hasEnded;

    // The turn's draft has this transaction's writes, and the log may not.
    private bool _awaitsAcknowledgement;

    public NodeTurn Turn => turn;

    public string Owner => owner;

    public HoldKind Kind => kind;

    /// <summary>Only for a transaction: the view whose draft it runs on, until <see cref="EndTransaction"/>.</summary>
    public ClientView View { get; private set; } = null!;

    /// <summary>Only for a transaction, until <see cref="EndTransaction"/>.</summary>
    public Draft Draft { get; private set; } = null!;

    /// <summary>Only for a migration: its transactions take turns here, as they would on one file.</summary>
    public FifoGate? Inner { get; } = kind == HoldKind.Migration ? new() : null;

    /// <summary>
    /// Only for the start-up lock, whose holder decides by itself when it hangs. It is asked while others wait, with the time that they
    /// have waited. Any answer but null ends the hold.
    /// </summary>
    public Func<TimeSpan, string?>? WhyHung { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    public bool HasEnded => Volatile.Read(ref _hasEnded) != 0;

    /// <summary>Other writers of this node wait for it.</summary>
    public bool HasFollowers => pass.HasFollowers;

    /// <summary>The time since the last <see cref="NoteUse"/>.</summary>
    public TimeSpan IdleTime => Stopwatch.GetElapsedTime(Volatile.Read(ref _usedAt));

    private bool TurnContinues => kind == HoldKind.Transaction && turn.MayContinue(HasFollowers);

    /// <summary>Takes the turn's draft. False if the turn or the draft has ended meanwhile.</summary>
    /// <inheritdoc cref="NodeTurn.PrepareDraftAsync"/>
    public async ValueTask<bool> TryBeginTransactionAsync(string signature, long arrival, Call call)
    {
        await turn.PrepareDraftAsync(signature, arrival, call).ConfigureAwait(false);
        NoteUse();
        if (turn.TryAdmitWithDraft(this) is not { } lent)
        {
            return false;
        }

        View = lent.View;
        Draft = lent.Draft;
        return true;
    }

    /// <summary>Restarts the <see cref="IdleTime"/>.</summary>
    /// <param name="expected">How long its next statement is known to need. The idle time begins after that.</param>
    public void NoteUse(TimeSpan expected = default) =>
        Volatile.Write(ref _usedAt, Stopwatch.GetTimestamp() + (long)(expected.TotalSeconds * Stopwatch.Frequency));

    /// <summary>Gives the draft back. After a commit, the turn goes on only if that is acknowledged.</summary>
    public void EndTransaction(DraftEnd end)
    {
        _awaitsAcknowledgement = end != DraftEnd.RollBack;
        turn.Draft.TakeBack(View, end);

        // A migration may do anything for any time before its next transaction, and an open draft keeps the WAL from restarting.
        if (kind == HoldKind.WithinMigration)
        {
            turn.Draft.Drop();
        }
    }

    /// <exception cref="Microsoft.Data.Sqlite.SqliteException">The lock is lost, and nothing was written.</exception>
    public async ValueTask<Outcome> WriteAsync(WriteRequest write, Call call)
    {
        bool keepsLock = kind != HoldKind.Transaction || TurnContinues;
        Outcome outcome = await turn.WriteAsync(write with { KeepsLock = keepsLock }, () => NoteUse(), call).ConfigureAwait(false);
        _awaitsAcknowledgement &= outcome.Verdict != Verdict.Done;
        return outcome;
    }

    /// <summary>Admits the node's next writer, although this one may still run. Its turn has ended, so it can do no harm.</summary>
    public void OnTurnEnded() => pass.Dispose();

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _hasEnded, 1) != 0)
        {
            return;
        }

        if (kind != HoldKind.WithinMigration)
        {
            turn.Release(continues: !_awaitsAcknowledgement && TurnContinues);
        }

        pass.Dispose();
    }
}
