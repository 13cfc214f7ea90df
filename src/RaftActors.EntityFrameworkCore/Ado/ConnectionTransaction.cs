using System.Data;
using System.Data.Common;
using RaftActors.EntityFrameworkCore.Client;

namespace RaftActors.EntityFrameworkCore.Ado;

/// <summary>What <c>BeginTransaction</c> returns. It acts on its connection's transaction, even if SQL has begun that anew.</summary>
internal sealed class ConnectionTransaction(ReplicatedConnection connection) : DbTransaction
{
    private bool _isCommitted;

    public override IsolationLevel IsolationLevel => IsolationLevel.Serializable;

    public override bool SupportsSavepoints => true;

    protected override DbConnection? DbConnection => IsOpen ? connection : null;

    private bool IsOpen => connection.Transactions.Handle == this;

    private TransactionControl Control
    {
        get
        {
            connection.Transactions.CheckNotRolledBack();
            return IsOpen ? connection.Transactions : throw Ended();
        }
    }

    public override void Save(string savepointName)
    {
        ArgumentNullException.ThrowIfNull(savepointName);
        (Control.Current ?? throw Ended()).Save(savepointName);
    }

    public override void Release(string savepointName)
    {
        ArgumentNullException.ThrowIfNull(savepointName);
        Control.With(savepointName).Release(savepointName);
    }

    public override void Rollback(string savepointName)
    {
        ArgumentNullException.ThrowIfNull(savepointName);
        Control.With(savepointName).RollBackTo(savepointName);
    }

    public override void Commit() => Call.ResultOf(CommitAsync(connection.BeginCall(isAsync: false, CancellationToken.None)));

    public override Task CommitAsync(CancellationToken cancellationToken = default) =>
        CommitAsync(connection.BeginCall(isAsync: true, cancellationToken)).AsTask();

    // After a commit that has failed there is nothing to roll back. But applications try it in the handler of that failure.
    public override void Rollback()
    {
        if (_isCommitted)
        {
            throw new InvalidOperationException("The transaction is committed, and cannot be rolled back.");
        }

        RollBackIfOpen();
    }

    protected override void Dispose(bool disposing)
    {
        RollBackIfOpen();
        base.Dispose(disposing);
    }

    private static InvalidOperationException Ended() => new("The transaction has ended.");

    private async ValueTask<bool> CommitAsync(Call call)
    {
        await Control.CommitAsync(call).ConfigureAwait(false);
        connection.Transactions.Handle = null;
        return _isCommitted = true;
    }

    private void RollBackIfOpen()
    {
        if (IsOpen)
        {
            connection.Transactions.Rollback();
        }
    }
}
