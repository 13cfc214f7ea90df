namespace RaftActors.EntityFrameworkCore.Tests.Suites;

/// <summary>The fixture of the suites for interceptors. They also check the events of EF Core's diagnostic source.</summary>
public sealed class Intercepted<TTarget> : InterceptionTestBase.InterceptionFixtureBase
    where TTarget : Target, new()
{
    protected override string StoreName => "Interception";

    protected override bool ShouldSubscribeToDiagnosticListener => true;

    protected override ITestStoreFactory TestStoreFactory => new TTarget();

    public override DbContextOptions CreateOptions(IEnumerable<IInterceptor> appInterceptors, IEnumerable<IInterceptor> injected)
    {
        // A test that fails may leave a transaction on the shared connection, which would fail the later ones.
        Store.Of(TestStore).CloseConnection();
        Store.Of(TestStore).OpenConnection();
        return base.CreateOptions(appInterceptors, injected);
    }

    protected override IServiceCollection InjectInterceptors(IServiceCollection services, IEnumerable<IInterceptor> interceptors) =>
        base.InjectInterceptors(TestStoreFactory.AddProviderServices(services), interceptors);
}
