using Microsoft.EntityFrameworkCore.Update;

namespace RaftActors.EntityFrameworkCore.Provider;

/// <summary>The change of one row, as in SQLite's provider, with its SQL visible before it is executed.</summary>
internal sealed class RowBatch(ModificationCommandBatchFactoryDependencies dependencies) : SingularModificationCommandBatch(dependencies)
{
    public string Sql => StoreCommand!.RelationalCommand.CommandText;

    public sealed class Factory(ModificationCommandBatchFactoryDependencies dependencies) : IModificationCommandBatchFactory
    {
        public ModificationCommandBatch Create() => new RowBatch(dependencies);
    }
}
