using System.Data.Common;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Storage;

namespace RaftActors.EntityFrameworkCore.ContextStateMachine.Services;

/// <summary>EF Core sends savepoints as SQL, which a command may not run. These pass them to the transaction instead.</summary>
internal sealed class StateTransactions(RelationalTransactionFactoryDependencies dependencies) : IRelationalTransactionFactory
{
    public RelationalTransaction Create(
        IRelationalConnection connection,
        DbTransaction transaction,
        Guid transactionId,
        IDiagnosticsLogger<DbLoggerCategory.Database.Transaction> logger,
        bool transactionOwned) =>
        new WithSavepoints(connection, transaction, transactionId, logger, transactionOwned, dependencies.SqlGenerationHelper);

    private sealed class WithSavepoints(
        IRelationalConnection connection,
        DbTransaction transaction,
        Guid id,
        IDiagnosticsLogger<DbLoggerCategory.Database.Transaction> logger,
        bool isOwned,
        ISqlGenerationHelper sql) : RelationalTransaction(connection, transaction, id, logger, isOwned, sql)
    {
        public override void CreateSavepoint(string name) => this.GetDbTransaction().Save(name);

        public override void RollbackToSavepoint(string name) => this.GetDbTransaction().Rollback(name);

        public override void ReleaseSavepoint(string name) => this.GetDbTransaction().Release(name);

        public override Task CreateSavepointAsync(string name, CancellationToken cancellationToken = default) =>
            this.GetDbTransaction().SaveAsync(name, cancellationToken);

        public override Task RollbackToSavepointAsync(string name, CancellationToken cancellationToken = default) =>
            this.GetDbTransaction().RollbackAsync(name, cancellationToken);

        public override Task ReleaseSavepointAsync(string name, CancellationToken cancellationToken = default) =>
            this.GetDbTransaction().ReleaseAsync(name, cancellationToken);
    }
}
