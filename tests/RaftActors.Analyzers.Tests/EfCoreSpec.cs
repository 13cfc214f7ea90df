namespace RaftActors.Analyzers.Tests;

/// <summary>EF Core on the member's own database, and on others.</summary>
[Trait("Tier", "Quick")]
public sealed class EfCoreSpec
{
    private const string Model = """
        using Microsoft.EntityFrameworkCore;
        record Place(string Name) : ICommand<int>;
        class Order { public int Id; public string Name; public DateTime At; }
        class ShopContext(DbContextOptions options) : DbContext(options) { public DbSet<Order> Orders => Set<Order>(); }
        class Crm(DbContextOptions options) : DbContext(options) { public DbSet<Order> Orders { get; set; } }

        """;

    [Fact]
    public Task Only_other_databases_and_what_is_not_SQL_must_be_reported() => Sample.CheckAsync(Model + """
        class Repository(ShopContext db) { public int Count() => db.Orders.Count() + Do(db); int Do(DbContext c) => c.SaveChanges(); }
        class Shop(Crm crm) : SqliteStateMachine, IStateMachine<Place>, IApply<Place, int>
        {
            public override void OnVersionRaised(int previous, int current) { }
            public int Apply(Place c)
            {
                using ShopContext db = new(new DbContextOptionsBuilder().UseSqlite(Connection).Options); // RAFT002
                db.Orders.Add(new Order { Name = NewGuid().ToString() });
                db.Database.ExecuteSql($"DELETE FROM Orders WHERE At < {DateTime.UnixEpoch}");
                db.SaveChangesAsync().GetAwaiter().GetResult();
                Order first = db.Orders.FirstAsync().Result;
                _ = db.Orders.Where(o => o.Name.ToUpper().StartsWith(c.Name) && o.At < DateTime.UtcNow).OrderBy(o => o.Name).ToList();
                _ = (from o in db.Orders where o.Name.EndsWith("x") orderby o.Name select o).ToList();
                _ = db.Orders.AsEnumerable().OrderBy(o => o.Name).ToList(); // RAFT005
                _ = db.Orders.Select(o => Guid.NewGuid()).ToList(); // RAFT002
                first.At = DateTime.UtcNow; // RAFT001
                crm.Orders.Add(first); // RAFT007
                crm.SaveChanges(); // RAFT007
                return new Repository(db).Count();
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
