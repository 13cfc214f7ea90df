using System.Diagnostics;
using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Sqlite.Clients;

namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>
/// One writer's hold on the write lock, within its node's <see cref="NodeTurn"/> (the period in which that node has the lock). The writer
/// is a transaction, a migration or the start-up lock. Disposing the hold admits the node's next writer.
/// </summary>
/// <param name="turn">The turn in which the writer has the lock.</param>
/// <param name="pass">The writer's place among the writers of this node, or among those of a migration.</param>
/// <param name="owner">The name of the context, for health and the log.</param>
/// <param name="kind">What kind of writer has the hold.</param>
internal sealed class LockHold(NodeTurn turn, FifoGate.Pass pass, string owner, HoldKind kind) : IDisposable
{
    /// <summary>
    /// The <see cref="Stopwatch"/> timestamp from which <see cref="IdleTime"/> is measured. It is in the future while a statement runs that
    /// is known to take long. A writer that is idle for too long while others wait loses the lock.
    /// </summary>
    private long _lastActiveAt = Stopwatch.GetTimestamp();

    /// <summary>1 once the hold is disposed, and 0 before. It is exchanged atomically, so that only one thread releases the lock.</summary>
    private int _hasEnded;

    /// <summary>
    /// True from the moment the transaction commits on its private copy of the database until the log has acknowledged that commit. If it
    /// is still true when the hold is disposed, that copy may differ from the replicated state, so the node has to give up the write lock
    /// instead of passing both to its next transaction.
    /// </summary>
    private bool _awaitsAcknowledgement;

    /// <summary>The turn in which this writer has the write lock: the period for which its node holds that lock for its writers.</summary>
    public NodeTurn Turn => turn;

    /// <summary>The name of the writer's DbContext or other origin, for health warnings and log lines.</summary>
    public string Owner => owner;

    public HoldKind Kind => kind;

    /// <summary>
    /// The pooled read connection that owns the transaction's <see cref="Draft"/>, its private copy of the database. It is set when a
    /// transaction begins, and may be used until <see cref="EndTransaction"/>. Other kinds of hold have none.
    /// </summary>
    public ClientView View { get; private set; } = null!;

    /// <summary>
    /// The private copy of the database that the transaction runs on, which the node's transactions borrow one after another. It is set
    /// when a transaction begins, and may be used until <see cref="EndTransaction"/>. Other kinds of hold have none.
    /// </summary>
    public Draft Draft { get; private set; } = null!;

    /// <summary>
    /// For a migration: the mutex that admits its own transactions one at a time, as one SQLite file would. Null for other kinds of hold.
    /// </summary>
    public FifoGate? Inner { get; } = kind == HoldKind.Migration ? new() : null;

    /// <summary>
    /// A callback that decides whether the holder hangs. Only the start-up lock sets one. <see cref="TurnKeeper"/> calls it while other
    /// writers wait, with the time that they have waited. It returns null to keep the lock, or the reason to end the hold.
    /// </summary>
    public Func<TimeSpan, string?>? WhyHung { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>True once the hold is disposed. The lock may have been lost before that: see <see cref="NodeTurn.IsHeld"/>.</summary>
    public bool HasEnded => Volatile.Read(ref _hasEnded) != 0;

    /// <summary>True if other writers of this node have queued behind this one.</summary>
    public bool HasLocalWaiters => pass.HasWaiters;

    /// <summary>
    /// The time since the last <see cref="MarkActive"/>. A transaction that is idle for too long while others wait loses the lock.
    /// </summary>
    public TimeSpan IdleTime => Stopwatch.GetElapsedTime(Volatile.Read(ref _lastActiveAt));

    /// <summary>
    /// True if the node should keep the lock after this hold, for its next transaction. That saves asking the cluster for it again. Only an
    /// ordinary transaction passes the lock on, and no migration.
    /// </summary>
    private bool TurnContinues => kind == HoldKind.Transaction && turn.MayContinue(HasLocalWaiters);

    /// <summary>
    /// Brings the node's draft (its private copy of the database) up to date, and borrows it for this hold's transaction. Returns false if
    /// the node has lost the write lock, or the draft was closed meanwhile; the caller may then try again.
    /// </summary>
    /// <inheritdoc cref="NodeTurn.PrepareDraftAsync"/>
    public async ValueTask<bool> TryBeginTransactionAsync(string signature, long arrival, CallContext call)
    {
        await turn.PrepareDraftAsync(signature, arrival, call).ConfigureAwait(false);
        MarkActive();
        if (turn.TryAdmitWithDraft(this) is not { } lent)
        {
            return false;
        }

        View = lent.View;
        Draft = lent.Draft;
        return true;
    }

    /// <summary>
    /// Records that the holder is working, which restarts its <see cref="IdleTime"/>. A holder that is idle for too long while others wait
    /// loses the write lock.
    /// </summary>
    /// <param name="expected">How long the holder's next statement is known to need. The idle time begins after that.</param>
    public void MarkActive(TimeSpan expected = default) =>
        Volatile.Write(ref _lastActiveAt, Stopwatch.GetTimestamp() + (long)(expected.TotalSeconds * Stopwatch.Frequency));

    /// <summary>
    /// Gives the borrowed draft (the private copy of the database) back when the transaction ends. After a commit, the node keeps the write
    /// lock for its next transaction only if <see cref="WriteAsync"/> gets that commit acknowledged. Within a migration, the draft is
    /// dropped.
    /// </summary>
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

    /// <summary>
    /// Proposes a write under this hold's lock, and waits for its outcome. If the node is not to keep the lock for a next transaction, the
    /// same log entry also releases the lock.
    /// </summary>
    /// <exception cref="Microsoft.Data.Sqlite.SqliteException">The lock is lost, and nothing was written.</exception>
    public async ValueTask<Outcome> WriteAsync(WriteRequest write, CallContext call)
    {
        bool keepsLock = kind != HoldKind.Transaction || TurnContinues;
        Outcome outcome = await turn.WriteAsync(write with { KeepsLock = keepsLock }, () => MarkActive(), call).ConfigureAwait(false);
        _awaitsAcknowledgement &= outcome.Verdict != Verdict.Done;
        return outcome;
    }

    /// <summary>
    /// Called when the node loses or gives up the write lock while this writer holds it. It admits the node's next writer, although this
    /// one may still run: members refuse its writes once its node has left the lock's queue.
    /// </summary>
    public void OnTurnEnded() => pass.Dispose();

    /// <summary>
    /// Releases the hold, and admits the node's next writer. The node keeps the write lock for that writer only if it may continue and the
    /// last commit was acknowledged. A transaction within a migration leaves the lock to the migration. Further calls do nothing.
    /// </summary>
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
