namespace RaftActors.EntityFrameworkCore.Tests.Suites;

/// <summary>Changes of related entities.</summary>
public abstract class GraphUpdatesSuite<TFixture>(TFixture fixture) : GraphUpdatesTestBase<TFixture>(fixture)
    where TFixture : GraphUpdatesSuite<TFixture>.ModelBase, new()
{
    protected override IQueryable<Root> ModifyQueryRoot(IQueryable<Root> query) => query.AsSplitQuery();

    protected override void UseTransaction(DatabaseFacade facade, IDbContextTransaction transaction) => Store.Join(facade, transaction);

    protected override Task ExecuteWithStrategyInTransactionAsync(
        Func<DbContext, Task> first, Func<DbContext, Task>? second, Func<DbContext, Task>? third, Func<DbContext, Task>? fourth) =>
        Store.Of(Fixture.TestStore).RunAsync(CreateContext, first, second, third, fourth);

    public abstract class ModelBase : GraphUpdatesFixtureBase
    {
        public override DbContextOptionsBuilder AddOptions(DbContextOptionsBuilder builder) =>
            base.AddOptions(builder).ConfigureWarnings(warnings => warnings.Ignore(SqliteEventId.CompositeKeyWithValueGeneration));

        protected override void OnModelCreating(ModelBuilder modelBuilder, DbContext context)
        {
            base.OnModelCreating(modelBuilder, context);

            // SQLite cannot generate a part of a composite key.
            modelBuilder.Entity<OwnerRoot>().OwnsMany(root => root.OptionalChildren, owned => owned.OwnsMany(o => o.Children).HasKey("Id"));
            modelBuilder.Entity<OwnerRoot>().OwnsMany(root => root.RequiredChildren, owned => owned.OwnsMany(o => o.Children).HasKey("Id"));
            modelBuilder.Entity<OwnerRoot>().OwnsMany(root => root.OptionalChildren).HasKey("Id");
            modelBuilder.Entity<OwnerRoot>().OwnsMany(root => root.RequiredChildren).HasKey("Id");
            modelBuilder.Entity<Owner>().OwnsMany(owner => owner.OwnedCollection).HasKey("Id");
            modelBuilder.Entity<OwnerWithKeyedCollection>().OwnsMany(owner => owner.OwnedCollection).HasKey("OwnedWithKeyId");
            modelBuilder.Entity<OwnerWithKeyedCollection>().OwnsMany(owner => owner.OwnedCollectionPrivateKey).HasKey("PrivateKey");

            // The suite leaves default values to the provider's fixture, and expects these.
            modelBuilder.Entity<AccessState>().HasData(new AccessState { AccessStateId = 1 });
            modelBuilder.Entity<AccessStateWithSentinel>().HasData(new AccessStateWithSentinel { AccessStateWithSentinelId = 1 });
            modelBuilder.Entity<Cruiser>().HasOne(c => c.UserState).WithMany(s => s.Users).HasForeignKey(c => c.IdUserState);
            modelBuilder.Entity<CruiserWithSentinel>().HasOne(c => c.UserState).WithMany(s => s.Users).HasForeignKey(c => c.IdUserState);
            modelBuilder.Entity<Cruiser>().Property(c => c.IdUserState).HasDefaultValue(1);
            modelBuilder.Entity<CruiserWithSentinel>().Property(c => c.IdUserState).HasDefaultValue(1).HasSentinel(667);
            modelBuilder.Entity<SomethingOfCategoryA>().Property<int>("CategoryId").HasDefaultValue(1);
            modelBuilder.Entity<SomethingOfCategoryB>().Property(s => s.CategoryId).HasDefaultValue(2);
            modelBuilder.Entity<CompositeKeyWith<int>>().Property(c => c.PrimaryGroup).HasDefaultValue(1).HasSentinel(1);
            modelBuilder.Entity<CompositeKeyWith<bool>>().Property(c => c.PrimaryGroup).HasDefaultValue(true);
            modelBuilder.Entity<CompositeKeyWith<bool?>>().Property(c => c.PrimaryGroup).HasDefaultValue(true);
        }
    }
}
