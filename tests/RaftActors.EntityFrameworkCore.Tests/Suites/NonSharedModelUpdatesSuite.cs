using Microsoft.EntityFrameworkCore.Update;

namespace RaftActors.EntityFrameworkCore.Tests.Suites;

/// <summary>Updates that each need a model of their own.</summary>
public abstract class NonSharedModelUpdatesSuite<TTarget>(NonSharedFixture fixture) : NonSharedModelUpdatesTestBase(fixture)
    where TTarget : Target, new()
{
    protected override ITestStoreFactory TestStoreFactory => new TTarget();

    protected override Task ExecuteWithStrategyInTransactionAsync(
        ContextFactory<DbContext> contexts,
        Func<DbContext, Task> first,
        Func<DbContext, Task>? second,
        Func<DbContext, Task>? third,
        Func<DbContext, Task>? fourth) => Store.Of(TestStore).RunAsync(contexts.CreateContext, first, second, third, fourth);
}
