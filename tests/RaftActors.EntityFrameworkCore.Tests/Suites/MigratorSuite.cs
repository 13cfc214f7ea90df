using System.Data.Common;
using Microsoft.EntityFrameworkCore.Migrations;

namespace RaftActors.EntityFrameworkCore.Tests.Suites;

/// <summary>Applying and reverting migrations: in parallel, within a transaction, and as generated scripts.</summary>
public abstract class MigratorSuite<TTarget>(MigratorSuite<TTarget>.Model fixture)
    : MigrationsInfrastructureTestBase<MigratorSuite<TTarget>.Model>(fixture)
    where TTarget : Target, new()
{
    /// <summary>The suite's own does not await its transaction, which works only where beginning one never waits.</summary>
    public override async Task Can_apply_two_migrations_in_transaction_async()
    {
        await using DbContext context = Fixture.CreateContext();
        await context.Database.EnsureDeletedAsync();
        await using (await context.Database.BeginTransactionAsync())
        {
            await context.Database.MigrateAsync("Migration1");
            await context.Database.MigrateAsync("Migration2");
            Assert.Equal(2, (await context.Database.GetAppliedMigrationsAsync()).Count());
        }

        Assert.Empty(await context.Database.GetAppliedMigrationsAsync());
        Assert.Contains(Fixture.TestSqlLoggerFactory.Log, line => line.Id == RelationalEventId.MigrationsUserTransactionWarning);
    }

    // The suite leaves these four and their snapshots to the provider. They use no database, so the suite's one table serves for all.
    public override void Can_diff_against_2_2_model() => DiffSnapshotOf("2.2.4");

    public override void Can_diff_against_2_1_ASP_NET_Identity_model() => DiffSnapshotOf("2.1.0");

    public override void Can_diff_against_2_2_ASP_NET_Identity_model() => DiffSnapshotOf("2.2.0");

    public override void Can_diff_against_3_0_ASP_NET_Identity_model() => DiffSnapshotOf("3.0.0");

    /// <summary>The suite sleeps here until the database is deleted. Both of ours are deleted at once.</summary>
    protected override void GiveMeSomeTime(DbContext db) => Assert.False(db.GetService<IRelationalDatabaseCreator>().Exists());

    protected override async Task GiveMeSomeTimeAsync(DbContext db) =>
        Assert.False(await db.GetService<IRelationalDatabaseCreator>().ExistsAsync());

    protected override async Task ExecuteSqlAsync(string value)
    {
        await using DbContext context = Fixture.CreateContext();
        await using DbCommand command = context.Database.GetDbConnection().CreateCommand();
        command.CommandText = value;
        await context.Database.OpenConnectionAsync();
        await command.ExecuteNonQueryAsync();
        await context.Database.CloseConnectionAsync();
    }

    private void DiffSnapshotOf(string version)
    {
        using DbContext context = Fixture.CreateContext();
        DiffSnapshot(new Snapshot(version), context);
    }

    public sealed class Model : MigrationsInfrastructureFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => new TTarget();
    }

    private sealed class Snapshot(string version) : ModelSnapshot
    {
        protected override void BuildModel(ModelBuilder modelBuilder) =>
            modelBuilder.HasAnnotation("ProductVersion", version).Entity("Foo", foo =>
            {
                foo.Property<int>("Id").ValueGeneratedOnAdd();
                foo.Property<int>("Bar");
                foo.Property<string>("Description");
                foo.HasKey("Id");
                foo.ToTable("Table1");
            });
    }
}
