using System.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Sqlite.Clients;

namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>
/// Owns the <see cref="Draft"/> (a private, writable copy of the database) that the transactions of one <see cref="NodeTurn"/> borrow, one
/// after another. The draft is dropped whenever it cannot serve the next transaction, which then opens another. Any thread may close this,
/// at any time.
/// </summary>
internal sealed class TurnDraft(DatabaseClient client)
{
    /// <summary>
    /// How long one draft (a private copy of the database) serves transactions before it is replaced with one of a newer state. An open
    /// draft keeps SQLite's WAL from being checkpointed, so even a node that keeps the write lock must replace it.
    /// </summary>
    private static readonly TimeSpan MaxAge = TimeSpan.FromMilliseconds(100);

    /// <summary>Guards changes of <see cref="_open"/>, <see cref="_borrower"/> and <see cref="_isClosed"/>.</summary>
    private readonly Lock _gate = new();

    /// <summary>
    /// The current draft (the private copy of the database) and the read connection that owns it, also while a transaction has borrowed it;
    /// null before the first, and after it was dropped or closed.
    /// </summary>
    private volatile OpenDraft? _open;

    /// <summary>
    /// The name of the DbContext whose transaction has borrowed the private copy of the database; null between transactions. If it is set
    /// when the node loses the write lock, that transaction is interrupted, and the log names it.
    /// </summary>
    private string? _borrower;

    /// <summary>
    /// True once the node has given up or lost the write lock. A copy of the database that was being opened at that moment is then not
    /// kept.
    /// </summary>
    private bool _isClosed;

    /// <summary>
    /// True if the current draft (the private copy of the database) can serve another transaction: it is usable, is younger than
    /// <see cref="MaxAge"/>, and was opened for the same user-defined functions.
    /// </summary>
    /// <param name="signature">The <see cref="OwnFunctions.Signature"/> of a transaction's connection.</param>
    public bool Serves(string signature) => _open is { IsFresh: true, View.IsUsable: true } open && open.View.Signature == signature;

    /// <summary>
    /// Drops the current draft (the private copy of the database), passes a read barrier, and opens a draft of the state after that
    /// barrier. If the turn or the view is closed meanwhile, there is no draft afterwards.
    /// </summary>
    /// <param name="signature">The <see cref="OwnFunctions.Signature"/> of the transaction's connection.</param>
    /// <param name="isUnderLock">
    /// True if the node has the write lock, so that the view is not closed for its age; see <see cref="ClientView.IsUnderLock"/>.
    /// </param>
    /// <param name="call">The call that waits.</param>
    public async ValueTask ReplaceAsync(string signature, bool isUnderLock, CallContext call)
    {
        Drop();
        ClientView view = await client.OpenViewAsync(call, signature, isForDraft: true).ConfigureAwait(false);
        bool isKept = false;
        try
        {
            view.IsUnderLock = isUnderLock;
            isKept = view.TryBeginDraft() is { } draft && TryKeep(new(view, draft));
        }
        finally
        {
            if (!isKept)
            {
                view.Return();
            }
        }
    }

    /// <summary>
    /// Lends the draft (the private copy of the database) to a transaction of the named context, until <see cref="TakeBack"/>. Returns null
    /// if there is no draft, or if it is no longer usable, as after its member has stopped.
    /// </summary>
    public OpenDraft? TryLend(string owner)
    {
        lock (_gate)
        {
            if (_open is not { View.IsUsable: true })
            {
                return null;
            }

            _borrower = owner;
            return _open;
        }
    }

    /// <summary>
    /// Takes the draft (the private copy of the database) back from a transaction that ends, and keeps or undoes that transaction's
    /// changes. The draft is dropped if it cannot serve the next transaction, or is too old.
    /// </summary>
    public void TakeBack(ClientView view, DraftEnd end)
    {
        bool isReusable = view.TryEndTransaction(keepChanges: end == DraftEnd.Commit) && end != DraftEnd.CommitOfTrial;
        lock (_gate)
        {
            _borrower = null;
        }

        // An old draft is dropped now, not at the next transaction: a large commit may follow, and must not find memory and WAL held.
        if (!isReusable || _open is { IsFresh: false })
        {
            Drop();
        }
    }

    /// <summary>
    /// Gives up the current draft (the private copy of the database), if there is one, and returns its read connection to the pool. The
    /// next transaction opens a new one. Must not be called while the draft is lent.
    /// </summary>
    public void Drop()
    {
        OpenDraft? dropped;
        lock (_gate)
        {
            dropped = _open;
            _open = null;
        }

        dropped?.View.Return();
    }

    /// <summary>
    /// Gives up the draft (the private copy of the database) for good, because the node no longer has the write lock. If a transaction has
    /// borrowed it, that transaction is interrupted, and the reason is logged.
    /// </summary>
    /// <param name="why">Completes "the transaction was rolled back:".</param>
    public void Close(string why)
    {
        OpenDraft? closed;
        string? borrower;
        lock (_gate)
        {
            _isClosed = true;
            borrower = _borrower;
            closed = _open;
            _open = null;
        }

        if (borrower is null)
        {
            closed?.View.Return();
            return;
        }

        StoreQueryLogLines.TransactionEnded(client.Log, client.Name, borrower, why);
        closed?.View.Close(why);
    }

    /// <summary>
    /// Makes a newly opened draft (a private copy of the database) the one that transactions borrow. Returns false if the node has given up
    /// the write lock meanwhile; the caller then returns its view.
    /// </summary>
    private bool TryKeep(OpenDraft opened)
    {
        lock (_gate)
        {
            _open = _isClosed ? null : opened;
            return !_isClosed;
        }
    }

    /// <summary>A draft (a private, writable copy of the database), and the pooled read connection that it belongs to.</summary>
    public sealed record OpenDraft(ClientView View, Draft Draft)
    {
        /// <summary>
        /// The <see cref="Stopwatch"/> timestamp at which this copy of the database got its state. Its age is limited, because it keeps
        /// SQLite's WAL from being checkpointed.
        /// </summary>
        private readonly long _openedAt = Stopwatch.GetTimestamp();

        /// <summary>
        /// True until this copy of the database has reached <see cref="MaxAge"/>. No further transaction begins on it then, because it
        /// keeps SQLite's WAL from being checkpointed.
        /// </summary>
        public bool IsFresh => Stopwatch.GetElapsedTime(_openedAt) < MaxAge;
    }
}
