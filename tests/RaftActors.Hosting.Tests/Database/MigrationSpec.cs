using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.EntityFrameworkCore;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Database;

[Collection(VirtualTime.Name)]
public sealed class MigrationSpec
{
    [Fact]
    public async Task Nodes_that_start_minutes_apart_and_migrate_before_Akka_must_run_each_migration_and_the_seeding_once()
    {
        int seeded = 0;
        await using Blogs blogs = new()
        {
            Services = host => host.Services.AddHostedService<Migrating>().AddDbContextFactory<Pets>((services, options) => options
                .UseRaft(Blogs.Name)
                .UseAsyncSeeding(async (_, _, token) =>
                {
                    // Through a context of its own, as a UserManager from a new scope would.
                    await using Pets other = await services.GetRequiredService<IDbContextFactory<Pets>>().CreateDbContextAsync(token);
                    if (await other.CountAsync("Pets WHERE Name = 'seeded'") == 0)
                    {
                        await Blogs.WaitAsync(45);
                        seeded += await other.Database.ExecuteSqlRawAsync("INSERT INTO Pets VALUES (2, 'seeded', 1)", token);
                    }
                })),
        };

        Task first = Task.Run(() => blogs.Hosts.StartAsync(1));
        await Blogs.WaitAsync(120);
        Assert.False(first.IsCompleted);
        await Task.WhenAll(first, Task.Run(() => blogs.Hosts.StartAsync(2)), Task.Run(() => blogs.Hosts.StartAsync(3)));

        await using Pets pets = PetsOn(blogs, 3);
        Assert.Equal((1, 2), (seeded, await pets.CountAsync("Pets")));
        Assert.Equal(["20270101000001_Create", "20270101000002_RequireNames"], await pets.Database.GetAppliedMigrationsAsync());
        await blogs.AssertEqualStatesAsync();
    }

    [Fact]
    public async Task A_new_node_that_waits_in_its_migration_with_further_streams_must_be_able_to_replace_another()
    {
        await using VirtualHosts hosts = new(
            3,
            host => host.Services.AddHostedService<Migrating>().AddDbContextFactory<Pets>(options => options.UseRaft(Blogs.Name)),
            akka => akka.WithRaftStream<Account>("before").WithRaftStream<RaftDatabase>(Blogs.Name).WithRaftStream<Account>("after"))
        {
            Timeouts = HostCluster.ProductDefaults,
        };
        await hosts.StartAllAsync();
        await hosts.ElectAsync();
        await hosts.StopAsync(3);
        Task joining = Task.Run(() => hosts.StartAsync(4));
        await Blogs.WaitAsync(20);

        (int Code, string Output) run = await hosts.RunToolAsync(
            "nodes", "replace", "--id", "3", "--with", "4", "--address", hosts.Address(4),
            "--node", hosts.Address(1), "--system", hosts.Name);

        Assert.True(run.Code == 0, run.Output);
        await joining;
        await using Pets pets = await hosts[4].GetRequiredService<IDbContextFactory<Pets>>().CreateDbContextAsync();
        Assert.Equal(1, await pets.CountAsync("Pets"));
    }

    [Theory]
    [InlineData("INSERT INTO Owners VALUES (2, 'twin'), (3, 'twin')", "UNIQUE")]
    [InlineData("UPDATE Pets SET Name = 'stray'", "FOREIGN KEY")]
    public async Task A_migration_that_fails_after_it_has_rebuilt_a_table_must_change_nothing(string data, string error)
    {
        await using Blogs blogs = await StartAsync();
        await using Pets pets = PetsOn(blogs, 2);
        await pets.Database.MigrateAsync("20270101000001_Create");
        await pets.Database.ExecuteSqlRawAsync(data);
        ulong before = (await blogs.StreamOn(2).GetStatusAsync()).StateHash;

        SqliteException failure = await Assert.ThrowsAsync<SqliteException>(() => pets.Database.MigrateAsync());

        Assert.Contains(error, failure.Message, StringComparison.Ordinal);
        Assert.Equal(["20270101000002_RequireNames"], await pets.Database.GetPendingMigrationsAsync());
        Assert.Equal(before, (await blogs.StreamOn(2).GetStatusAsync()).StateHash);
        await pets.Database.ExecuteSqlRawAsync("DELETE FROM Owners WHERE Id > 1; UPDATE Pets SET Name = 'Rex'");
        await using Pets other = PetsOn(blogs, 3);
        await Task.Run(other.Database.Migrate);
        Assert.Equal(1, await pets.CountAsync("Pets"));
        await pets.Database.ExecuteSqlRawAsync("DELETE FROM Owners");
        Assert.Equal(0, await pets.CountAsync("Pets"));
        await blogs.AssertEqualStatesAsync();
    }

