using Microsoft.EntityFrameworkCore.ChangeTracking;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.TestModels.UpdatesModel;
using Microsoft.EntityFrameworkCore.Update;
using Microsoft.EntityFrameworkCore.ValueGeneration;

namespace RaftActors.EntityFrameworkCore.Tests.Suites;

/// <summary>The fixture of <see cref="UpdatesSuite{TFixture}"/>, with one of the three mappings of inheritance.</summary>
public abstract class UpdatesModel<TSelf, TTarget>(string strategy) : UpdatesRelationalTestBase<TSelf>.UpdatesRelationalFixture
    where TSelf : UpdatesModel<TSelf, TTarget>, new()
    where TTarget : Target, new()
{
    private const string RandomGuid =
        "format('%s-%s-%s-%s-%s', hex(randomblob(4)), hex(randomblob(2)), hex(randomblob(2)), hex(randomblob(2)), hex(randomblob(6)))";

    protected override string StoreName => $"Updates{strategy}";

    protected override ITestStoreFactory TestStoreFactory => new TTarget();

    public override DbContextOptionsBuilder AddOptions(DbContextOptionsBuilder builder) => base.AddOptions(builder).ConfigureWarnings(
        warnings => warnings.Ignore(RelationalEventId.ForeignKeyTpcPrincipalWarning, RelationalEventId.TpcStoreGeneratedIdentityWarning));

    protected override void OnModelCreating(ModelBuilder modelBuilder, DbContext context)
    {
        base.OnModelCreating(modelBuilder, context);
        modelBuilder.Entity<ProductBase>().Property(product => product.Id).HasDefaultValueSql(RandomGuid);
        foreach (IMutableEntityType type in modelBuilder.Model.GetEntityTypes().Where(IsRootOfHierarchy).ToList())
        {
            type.SetMappingStrategy(strategy);
            if (strategy == RelationalAnnotationNames.TpcMappingStrategy)
            {
                type.FindPrimaryKey()!.Properties[0].SetValueGeneratorFactory((_, _) => new Sequence());
            }
        }
    }

    private static bool IsRootOfHierarchy(IMutableEntityType type) =>
        type.ClrType.Name is "Category" or "GiftObscurer" or "LiftObscurer" or "Baked";

    // The tables of such a hierarchy share their keys, and SQLite has no sequences.
    private sealed class Sequence : ValueGenerator<int>
    {
        private static int _last = 10_000;

        public override bool GeneratesTemporaryValues => false;

        public override int Next(EntityEntry entry) => Interlocked.Increment(ref _last);
    }
}

public sealed class Tph<TTarget>() : UpdatesModel<Tph<TTarget>, TTarget>(RelationalAnnotationNames.TphMappingStrategy)
    where TTarget : Target, new();

public sealed class Tpt<TTarget>() : UpdatesModel<Tpt<TTarget>, TTarget>(RelationalAnnotationNames.TptMappingStrategy)
    where TTarget : Target, new();

public sealed class Tpc<TTarget>() : UpdatesModel<Tpc<TTarget>, TTarget>(RelationalAnnotationNames.TpcMappingStrategy)
    where TTarget : Target, new();
