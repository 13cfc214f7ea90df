using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Storage;

namespace RaftActors.EntityFrameworkCore.Provider;

/// <summary>The usual table of applied migrations, without a lock table: migrations run alone, under the write lock.</summary>
internal sealed class LocklessHistory(HistoryRepositoryDependencies dependencies) : HistoryRepository(dependencies)
{
    public override LockReleaseBehavior LockReleaseBehavior => LockReleaseBehavior.Explicit;

    protected override string ExistsSql => "SELECT 1 FROM sqlite_schema WHERE type = 'table' AND name = "
        + Dependencies.TypeMappingSource.GetMapping(typeof(string)).GenerateSqlLiteral(TableName);

    public override string GetCreateIfNotExistsScript() =>
        GetCreateScript().Replace("CREATE TABLE", "CREATE TABLE IF NOT EXISTS", StringComparison.Ordinal);

    public override IMigrationsDatabaseLock AcquireDatabaseLock() => new NoLock(this);

    public override Task<IMigrationsDatabaseLock> AcquireDatabaseLockAsync(CancellationToken cancellationToken = default) =>
        Task.FromResult<IMigrationsDatabaseLock>(new NoLock(this));

    public override string GetBeginIfNotExistsScript(string migrationId) => GetEndIfScript();

    public override string GetBeginIfExistsScript(string migrationId) => GetEndIfScript();

    public override string GetEndIfScript() => throw new NotSupportedException("SQLite has no idempotent migration scripts.");

    protected override bool InterpretExistsResult(object? value) => value is not null;

    private sealed class NoLock(IHistoryRepository history) : IMigrationsDatabaseLock
    {
        public IHistoryRepository HistoryRepository => history;

        public void Dispose()
        {
        }

        public ValueTask DisposeAsync() => default;
    }
}
