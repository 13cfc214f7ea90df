using System.Diagnostics.CodeAnalysis;
using Microsoft.Data.Sqlite;
using RaftActors.EntityFrameworkCore.Client;
using RaftActors.EntityFrameworkCore.Texts;
using RaftActors.Sqlite.Clients;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;

namespace RaftActors.EntityFrameworkCore.Ado;

/// <summary>Begins and ends a connection's transactions. As on a plain file, SQL and the methods of ADO.NET may be mixed.</summary>
[SuppressMessage("Design", "MA0042", Justification = "It also serves blocking calls; see CallContext.")]
internal sealed class TransactionControl(ReplicatedConnection connection)
{
    /// <summary>
    /// The name of the savepoint that stands in for a <c>BEGIN</c> within a transaction that the SQL does not know of, such as a
    /// migration's. No SQL can name it.
    /// </summary>
    private const string NestedSavepoint = "\0";

    /// <summary>
    /// What has begun the current transaction: the application, a <c>SAVEPOINT</c> statement, or the connection itself to make one text
    /// atomic. That decides which SQL statement may end it. It is valid only while there is a transaction.
    /// </summary>
    private Origin _origin;

    /// <summary>
    /// The ADO.NET object of the last transaction that a constraint with <c>ON CONFLICT ROLLBACK</c> has rolled back. While it is still the
    /// <see cref="Handle"/>, the application has not disposed it, and the connection refuses all use.
    /// </summary>
    private ConnectionTransaction? _rolledBack;

    /// <summary>True if foreign keys were off when the current transaction began. A rollback restores that setting.</summary>
    private bool _ignoredKeysAtBegin;

    /// <summary>
    /// True if foreign keys are to be off once the current transaction has committed. A pragma changes it only where a plain file would be
    /// outside of a transaction.
    /// </summary>
    private bool _ignoresKeysAfterCommit;

    /// <summary>What has begun a transaction.</summary>
    private enum Origin
    {
        /// <summary>The application has called <c>BeginTransaction</c>, or has run <c>BEGIN</c>.</summary>
        Application,

        /// <summary>A <c>SAVEPOINT</c> statement outside of a transaction has begun it. Releasing that savepoint commits it.</summary>
        Savepoint,

        /// <summary>The connection has begun it by itself, only to make one command text with several statements atomic.</summary>
        Text,
    }

    /// <summary>The connection's open transaction; null if it has none.</summary>
    public ReplicatedTransaction? Current { get; private set; }

    /// <summary>
    /// The ADO.NET object that <c>BeginTransaction</c> has returned, until that is committed or rolled back. Null otherwise, also in a
    /// transaction that only SQL has begun.
    /// </summary>
    public ConnectionTransaction? Handle { get; set; }

    /// <summary>
    /// True while a command of a migration runs that was written to run outside of a transaction. It stays in the transaction of its
    /// migration, and a transaction that it begins becomes a savepoint.
    /// </summary>
    public bool IsSuppressed { get; set; }

    /// <summary>
    /// True if the application's SQL would be in a transaction on a plain file too. False without a transaction, and in one that the SQL
    /// does not know of: that of a single text, or that around a suppressed command of a migration.
    /// </summary>
    public bool IsExplicit
    {
        get
        {
            if (Current is not { } open || _origin == Origin.Text)
            {
                return false;
            }

            return !IsSuppressed || open.HasSavepoint(NestedSavepoint);
        }
    }

    /// <summary>The connection's options and other state, some of which the end of a transaction resets.</summary>
    private ClientState State => connection.ClientState;

    /// <summary>Carries out ADO.NET's <c>BeginTransaction</c>: waits for the write lock, and returns the transaction's handle.</summary>
    public async ValueTask<ConnectionTransaction> BeginAsync(CallContext call)
    {
        if (Handle is not null)
        {
            throw new InvalidOperationException("The connection is in a transaction already. Use a savepoint.");
        }

        await BeginAsync(Origin.Application, call).ConfigureAwait(false);
        ConnectionTransaction handle = new(connection);
        Handle = handle;
        return handle;
    }

    /// <summary>Begins an implicit transaction, which makes one command text with several statements atomic.</summary>
    public ValueTask BeginForTextAsync(CallContext call) => BeginAsync(Origin.Text, call);

    /// <summary>
    /// Carries out a transaction statement of SQL as SQLite would: <c>BEGIN</c>, <c>COMMIT</c>, <c>ROLLBACK</c>, <c>SAVEPOINT</c>,
    /// <c>RELEASE</c> or <c>ROLLBACK TO</c>. A savepoint outside of a transaction begins one, and its release commits that.
    /// </summary>
    public async ValueTask RunAsync(TransactionStatement statement, CallContext call)
    {
        switch (statement.Action)
        {
            case TransactionAction.Begin when Current is not null && !IsExplicit:
                Current.Save(NestedSavepoint);
                break;
            case TransactionAction.Begin:
                await BeginAsync(Origin.Application, call).ConfigureAwait(false);
                break;
            case TransactionAction.Commit or TransactionAction.Rollback:
                await EndAsync(commits: statement.Action == TransactionAction.Commit, call).ConfigureAwait(false);
                break;
            case TransactionAction.Save:
                if (Current is null)
                {
                    await BeginAsync(Origin.Savepoint, call).ConfigureAwait(false);
                }

                Current!.Save(statement.Savepoint);
                break;
            case TransactionAction.Release when _origin == Origin.Savepoint && Current?.IsOutermost(statement.Savepoint) == true:
                await CommitAsync(call).ConfigureAwait(false);
                break;
            case TransactionAction.Release:
                TransactionWith(statement.Savepoint).Release(statement.Savepoint);
                break;
            default:
                TransactionWith(statement.Savepoint).RollBackTo(statement.Savepoint);
                break;
        }
    }

