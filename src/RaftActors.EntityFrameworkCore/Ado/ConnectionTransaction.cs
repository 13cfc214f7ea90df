using System.Data;
using System.Data.Common;
using RaftActors.EntityFrameworkCore.Client;

namespace RaftActors.EntityFrameworkCore.Ado;

/// <summary>
/// The ADO.NET transaction that <c>BeginTransaction</c> returns. It is only a handle for its connection's current
/// <see cref="ReplicatedTransaction"/>, even if SQL has committed that and begun another.
/// </summary>
internal sealed class ConnectionTransaction(ReplicatedConnection connection) : DbTransaction
{
    /// <summary>True once a commit through this object has succeeded. A rollback then throws.</summary>
    private bool _isCommitted;

    /// <summary>Always serializable, because a transaction holds the database's write lock from its beginning.</summary>
    public override IsolationLevel IsolationLevel => IsolationLevel.Serializable;

    public override bool SupportsSavepoints => true;

    /// <summary>The transaction's connection; null once the transaction has ended, as ADO.NET specifies.</summary>
    protected override DbConnection? DbConnection => IsOpen ? connection : null;

    /// <summary>True while this is its connection's current handle, that is until it is committed or rolled back.</summary>
    private bool IsOpen => connection.Transactions.Handle == this;

    /// <summary>
    /// The connection's transaction control, for an operation on this transaction. It throws if this transaction has ended, or a constraint
    /// with <c>ON CONFLICT ROLLBACK</c> has rolled it back.
    /// </summary>
    private TransactionControl Control
    {
        get
        {
            connection.Transactions.CheckNotRolledBack();
            return IsOpen ? connection.Transactions : throw Ended();
        }
    }

    /// <summary>Creates a savepoint in the transaction's private copy of the database. Nothing is sent to other nodes.</summary>
    public override void Save(string savepointName)
    {
        ArgumentNullException.ThrowIfNull(savepointName);
        (Control.Current ?? throw Ended()).Save(savepointName);
    }

    /// <summary>Releases a savepoint, and keeps the changes made since. It throws if the transaction has no such savepoint.</summary>
    public override void Release(string savepointName)
    {
        ArgumentNullException.ThrowIfNull(savepointName);
        Control.TransactionWith(savepointName).Release(savepointName);
    }

    /// <summary>
    /// Undoes the changes since a savepoint, and keeps the transaction open. It throws if the transaction has no such savepoint.
    /// </summary>
    public override void Rollback(string savepointName)
    {
        ArgumentNullException.ThrowIfNull(savepointName);
        Control.TransactionWith(savepointName).RollBackTo(savepointName);
    }

    /// <summary>Commits the transaction, and blocks until the cluster has acknowledged its writes.</summary>
    public override void Commit() => CallContext.ResultOf(CommitAsync(connection.BeginCall(isAsync: false, CancellationToken.None)));

    /// <summary>Commits the transaction. The task completes when the cluster has acknowledged its writes.</summary>
    public override Task CommitAsync(CancellationToken cancellationToken = default) =>
        CommitAsync(connection.BeginCall(isAsync: true, cancellationToken)).AsTask();

    /// <summary>
    /// Rolls the transaction back. After a failed commit there is nothing to roll back, but applications try it in the handler of that
    /// failure, so it does nothing then. It throws only after a successful commit.
    /// </summary>
    public override void Rollback()
    {
        if (_isCommitted)
        {
            throw new InvalidOperationException("The transaction is committed, and cannot be rolled back.");
        }

        RollBackIfOpen();
    }

    /// <summary>Rolls the transaction back if it is still open, which releases the write lock.</summary>
    protected override void Dispose(bool disposing)
    {
        RollBackIfOpen();
        base.Dispose(disposing);
    }

    private static InvalidOperationException Ended() => new("The transaction has ended.");

    /// <summary>
    /// Commits for the blocking and the asynchronous method, and closes this handle. The result is always true; it exists only because
    /// <see cref="CallContext.ResultOf"/> needs one.
    /// </summary>
    private async ValueTask<bool> CommitAsync(CallContext call)
    {
        await Control.CommitAsync(call).ConfigureAwait(false);
        connection.Transactions.Handle = null;
        _isCommitted = true;
        return true;
    }

    /// <summary>
    /// Rolls back the connection's transaction, unless this handle has ended: the connection may be in a later transaction by then.
    /// </summary>
    private void RollBackIfOpen()
    {
        if (IsOpen)
        {
            connection.Transactions.Rollback();
        }
    }
}
