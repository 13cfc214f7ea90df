using Microsoft.EntityFrameworkCore.Migrations;

namespace RaftActors.EntityFrameworkCore.ContextStateMachine.Services;

/// <summary>Refuses to migrate without a target.</summary>
internal sealed class StateMigrator(IMigrator migrator) : IMigrator
{
    public void Migrate(string? targetMigration = null) => migrator.Migrate(Require(targetMigration));

    public Task MigrateAsync(string? targetMigration = null, CancellationToken cancellationToken = default) =>
        migrator.MigrateAsync(Require(targetMigration), cancellationToken);

    public string GenerateScript(
        string? fromMigration = null, string? toMigration = null, MigrationsSqlGenerationOptions options = default) =>
        migrator.GenerateScript(fromMigration, toMigration, options);

    public bool HasPendingModelChanges() => migrator.HasPendingModelChanges();

    private static string Require(string? target) => !string.IsNullOrEmpty(target) ? target : throw new InvalidOperationException(
        "Migrate() runs all migrations of this build, so a member that replays an earlier raise would get another schema than the "
        + "others. Name each version's migration in the state machine's Migrations, and let base.OnVersionRaised run them.");
}
