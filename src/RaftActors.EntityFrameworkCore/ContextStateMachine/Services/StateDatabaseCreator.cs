using System.Data.Common;
using Microsoft.EntityFrameworkCore.Storage;
using RaftActors.EntityFrameworkCore.Services;

namespace RaftActors.EntityFrameworkCore.ContextStateMachine.Services;

/// <summary>The member's database always exists, and always has the runtime's table.</summary>
internal sealed class StateDatabaseCreator(RelationalDatabaseCreatorDependencies dependencies) : RelationalDatabaseCreator(dependencies)
{
    public override bool Exists() => true;

    public override void Create()
    {
    }

    public override void Delete() =>
        throw new NotSupportedException("A replicated database cannot be deleted. Delete its rows with a command, or delete the stream.");

    public override bool HasTables()
    {
        using DbCommand command = Dependencies.Connection.DbConnection.CreateCommand();
        command.CommandText = SchemaQueries.AnyTable;
        return command.ExecuteScalar() is not null;
    }
}
