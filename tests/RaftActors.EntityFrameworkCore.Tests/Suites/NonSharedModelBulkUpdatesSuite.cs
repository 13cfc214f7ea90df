using Microsoft.EntityFrameworkCore.BulkUpdates;

namespace RaftActors.EntityFrameworkCore.Tests.Suites;

/// <summary>Bulk updates that each need a model of their own.</summary>
public abstract class NonSharedModelBulkUpdatesSuite<TTarget>(NonSharedFixture fixture)
    : NonSharedModelBulkUpdatesRelationalTestBase(fixture)
    where TTarget : Target, new()
{
    protected override ITestStoreFactory TestStoreFactory => new TTarget();

    public override void UseTransaction(DatabaseFacade facade, IDbContextTransaction transaction) =>
        Store.Of(TestStore).JoinOrEnd(facade, transaction);

    // Some models have owned collections with composite keys, which SQLite cannot generate. The tests insert no such rows.
    protected override DbContextOptionsBuilder AddOptions(DbContextOptionsBuilder builder) =>
        base.AddOptions(builder).ConfigureWarnings(warnings => warnings.Log(SqliteEventId.CompositeKeyWithValueGeneration));
}
