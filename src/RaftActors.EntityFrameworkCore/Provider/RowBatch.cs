using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Update;

namespace RaftActors.EntityFrameworkCore.Provider;

/// <summary>The change of one row, as in SQLite's provider, with its SQL visible before it is executed.</summary>
internal sealed class RowBatch(ModificationCommandBatchFactoryDependencies dependencies) : SingularModificationCommandBatch(dependencies)
{
    public string Sql => StoreCommand!.RelationalCommand.CommandText;

    /// <summary>If set, EF Core reports the command as usual, but neither checks its result nor takes generated values from it.</summary>
    public bool IgnoresResult { get; set; }

    protected override void Consume(RelationalDataReader reader)
    {
        if (!IgnoresResult)
        {
            base.Consume(reader);
        }
    }

    protected override Task ConsumeAsync(RelationalDataReader reader, CancellationToken cancellationToken = default) =>
        IgnoresResult ? Task.CompletedTask : base.ConsumeAsync(reader, cancellationToken);

    public sealed class Factory(ModificationCommandBatchFactoryDependencies dependencies) : IModificationCommandBatchFactory
    {
        public ModificationCommandBatch Create() => new RowBatch(dependencies);
    }
}