    /// <summary>
    /// Commits the current transaction. It ends even if this throws, unless the call was cancelled beforehand, or a foreign key is
    /// violated.
    /// </summary>
    public async ValueTask CommitAsync(CallContext call)
    {
        connection.Guard.Check();
        ReplicatedTransaction transaction = Current ?? throw NotActive("commit");
        bool isCommitted = false;
        try
        {
            await transaction.CommitAsync(call).ConfigureAwait(false);
            isCommitted = true;
        }
        catch (RaftActorsException e)
        {
            FailedCalls.Report(e);
            throw;
        }
        finally
        {
            if (transaction.HasEnded)
            {
                OnEnded(isCommitted);
            }
        }
    }

    /// <summary>Rolls back the current transaction if there is one, and closes its ADO.NET handle.</summary>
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

    /// <summary>
    /// Ends the transaction after a statement has violated a constraint with <c>ON CONFLICT ROLLBACK</c>. Its <see cref="Handle"/> stays,
    /// so that the connection refuses further use until the application has disposed that.
    /// </summary>
    public void OnConflictRolledBack()
    {
        ConnectionTransaction? handle = Handle;
        Rollback();
        _rolledBack = handle;
        Handle = handle;
    }

    /// <summary>
    /// Throws if a constraint with <c>ON CONFLICT ROLLBACK</c> has rolled the transaction back, and the application has not disposed it
    /// yet. Code that has caught the conflict must not continue as if it were still in its transaction.
    /// </summary>
    public void CheckNotRolledBack()
    {
        if (Handle is not null && Handle == _rolledBack)
        {
            throw new InvalidOperationException("A conflict has rolled the transaction back. Dispose it before you use the connection.");
        }
    }

    /// <summary>
    /// Returns the current transaction if it has this savepoint, and otherwise throws SQLite's error "no such savepoint".
    /// </summary>
    public ReplicatedTransaction TransactionWith(string savepoint) => Current is { } open && open.HasSavepoint(savepoint)
        ? open
        : throw ResultCodes.ExceptionOf(ResultCodes.Error, $"no such savepoint: {savepoint}");

    /// <summary>
    /// Carries out <c>PRAGMA foreign_keys</c>. A plain file ignores it within a transaction. Here a transaction that began with foreign
    /// keys can turn them off until its end, and its commit fails if that has left new orphans (rows without their parent). In a
    /// transaction that began without foreign keys, the pragma does nothing.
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

    /// <summary>Creates SQLite's error for a commit or rollback without a transaction.</summary>
    private static SqliteException NotActive(string verb) =>
        ResultCodes.ExceptionOf(ResultCodes.Error, $"cannot {verb} - no transaction is active");

    /// <summary>
    /// Connects, waits for the write lock, and makes the new transaction the current one. It remembers the setting of foreign keys, for the
    /// transaction's end. It throws if a transaction is open already.
    /// </summary>
    private async ValueTask BeginAsync(Origin origin, CallContext call)
    {
        if (Current is not null)
        {
            throw ResultCodes.ExceptionOf(ResultCodes.Error, "cannot start a transaction within a transaction");
        }

        (DatabaseClient client, call) = await connection.ConnectAsync(call).ConfigureAwait(false);
        Current = await ReplicatedTransaction.BeginAsync(connection, client, call).ConfigureAwait(false);
        _origin = origin;
        _ignoredKeysAtBegin = State.Options.HasFlag(SqlOptions.IgnoresForeignKeys);
        _ignoresKeysAfterCommit = _ignoredKeysAtBegin;
    }

    /// <summary>
    /// Carries out <c>COMMIT</c> or <c>ROLLBACK</c> in SQL. If the matching <c>BEGIN</c> became a savepoint within an outer transaction,
    /// only that savepoint ends. It throws SQLite's error if the SQL knows of no open transaction.
    /// </summary>
    private async ValueTask EndAsync(bool commits, CallContext call)
    {
        if (!IsExplicit)
        {
            throw NotActive(commits ? "commit" : "rollback");
        }

        if (Current!.HasSavepoint(NestedSavepoint))
        {
            if (!commits)
            {
                Current.RollBackTo(NestedSavepoint);
            }

            Current.Release(NestedSavepoint);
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

    /// <summary>
    /// Resets the connection after its transaction has ended: foreign keys are no longer deferred, and are on or off as a plain file would
    /// have them. After a commit the handle stays, for its owner to close.
    /// </summary>
    private void OnEnded(bool isCommitted)
    {
        Current = null;
        Handle = isCommitted ? Handle : null;
        State.SetOption(SqlOptions.DefersForeignKeys, isOn: false);
        State.SetOption(SqlOptions.IgnoresForeignKeys, isCommitted ? _ignoresKeysAfterCommit : _ignoredKeysAtBegin);
    }
}
