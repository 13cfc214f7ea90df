namespace RaftActors.EntityFrameworkCore.Tests.Suites;

/// <summary>Changes of related entities, with proxies that track changes and load lazily.</summary>
public abstract class ProxyGraphUpdatesSuite<TTarget>(ProxyGraphUpdatesSuite<TTarget>.Model fixture)
    : ProxyGraphUpdatesTestBase<ProxyGraphUpdatesSuite<TTarget>.Model>(fixture)
    where TTarget : Target, new()
{
    protected override bool DoesLazyLoading => true;

    protected override bool DoesChangeTracking => true;

    protected override void UseTransaction(DatabaseFacade facade, IDbContextTransaction transaction) => Store.Join(facade, transaction);

    protected override Task ExecuteWithStrategyInTransactionAsync(
        Func<DbContext, Task> first, Func<DbContext, Task>? second, Func<DbContext, Task>? third, Func<DbContext, Task>? fourth) =>
        Store.Of(Fixture.TestStore).RunAsync(CreateContext, first, second, third, fourth);

    public sealed class Model : ProxyGraphUpdatesFixtureBase
    {
        protected override string StoreName => "ProxyGraphUpdates";

        protected override ITestStoreFactory TestStoreFactory => new TTarget();

        public override DbContextOptionsBuilder AddOptions(DbContextOptionsBuilder builder) =>
            base.AddOptions(builder).UseLazyLoadingProxies().UseChangeTrackingProxies();

        protected override IServiceCollection AddServices(IServiceCollection serviceCollection) =>
            base.AddServices(serviceCollection).AddEntityFrameworkProxies();
    }
}
