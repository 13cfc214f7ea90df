namespace RaftActors.EntityFrameworkCore.Tests.Suites;

/// <summary>Values that are saved and read through each of EF Core's converters.</summary>
public abstract class ValueConvertersSuite<TTarget>(ValueConvertersSuite<TTarget>.Model fixture)
    : ValueConvertersEndToEndTestBase<ValueConvertersSuite<TTarget>.Model>(fixture)
    where TTarget : Target, new()
{
    public sealed class Model : ValueConvertersEndToEndFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => new TTarget();
    }
}
