using System.Data.Common;
using Microsoft.EntityFrameworkCore.Storage;

namespace RaftActors.EntityFrameworkCore.Services;

/// <summary>The member's database always exists, and always has the runtime's table.</summary>
internal sealed class StateDatabaseCreator(RelationalDatabaseCreatorDependencies dependencies) : RelationalDatabaseCreator(dependencies)
{
    /// <summary>The rest of a query for the application's tables, views, indexes and triggers.</summary>
    public const string OwnObjects = "FROM sqlite_schema WHERE name <> '_raft' AND name NOT GLOB 'sqlite_*'";

    public const string AnyTable = $"SELECT 1 {OwnObjects} AND type = 'table'";

    public override bool Exists() => true;

    public override void Create()
    {
    }

    public override void Delete() =>
        throw new NotSupportedException("A replicated database cannot be deleted. Delete its rows with a command, or delete the stream.");

    public override bool HasTables()
    {
        using DbCommand command = Dependencies.Connection.DbConnection.CreateCommand();
        command.CommandText = AnyTable;
        return command.ExecuteScalar() is not null;
    }
}
