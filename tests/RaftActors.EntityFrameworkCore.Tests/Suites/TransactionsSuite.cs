namespace RaftActors.EntityFrameworkCore.Tests.Suites;

/// <summary>Implicit and explicit transactions, savepoints, and transactions that contexts share.</summary>
public abstract class TransactionsSuite<TTarget>(TransactionsSuite<TTarget>.Model fixture)
    : TransactionTestBase<TransactionsSuite<TTarget>.Model>(fixture)
    where TTarget : Target, new()
{
    protected override bool SnapshotSupported => false;

    protected override bool DirtyReadsOccur => TestStore is FileStore;

    protected override DbContext CreateContextWithConnectionString() =>
        new(Fixture.AddOptions(Store.Of(TestStore).ConnectSeparately(new())).UseInternalServiceProvider(Fixture.ServiceProvider).Options);

    public sealed class Model : TransactionFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => new TTarget();

        public override DbContextOptionsBuilder AddOptions(DbContextOptionsBuilder builder) =>
            base.AddOptions(builder).ConfigureWarnings(warnings => warnings.Log(RelationalEventId.AmbientTransactionWarning));
    }
}
