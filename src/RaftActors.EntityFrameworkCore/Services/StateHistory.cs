using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Storage;

namespace RaftActors.EntityFrameworkCore.Services;

/// <summary>
/// The usual table of applied migrations, without a lock table: migrations run alone, in a raise or under the write lock.
/// </summary>
internal sealed class StateHistory(HistoryRepositoryDependencies dependencies) : HistoryRepository(dependencies)
{
    // Part of replicated states. Members may run different versions of EF Core, and a replay a later one.
    private const string ProductVersion = "10.0.0";

    public override LockReleaseBehavior LockReleaseBehavior => LockReleaseBehavior.Explicit;

    /// <summary>Returns a row if the table exists.</summary>
    public string FindSql => ExistsSql;

    /// <summary>Its first column is the ID of the last migration.</summary>
    public string LastSql => $"SELECT * FROM {Table} ORDER BY 1 DESC LIMIT 1";

    public string DropSql => $"DROP TABLE {Table}";

    protected override string ExistsSql => "SELECT 1 FROM sqlite_schema WHERE type = 'table' AND name = "
        + Dependencies.TypeMappingSource.GetMapping(typeof(string)).GenerateSqlLiteral(TableName);

    private string Table => SqlGenerationHelper.DelimitIdentifier(TableName);

    public override string GetInsertScript(HistoryRow row) =>
        base.GetInsertScript(Dependencies.Options.FindExtension<StateExtension>() is null ? row : new(row.MigrationId, ProductVersion));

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
