using Microsoft.EntityFrameworkCore.Metadata;

namespace RaftActors.EntityFrameworkCore.Tests.Suites;

/// <summary>Keys and default values from the database, for every kind of property.</summary>
public abstract class StoreGeneratedSuite<TTarget>(StoreGeneratedSuite<TTarget>.Model fixture)
    : StoreGeneratedTestBase<StoreGeneratedSuite<TTarget>.Model>(fixture)
    where TTarget : Target, new()
{
    protected override Task ExecuteWithStrategyInTransactionAsync(
        Func<DbContext, Task> first, Func<DbContext, Task>? second, Func<DbContext, Task>? third, Func<DbContext, Task>? fourth) =>
        Store.Of(Fixture.TestStore).RunAsync(CreateContext, first, second, third, fourth);

    public sealed class Model : StoreGeneratedFixtureBase
    {
        protected override string StoreName => "StoreGenerated";

        protected override ITestStoreFactory TestStoreFactory => new TTarget();

        public override DbContextOptionsBuilder AddOptions(DbContextOptionsBuilder builder) =>
            base.AddOptions(builder).ConfigureWarnings(warnings => warnings.Ignore(RelationalEventId.BoolWithDefaultWarning));

        protected override void OnModelCreating(ModelBuilder modelBuilder, DbContext context)
        {
            Type[] types =
            [
                typeof(Gumball), typeof(Anais), typeof(NonStoreGenDependent), typeof(WithBackingFields),
                typeof(WithNoBackingFields), typeof(WithNullableBackingFields), typeof(WithObjectBackingFields),
            ];
            foreach (Type type in types)
            {
                foreach (IMutableProperty property in modelBuilder.Entity(type).Metadata.GetProperties())
                {
                    if (DefaultOf(property.Name) is { } value)
                    {
                        property.SetDefaultValue(value);
                    }
                }
            }

            base.OnModelCreating(modelBuilder, context);
        }

        // The suite leaves default values to the provider's fixture, and expects these.
        private static object? DefaultOf(string property) => property.Replace("Always", "") switch
        {
            "Identity" => "Banana Joe",
            "IdentityReadOnlyBeforeSave" => "Doughnut Sheriff",
            "IdentityReadOnlyAfterSave" => "Anton",
            "Computed" => "Alan",
            "ComputedReadOnlyBeforeSave" => "Carmen",
            "ComputedReadOnlyAfterSave" => "Tina Rex",
            "NullableAsNonNullable" or "NonNullableAsNullable" => 1,
            "HasTemp" => 777,
            ['O', 'n', ..] => "Rabbit",
            var name when name.EndsWith("TrueDefault") => true,
            var name when name.EndsWith("FalseDefault") => false,
            var name when name.EndsWith("NonZeroDefault") => -1,
            var name when name.EndsWith("ZeroDefault") => 0,
            _ => null,
        };
    }
}
