using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Update;

namespace RaftActors.EntityFrameworkCore.Provider;

/// <summary>
/// EF Core's batch for the change of one row, as in SQLite's provider, but with its SQL visible before it is executed, so that a save can
/// be planned as one command.
/// </summary>
internal sealed class RowBatch(ModificationCommandBatchFactoryDependencies dependencies) : SingularModificationCommandBatch(dependencies)
{
    /// <summary>The SQL that EF Core has generated for this row.</summary>
    public string Sql => StoreCommand!.RelationalCommand.CommandText;

    /// <summary>If true, EF Core reports the command as usual, but neither checks its result nor takes generated values from it.</summary>
    public bool IgnoresResult { get; set; }

    /// <summary>Lets EF Core check the row's result and read its generated values, unless <see cref="IgnoresResult"/> is set.</summary>
    protected override void Consume(RelationalDataReader reader)
    {
        if (!IgnoresResult)
        {
            base.Consume(reader);
        }
    }

    /// <summary>Lets EF Core check the row's result and read its generated values, unless <see cref="IgnoresResult"/> is set.</summary>
    protected override Task ConsumeAsync(RelationalDataReader reader, CancellationToken cancellationToken = default) =>
        IgnoresResult ? Task.CompletedTask : base.ConsumeAsync(reader, cancellationToken);

    /// <summary>Makes EF Core use a <see cref="RowBatch"/> for each row of a save.</summary>
    public sealed class Factory(ModificationCommandBatchFactoryDependencies dependencies) : IModificationCommandBatchFactory
    {
        public ModificationCommandBatch Create() => new RowBatch(dependencies);
    }
}
