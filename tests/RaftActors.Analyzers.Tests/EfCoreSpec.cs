namespace RaftActors.Analyzers.Tests;

/// <summary>EF Core on the member's own database, and on others.</summary>
[Trait("Tier", "Quick")]
public sealed class EfCoreSpec
{
    private const string Model = """
        using Microsoft.EntityFrameworkCore;
        using Microsoft.EntityFrameworkCore.ChangeTracking;
        using Microsoft.EntityFrameworkCore.Diagnostics;
        using Microsoft.EntityFrameworkCore.Infrastructure;
        using Microsoft.EntityFrameworkCore.Migrations;
        using Microsoft.EntityFrameworkCore.ValueGeneration;
        using RaftActors.EntityFrameworkCore;
        record Place(string Name) : ICommand<int>;
        class Order { public int Id; public string Name; public DateTime At; public HashSet<Order> Parts = []; }
        class ShopContext(DbContextOptions options) : DbContext(options) { public DbSet<Order> Orders => Set<Order>(); }
        class Crm(DbContextOptions options) : DbContext(options) { public DbSet<Order> Orders { get; set; } }

        """;

    [Fact]
    public Task Only_other_databases_and_what_is_not_SQL_must_be_reported() => Sample.CheckAsync(Model + """
        class Repository(ShopContext db) { public int Count() => db.Orders.Count() + Do(db); int Do(DbContext c) => c.SaveChanges(); }
        class Shop(Crm crm, ShopContext injected, IDbContextFactory<ShopContext> factory)
            : DbContextStateMachine<ShopContext>, IStateMachine<Place>, IApply<Place, int>
        {
            public int Apply(Place c)
            {
                Db.Orders.Add(new Order { Name = c.Name });
                Db.Database.ExecuteSql($"DELETE FROM Orders WHERE At < {DateTime.UnixEpoch}");
                Db.SaveChangesAsync().GetAwaiter().GetResult();
                Order first = Db.Orders.FirstAsync().Result;
                foreach (Order part in Db.Orders.First().Parts) { Db.Add(new Order { Name = part.Name }); }
                _ = Db.Orders.Where(o => o.Name.ToUpper().StartsWith(c.Name) && o.At < DateTime.UtcNow).OrderBy(o => o.Name).ToList();
                _ = (from o in Db.Orders where o.Name.EndsWith("x") orderby o.Name select o).ToList();
                _ = Db.Orders.AsEnumerable().OrderBy(o => o.Name).ToList(); // RAFT005
                _ = Db.Orders.Select(o => Guid.NewGuid()).ToList(); // RAFT002
                first.At = DateTime.UtcNow; // RAFT001
                crm.Orders.Add(first); // RAFT007
                crm.SaveChanges(); // RAFT007
                injected.Add(first); // RAFT007
                using ShopContext made = factory.CreateDbContext(); // RAFT007
                using ShopContext own = new(new DbContextOptionsBuilder().UseSqlite("Data Source=x").Options); // RAFT007
                return new Repository(Db).Count();
            }
        }
        class Codes : ValueGenerator<Guid>
        {
            public override bool GeneratesTemporaryValues => false;
            public override Guid Next(EntityEntry entry) => Guid.NewGuid(); // RAFT002
        }
        class Audit : SaveChangesInterceptor
        {
            public override InterceptionResult<int> SavingChanges(DbContextEventData data, InterceptionResult<int> result)
            {
                data.Context.ChangeTracker.Entries<Order>().First().Entity.At = DateTime.UtcNow; // RAFT001
                return result;
            }
        }
        [DbContext(typeof(ShopContext))]
        class Seed : Migration
        {
            protected override void Up(MigrationBuilder b) => b.InsertData("Orders", "At", DateTime.UtcNow); // RAFT001
        }
        [DbContext(typeof(Crm))]
        class OtherSeed : Migration { protected override void Up(MigrationBuilder b) => b.InsertData("Orders", "At", DateTime.UtcNow); }
        """);

    [Fact]
    public Task Replicated_time_must_not_be_reported() => Sample.CheckAsync(Model + """
        class Shop(TimeProvider injected) : DbContextStateMachine<ShopContext>, IStateMachine<Place>, IApply<Place, int>
        {
            protected override ShopContext CreateContext(DbContextOptions<ShopContext> options, int version) =>
                new(new DbContextOptionsBuilder(options).AddInterceptors(new Audit(ReplicatedTime)).Options);
            public int Apply(Place c)
            {
                Db.Add(new Order { At = ReplicatedTime.GetUtcNow().UtcDateTime });
                Db.Add(new Order { At = injected.GetUtcNow().UtcDateTime }); // RAFT001
                return Db.SaveChanges();
            }
        }
        class Audit(TimeProvider clock) : SaveChangesInterceptor
        {
            public override InterceptionResult<int> SavingChanges(DbContextEventData data, InterceptionResult<int> result)
            {
                Order order = data.Context.ChangeTracker.Entries<Order>().First().Entity;
                order.At = clock.GetUtcNow().UtcDateTime;
                order.At = TimeProvider.System.GetUtcNow().UtcDateTime; // RAFT001
                return result;
            }
        }
        """);

    [Fact]
    public Task Context_on_a_plain_connection_must_be_reported_once_for_its_keys() => Sample.CheckAsync(Model + """
        class Shop(Crm crm) : SqliteStateMachine, IStateMachine<Place>, IApply<Place, int>
        {
            public override void OnVersionRaised(int previous, int current) { }
            ShopContext Open() => new(new DbContextOptionsBuilder().UseSqlite(Connection).Options); // RAFT002
            public int Apply(Place c)
            {
                using ShopContext db = Open();
                db.Orders.Add(new Order());
                crm.SaveChanges(); // RAFT007
                return db.SaveChanges();
            }
        }
        """);
}
