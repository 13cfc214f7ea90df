using Microsoft.EntityFrameworkCore.Update;

namespace RaftActors.EntityFrameworkCore.Tests.Suites;

/// <summary>Saves of one or two rows with generated keys and computed columns, and what EF Core logs about them.</summary>
public abstract class StoreValueGenerationSuite<TTarget>(StoreValueGenerationSuite<TTarget>.Model fixture)
    : StoreValueGenerationTestBase<StoreValueGenerationSuite<TTarget>.Model>(fixture)
    where TTarget : Target, new()
{
    // SQLite's provider has a command for each row.
    protected override int ShouldExecuteInNumberOfCommands(EntityState first, EntityState? second, GeneratedValues values, bool same) =>
        second is null ? 1 : 2;

    // A replicated save is one command, which is atomic without a transaction of EF Core. The suite then asserts that none is logged.
    protected override bool ShouldCreateImplicitTransaction(EntityState first, EntityState? second, GeneratedValues values, bool same) =>
        Fixture.TestStore is FileStore && second is not null;

    public sealed class Model : StoreValueGenerationFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => new TTarget();
    }
}
