using Microsoft.EntityFrameworkCore.Migrations;
using RaftActors.EntityFrameworkCore.Services;

namespace RaftActors.EntityFrameworkCore.ContextStateMachine.Services;

/// <summary>The table of applied migrations, with the same rows on every member.</summary>
internal sealed class StateHistory(HistoryRepositoryDependencies dependencies) : LocklessHistory(dependencies)
{
    // Part of replicated states. Members may run different versions of EF Core, and a replay a later one.
    private const string ProductVersion = "10.0.0";

    /// <summary>Returns a row if the table exists.</summary>
    public string FindSql => ExistsSql;

    /// <summary>Its first column is the ID of the last migration.</summary>
    public string LastSql => $"SELECT * FROM {Table} ORDER BY 1 DESC LIMIT 1";

    public string DropSql => $"DROP TABLE {Table}";

    private string Table => SqlGenerationHelper.DelimitIdentifier(TableName);

    public override string GetInsertScript(HistoryRow row) => base.GetInsertScript(new(row.MigrationId, ProductVersion));
}
