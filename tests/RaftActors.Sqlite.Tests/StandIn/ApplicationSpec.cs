using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Storage;
using RaftActors.EntityFrameworkCore;

namespace RaftActors.Sqlite.Tests.StandIn;

/// <summary>Uses each service of EF Core that <c>UseRaft</c> replaces. <c>NextEfCoreSpec</c> runs it on the next major version.</summary>
public sealed class ApplicationSpec(DatabaseNode node) : IClassFixture<DatabaseNode>
{
    [Fact]
    public async Task Migrations_must_rebuild_a_table_and_be_reverted()
    {
        await using Garden garden = Open();
        await garden.Database.EnsureDeletedAsync();
        await garden.Database.MigrateAsync("20260101000000_Beds");
        await garden.Database.ExecuteSqlAsync($"INSERT INTO Beds (Name) VALUES (NULL)");

        await garden.Database.MigrateAsync("20260102000000_Names");

        Assert.Equal(["20260101000000_Beds", "20260102000000_Names"], await garden.Database.GetAppliedMigrationsAsync());
        Assert.Equal("unnamed", (await garden.Beds.SingleAsync()).Name);
        garden.GetService<IMigrator>().Migrate(Migration.InitialDatabase);
        Assert.Empty(garden.Database.GetAppliedMigrations());
    }

    [Fact]
    public async Task Migrating_without_a_target_must_apply_what_is_pending()
    {
        await using Garden garden = Open();
        await garden.Database.EnsureDeletedAsync();

        await garden.Database.MigrateAsync();
        await garden.Database.MigrateAsync();

        Assert.Empty(await garden.Database.GetPendingMigrationsAsync());
        Assert.Contains("20260102000000_Names", garden.GetService<IMigrator>().GenerateScript(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Save_must_pass_generated_keys_on_and_be_atomic()
    {
        await using Garden garden = await CreateAsync();
        Bed bed = garden.Add(new Bed { Name = "north", Plants = { new() { Price = 1.25m }, new() { Price = 2.5m } } }).Entity;
        Assert.Equal(3, await garden.SaveChangesAsync());

        garden.Add(new Bed { Name = "south" });
        garden.Remove(new Plant { Id = 99 });
        await Assert.ThrowsAsync<DbUpdateConcurrencyException>(() => garden.SaveChangesAsync());

        Assert.Equal(3.75m, await garden.Set<Plant>().Where(plant => plant.BedId == bed.Id).SumAsync(plant => plant.Price));
        Assert.Equal(2, Assert.Single(garden.Beds.AsNoTracking().Include(b => b.Plants).AsSplitQuery()).Plants.Count);
    }

    [Fact]
    public async Task Transaction_must_commit_saves_and_bulk_updates_up_to_a_savepoint()
    {
        await using Garden garden = await CreateAsync();
        await using (IDbContextTransaction transaction = await garden.Database.BeginTransactionAsync())
        {
            garden.AddRange(new Bed { Name = "east" }, new Bed { Name = "west" });
            await garden.SaveChangesAsync();
            await garden.Beds.Where(bed => bed.Name == "east").ExecuteUpdateAsync(set => set.SetProperty(bed => bed.Name, "far east"));
            await transaction.CreateSavepointAsync("planted");
            Assert.Equal(2, await garden.Beds.ExecuteDeleteAsync());
            await transaction.RollbackToSavepointAsync("planted");
            await transaction.CommitAsync();
        }

        Assert.Equal(["far east", "west"], await garden.Beds.Select(bed => bed.Name).OrderBy(name => name).ToListAsync());
    }

    private Garden Open() => new(node.Options().UseRaft(DatabaseNode.Name).Options);

    private async Task<Garden> CreateAsync()
    {
        Garden garden = Open();
        await garden.Database.EnsureDeletedAsync();
        Assert.True(await garden.Database.EnsureCreatedAsync());
        return garden;
    }

    public sealed class Garden(DbContextOptions options) : DbContext(options)
    {
        public DbSet<Bed> Beds => Set<Bed>();

        // The migrations have no snapshot of the model.
        protected override void OnConfiguring(DbContextOptionsBuilder optionsBuilder) => optionsBuilder.ConfigureWarnings(
            warnings => warnings.Ignore(Microsoft.EntityFrameworkCore.Diagnostics.RelationalEventId.PendingModelChangesWarning));
    }

    public sealed class Bed
    {
        public int Id { get; set; }

        public string Name { get; set; } = "";

        public List<Plant> Plants { get; } = [];
    }

    public sealed class Plant
    {
        public int Id { get; set; }

        public int BedId { get; set; }

        public decimal Price { get; set; }
    }

    [DbContext(typeof(Garden))]
    [Migration("20260101000000_Beds")]
    public sealed class AddBeds : Migration
    {
        protected override void Up(MigrationBuilder migrationBuilder) =>
            migrationBuilder.Sql("CREATE TABLE Beds (Id INTEGER PRIMARY KEY, Name TEXT)");

        protected override void Down(MigrationBuilder migrationBuilder) => migrationBuilder.DropTable("Beds");
    }

    [DbContext(typeof(Garden))]
    [Migration("20260102000000_Names")]
    public sealed class RequireNames : Migration
    {
        protected override void Up(MigrationBuilder migrationBuilder) =>
            migrationBuilder.AlterColumn<string>("Name", "Beds", "TEXT", nullable: false, defaultValue: "unnamed", oldNullable: true);

        protected override void Down(MigrationBuilder migrationBuilder) => migrationBuilder.Sql("DELETE FROM Beds");

        protected override void BuildTargetModel(ModelBuilder modelBuilder) => modelBuilder.Entity("Bed", bed =>
        {
            bed.Property<int>("Id").HasColumnType("INTEGER");
            bed.Property<string>("Name").IsRequired().HasColumnType("TEXT");
            bed.HasKey("Id");
            bed.ToTable("Beds");
        });
    }
}