    [Fact]
    public async Task A_node_whose_database_is_up_to_date_must_migrate_without_a_write()
    {
        await using Blogs blogs = await StartAsync();
        await using Pets pets = PetsOn(blogs, 2);
        await pets.Database.MigrateAsync();
        await Blogs.WaitAsync(1);
        await blogs.StreamOn(await blogs.LeaderAsync()).EnterReadOnlyModeAsync();

        await pets.Database.MigrateAsync();

        Assert.False(await pets.Database.EnsureCreatedAsync());
    }

    [Fact]
    public async Task EnsureCreated_on_all_nodes_at_once_must_create_once_and_EnsureDeleted_must_drop_everything()
    {
        await using Blogs blogs = await StartAsync();

        bool[] created =
            await Task.WhenAll(blogs.Hosts.Founders.Select(node => blogs.UseAsync(node, db => db.Database.EnsureCreatedAsync())));
        await blogs.AddAsync(1, "a", posts: 1);
        await blogs.UseAsync(
            1, db => db.Database.ExecuteSqlRawAsync("CREATE VIRTUAL TABLE words USING fts5(text); CREATE VIEW v AS SELECT 1"));

        Assert.Single(created, hasCreated => hasCreated);
        Assert.True(await blogs.UseAsync(2, db => db.Database.EnsureDeletedAsync()));
        Assert.True(await blogs.UseAsync(3, db => db.Database.EnsureCreatedAsync()));
        Assert.Equal(1, (await blogs.AddAsync(1, "a")).Id);
        await blogs.AssertEqualStatesAsync();
    }

    private static Pets PetsOn(Blogs blogs, int node) => blogs.Hosts[node].GetRequiredService<IDbContextFactory<Pets>>().CreateDbContext();

    private static async Task<Blogs> StartAsync()
    {
        Blogs blogs = new() { Services = host => host.Services.AddDbContextFactory<Pets>(options => options.UseRaft(Blogs.Name)) };
        await blogs.Hosts.StartAllAsync();
        return blogs;
    }

    private sealed class Migrating(IDbContextFactory<Pets> contexts) : IHostedService
    {
        public async Task StartAsync(CancellationToken cancellationToken)
        {
            await using Pets pets = await contexts.CreateDbContextAsync(cancellationToken);
            await pets.Database.MigrateAsync(cancellationToken);
        }

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }

    private sealed class Pets(DbContextOptions<Pets> options) : DbContext(options)
    {
        public Task<int> CountAsync(string rows) =>
            Database.SqlQueryRaw<int>(string.Concat("SELECT count(*) AS Value FROM ", rows)).SingleAsync();
    }

    [DbContext(typeof(Pets))]
    [Migration("20270101000001_Create")]
    private sealed class Create : Migration
    {
        protected override void Up(MigrationBuilder migrationBuilder) => migrationBuilder.Sql("""
            CREATE TABLE Owners (Id INTEGER PRIMARY KEY, Name TEXT);
            CREATE TABLE Pets (Id INTEGER PRIMARY KEY, Name TEXT, Owner INTEGER REFERENCES Owners ON DELETE CASCADE);
            INSERT INTO Owners VALUES (1, 'Ann');
            INSERT INTO Pets VALUES (1, 'Rex', 1);
            """);
    }

    /// <summary>It rebuilds a table as EF Core does, with foreign keys turned off outside of the transaction.</summary>
    [DbContext(typeof(Pets))]
    [Migration("20270101000002_RequireNames")]
    private sealed class RequireNames : Migration
    {
        protected override void Up(MigrationBuilder migrationBuilder)
        {
            migrationBuilder.Sql("CREATE TABLE Next (Id INTEGER PRIMARY KEY, Name TEXT NOT NULL); INSERT INTO Next SELECT * FROM Owners;");
            migrationBuilder.Sql("PRAGMA foreign_keys = 0;", suppressTransaction: true);
            migrationBuilder.Sql("DROP TABLE Owners; ALTER TABLE Next RENAME TO Owners;");
            migrationBuilder.Sql("PRAGMA foreign_keys = 1;", suppressTransaction: true);
            migrationBuilder.Sql("UPDATE Pets SET Owner = 99 WHERE Name = 'stray';");
            migrationBuilder.Sql("CREATE UNIQUE INDEX ByName ON Owners (Name);");
        }
    }
}
