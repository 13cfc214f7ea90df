using System.Diagnostics.CodeAnalysis;
using Microsoft.Data.Sqlite;
using RaftActors.EntityFrameworkCore.Client;
using RaftActors.EntityFrameworkCore.Texts;
using RaftActors.Sqlite.Clients;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;

namespace RaftActors.EntityFrameworkCore.Ado;

/// <summary>Begins and ends a connection's transactions. As on a plain file, SQL and the methods of ADO.NET may be mixed.</summary>
[SuppressMessage("Design", "MA0042", Justification = "It also serves blocking calls; see Call.")]
internal sealed class TransactionControl(ReplicatedConnection connection)
{
    // No SQL can name this savepoint.
    private const string Nested = "\0";

    private Origin _origin;
    private ConnectionTransaction? _rolledBack;
    private bool _ignoredKeysAtBegin;
    private bool _ignoresKeysAfterCommit;

    private enum Origin
    {
        Application,
        Savepoint,

        /// <summary>It only makes one text atomic.</summary>
        Text,
    }

    public ReplicatedTransaction? Current { get; private set; }

    /// <summary>What <c>BeginTransaction</c> has returned, until that is completed.</summary>
    public ConnectionTransaction? Handle { get; set; }

    /// <summary>
    /// The running command of a migration was written to run outside of a transaction. It stays in that of its migration, and a
    /// transaction that it begins becomes a savepoint.
    /// </summary>
    public bool IsSuppressed { get; set; }

    /// <summary>A plain file would be in a transaction now too.</summary>
    public bool IsExplicit => Current is { } open && _origin != Origin.Text && (!IsSuppressed || open.HasSavepoint(Nested));

    private ClientState State => connection.Client;

    public async ValueTask<ConnectionTransaction> BeginAsync(Call call)
    {
        if (Handle is not null)
        {
            throw new InvalidOperationException("The connection is in a transaction already. Use a savepoint.");
        }

        await BeginAsync(Origin.Application, call).ConfigureAwait(false);
        return Handle = new(connection);
    }

    public ValueTask BeginForTextAsync(Call call) => BeginAsync(Origin.Text, call);

    public async ValueTask RunAsync(TransactionStatement statement, Call call)
    {
        switch (statement.Action)
        {
            case TransactionAction.Begin when Current is not null && !IsExplicit:
                Current.Save(Nested);
                break;
            case TransactionAction.Begin:
                await BeginAsync(Origin.Application, call).ConfigureAwait(false);
                break;
            case TransactionAction.Commit or TransactionAction.Rollback:
                await EndAsync(commits: statement.Action == TransactionAction.Commit, call).ConfigureAwait(false);
                break;
            case TransactionAction.Save:
                await (Current is null ? BeginAsync(Origin.Savepoint, call) : default).ConfigureAwait(false);
                Current!.Save(statement.Savepoint);
                break;
            case TransactionAction.Release when _origin == Origin.Savepoint && Current?.IsOutermost(statement.Savepoint) == true:
                await CommitAsync(call).ConfigureAwait(false);
                break;
            case TransactionAction.Release:
                With(statement.Savepoint).Release(statement.Savepoint);
                break;
            default:
                With(statement.Savepoint).RollBackTo(statement.Savepoint);
                break;
        }
    }

    /// <summary>It ends the transaction, unless the call is cancelled beforehand, or a foreign key is violated.</summary>
    public async ValueTask CommitAsync(Call call)
    {
        connection.Guard.Check();
        ReplicatedTransaction transaction = Current ?? throw NotActive("commit");
        bool isCommitted = false;
        try
        {
            await transaction.CommitAsync(call).ConfigureAwait(false);
            isCommitted = true;
        }
        finally
        {
            if (transaction.HasEnded)
            {
                OnEnded(isCommitted);
            }
        }
    }

    /// <summary>Does nothing if there is no transaction.</summary>
    public void Rollback()
    {
        connection.Guard.Check();
        if (Current is { } transaction)
        {
            transaction.Dispose();
            OnEnded(isCommitted: false);
        }

        Handle = null;
    }

    /// <summary>A conflict with the resolution ROLLBACK has ended the transaction. Its <see cref="Handle"/> stays.</summary>
    public void OnConflictRolledBack()
    {
        ConnectionTransaction? handle = Handle;
        Rollback();
        Handle = _rolledBack = handle;
    }

    /// <summary>Code that has caught such a conflict must not go on as if it were still in its transaction.</summary>
    public void CheckNotRolledBack()
    {
        if (Handle is not null && Handle == _rolledBack)
        {
            throw new InvalidOperationException("A conflict has rolled the transaction back. Dispose it before you use the connection.");
        }
    }

    /// <summary>The transaction that has this savepoint.</summary>
    public ReplicatedTransaction With(string savepoint) => Current is { } open && open.HasSavepoint(savepoint)
        ? open
        : throw ResultCodes.ExceptionOf(ResultCodes.Error, $"no such savepoint: {savepoint}");

    /// <summary>
    /// Carries out <c>PRAGMA foreign_keys</c>. A plain file ignores it within a transaction. Here a transaction that began with
    /// foreign keys can turn them off until its end, and its commit fails if that has left orphans.
    /// </summary>
    public void EnforceForeignKeys(bool isOn)
    {
        if (!IsExplicit)
        {
            _ignoresKeysAfterCommit = !isOn;
        }
        else if (_ignoresKeysAfterCommit)
        {
            // They were off when the transaction began. Turned on now, they would cascade where those of a plain file do not.
            return;
        }
        else if (!isOn)
        {
            Current!.RefuseNewOrphans();
        }

        State.SetOption(SqlOptions.IgnoresForeignKeys, !isOn);
    }

    private static SqliteException NotActive(string verb) =>
        ResultCodes.ExceptionOf(ResultCodes.Error, $"cannot {verb} - no transaction is active");

    private async ValueTask BeginAsync(Origin origin, Call call)
    {
        if (Current is not null)
        {
            throw ResultCodes.ExceptionOf(ResultCodes.Error, "cannot start a transaction within a transaction");
        }

        (DatabaseClient client, call) = await connection.ConnectAsync(call).ConfigureAwait(false);
        Current = await ReplicatedTransaction.BeginAsync(connection, client, call).ConfigureAwait(false);
        _origin = origin;
        _ignoredKeysAtBegin = _ignoresKeysAfterCommit = State.Options.HasFlag(SqlOptions.IgnoresForeignKeys);
    }

    private async ValueTask EndAsync(bool commits, Call call)
    {
        if (!IsExplicit)
        {
            throw NotActive(commits ? "commit" : "rollback");
        }

        if (Current!.HasSavepoint(Nested))
        {
            if (!commits)
            {
                Current.RollBackTo(Nested);
            }

            Current.Release(Nested);
        }
        else if (commits)
        {
            // The handle stays. Migrations commit with SQL to run a pragma, and then begin again for EF Core's own commit.
            await CommitAsync(call).ConfigureAwait(false);
        }
        else
        {
            Rollback();
        }
    }

    private void OnEnded(bool isCommitted)
    {
        Current = null;
        Handle = isCommitted ? Handle : null;
        State.SetOption(SqlOptions.DefersForeignKeys, isOn: false);
        State.SetOption(SqlOptions.IgnoresForeignKeys, isCommitted ? _ignoresKeysAfterCommit : _ignoredKeysAtBegin);
    }
}
