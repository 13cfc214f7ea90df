using System.Diagnostics.CodeAnalysis;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Storage;
using RaftActors.EntityFrameworkCore.Ado;
using RaftActors.EntityFrameworkCore.Client;

namespace RaftActors.EntityFrameworkCore.Provider;

/// <summary>Migrates under the write lock, so that each migration and the seeding run on one node at a time.</summary>
[SuppressMessage("Design", "MA0042", Justification = "It also serves blocking calls; see CallContext.")]
internal sealed class ReplicatedMigrator(IMigrator migrator, DbContext context) : IMigrator
{
    public void Migrate(string? targetMigration = null) => CallContext.ResultOf(MigrateAsync(targetMigration, isAsync: false, default));

    public Task MigrateAsync(string? targetMigration = null, CancellationToken cancellationToken = default) =>
        MigrateAsync(targetMigration, isAsync: true, cancellationToken).AsTask();

    public string GenerateScript(
        string? fromMigration = null, string? toMigration = null, MigrationsSqlGenerationOptions options = default) =>
        migrator.GenerateScript(fromMigration, toMigration, options);

    public bool HasPendingModelChanges() => migrator.HasPendingModelChanges();

    private async ValueTask<bool> MigrateAsync(string? target, bool isAsync, CancellationToken token)
    {
        ReplicatedConnection connection = ReplicatedExtension.ConnectionOf(context.GetService<IRelationalConnection>());
        CallContext call = connection.BeginCall(isAsync, token);
        RestoreGuard guard = new(context, connection.Source, call);

        // Within a transaction of the application, the connection does not ask whether the work is needed.
        return (context.Database.CurrentTransaction is null || await guard.MayMigrateAsync(target).ConfigureAwait(false))
            && await connection.PrepareAsync(context.GetType(), call, IsNeededAsync, RunAsync).ConfigureAwait(false);

        async ValueTask<bool> IsNeededAsync() =>
            await guard.MayMigrateAsync(target).ConfigureAwait(false) && await HasWorkAsync().ConfigureAwait(false);

        // EF Core decides what pending changes of the model mean.
        async ValueTask<bool> HasWorkAsync() => target is not null
            || ReplicatedExtension.HasSeeding(context.GetService<IDbContextOptions>())
            || (isAsync
                ? await context.Database.GetPendingMigrationsAsync(token).ConfigureAwait(false)
                : context.Database.GetPendingMigrations()).Any()
            || HasPendingModelChanges();

        async ValueTask<bool> RunAsync()
        {
            if (isAsync)
            {
                await migrator.MigrateAsync(target, token).ConfigureAwait(false);
            }
            else
            {
                migrator.Migrate(target);
            }

            return true;
        }
    }
}
