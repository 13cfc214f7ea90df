namespace RaftActors.EntityFrameworkCore.Tests.Suites;

/// <summary>Generated keys that flow into foreign keys and navigations.</summary>
public abstract class StoreGeneratedFixupSuite<TTarget>(StoreGeneratedFixupSuite<TTarget>.Model fixture)
    : StoreGeneratedFixupRelationalTestBase<StoreGeneratedFixupSuite<TTarget>.Model>(fixture)
    where TTarget : Target, new()
{
    protected override bool EnforcesFKs => true;

    protected override Task ExecuteWithStrategyInTransactionAsync(Func<DbContext, Task> testOperation) =>
        Store.Of(Fixture.TestStore).RunAsync(CreateContext, testOperation);

    public sealed class Model : StoreGeneratedFixupRelationalFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => new TTarget();
    }
}
