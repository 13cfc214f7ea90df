using System.Data;
using System.Diagnostics.CodeAnalysis;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Storage;
using RaftActors.EntityFrameworkCore.Ado;
using RaftActors.EntityFrameworkCore.Client;

namespace RaftActors.EntityFrameworkCore.Provider;

/// <summary>
/// Runs each migration in one transaction. EF Core would commit in the middle of one that rebuilds a table, because a plain file cannot
/// turn foreign keys off within a transaction.
/// </summary>
[SuppressMessage("Design", "MA0042", Justification = "It also serves blocking calls; see CallContext.")]
internal sealed class AtomicMigrations : IMigrationCommandExecutor
{
    public void ExecuteNonQuery(IEnumerable<MigrationCommand> migrationCommands, IRelationalConnection connection) =>
        ExecuteNonQuery([.. migrationCommands], connection, new(), commitTransaction: true);

    public int ExecuteNonQuery(
        IReadOnlyList<MigrationCommand> migrationCommands,
        IRelationalConnection connection,
        MigrationExecutionState executionState,
        bool commitTransaction,
        IsolationLevel? isolationLevel = null) =>
        CallContext.ResultOf(RunAsync(migrationCommands, connection, executionState, isAsync: false, default));

    public Task ExecuteNonQueryAsync(
        IEnumerable<MigrationCommand> migrationCommands, IRelationalConnection connection, CancellationToken cancellationToken = default) =>
        ExecuteNonQueryAsync([.. migrationCommands], connection, new(), commitTransaction: true, null, cancellationToken);

    public Task<int> ExecuteNonQueryAsync(
        IReadOnlyList<MigrationCommand> migrationCommands,
        IRelationalConnection connection,
        MigrationExecutionState executionState,
        bool commitTransaction,
        IsolationLevel? isolationLevel = null,
        CancellationToken cancellationToken = default) =>
        RunAsync(migrationCommands, connection, executionState, isAsync: true, cancellationToken).AsTask();

    private static async ValueTask<int> RunAsync(
        IReadOnlyList<MigrationCommand> commands,
        IRelationalConnection connection,
        MigrationExecutionState state,
        bool isAsync,
        CancellationToken token)
    {
        // Null within a transaction of the application.
        using IDbContextTransaction? transaction = state.Transaction ?? (connection.CurrentTransaction is not null ? null
            : isAsync ? await connection.BeginTransactionAsync(token).ConfigureAwait(false)
            : connection.BeginTransaction());
        state.Transaction = null;
        int result = 0;
        foreach (MigrationCommand command in commands)
        {
            result = await ExecuteAsync(command, connection, isAsync, token).ConfigureAwait(false);
        }

        if (isAsync && transaction is not null)
        {
            await transaction.CommitAsync(token).ConfigureAwait(false);
        }
        else
        {
            transaction?.Commit();
        }

        state.AnyOperationPerformed = true;
        return result;
    }

    private static async ValueTask<int> ExecuteAsync(
        MigrationCommand command, IRelationalConnection connection, bool isAsync, CancellationToken token)
    {
        TransactionControl? transactions = (connection.DbConnection as ReplicatedConnection)?.Transactions;
        transactions?.IsSuppressed = command.TransactionSuppressed;
        try
        {
            return isAsync
                ? await command.ExecuteNonQueryAsync(connection, null, token).ConfigureAwait(false)
                : command.ExecuteNonQuery(connection);
        }
        finally
        {
            transactions?.IsSuppressed = false;
        }
    }
}
