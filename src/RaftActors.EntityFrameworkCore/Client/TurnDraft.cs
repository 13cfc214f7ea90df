using System.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Sqlite.Clients;

namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>
/// The draft that the transactions of one <see cref="NodeTurn"/> borrow, one after another. It is dropped whenever it cannot serve the
/// next, which then opens another. Any thread may close it, at any time.
/// </summary>
internal sealed class TurnDraft(DatabaseClient client)
{
    // A draft keeps SQLite's WAL from being checkpointed, so a turn that nobody else waits for still moves on to a newer state.
    private static readonly TimeSpan MaxAge = TimeSpan.FromMilliseconds(100);

    private readonly Lock _gate = new();
    private volatile OpenDraft? _open;

    // The name of the context whose transaction has the draft; null between transactions.
    private string? _borrower;
    private bool _isClosed;

    /// <param name="signature">The <see cref="OwnFunctions.Signature"/> of a transaction's connection.</param>
    public bool Serves(string signature) => _open is { IsYoung: true, View.IsUsable: true } open && open.View.Signature == signature;

    /// <summary>Passes a read barrier, and replaces the draft with one of the state after that.</summary>
    /// <param name="signature">The <see cref="OwnFunctions.Signature"/> of the transaction's connection.</param>
    /// <param name="isUnderLock">See <see cref="ClientView.IsUnderLock"/>.</param>
    /// <param name="call">The call that waits.</param>
    public async ValueTask ReplaceAsync(string signature, bool isUnderLock, Call call)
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

    /// <summary>Gives a transaction the draft, until <see cref="TakeBack"/>. Null if there is none, or its member has closed it.</summary>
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

    /// <summary>Ends the transaction on the view that it has borrowed, and keeps that for the next if it can.</summary>
    public void TakeBack(ClientView view, DraftEnd end)
    {
        bool isReusable = view.TryEndTransaction(keepChanges: end == DraftEnd.Commit) && end != DraftEnd.CommitOfTrial;
        lock (_gate)
        {
            _borrower = null;
        }

        // An old draft may precede a large commit, during which it is to hold neither memory nor the WAL.
        if (!isReusable || _open is { IsYoung: false })
        {
            Drop();
        }
    }

    /// <summary>Returns its view to the pool. Only while it is not lent.</summary>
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

    /// <summary>Drops it for good. If a transaction has it, that is interrupted.</summary>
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

    private bool TryKeep(OpenDraft opened)
    {
        lock (_gate)
        {
            _open = _isClosed ? null : opened;
            return !_isClosed;
        }
    }

    /// <summary>A draft, and the view that it belongs to.</summary>
    public sealed record OpenDraft(ClientView View, Draft Draft)
    {
        private readonly long _openedAt = Stopwatch.GetTimestamp();

        public bool IsYoung => Stopwatch.GetElapsedTime(_openedAt) < MaxAge;
    }
}
