using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Design;

namespace Orders;

public class ShopContext(DbContextOptions<ShopContext> options) : DbContext(options)
{
    public DbSet<Order> Orders => Set<Order>();
}

[Index(nameof(Number), IsUnique = true)]
public class Order
{
    public Guid Id { get; set; }

    public required string Number { get; set; }

    public DateTime PlacedAt { get; set; }

    public List<Line> Lines { get; set; } = [];
}

public class Line
{
    public int Id { get; set; }

    public Guid OrderId { get; set; }

    public decimal Price { get; set; }
}

// Only for dotnet ef.
public class ShopContextFactory : IDesignTimeDbContextFactory<ShopContext>
{
    public ShopContext CreateDbContext(string[] args) =>
        new(new DbContextOptionsBuilder<ShopContext>().UseSqlite("Data Source=:memory:").Options);
}
