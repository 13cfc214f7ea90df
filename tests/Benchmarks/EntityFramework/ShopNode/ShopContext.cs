using Microsoft.EntityFrameworkCore;

namespace Shop;

internal sealed class ShopContext(DbContextOptions<ShopContext> options) : DbContext(options)
{
    public DbSet<Order> Orders => Set<Order>();

    public DbSet<OrderLine> Lines => Set<OrderLine>();
}

internal sealed class Order
{
    public int Id { get; set; }

    public required string Customer { get; set; }

    public required string Address { get; set; }

    public decimal Total { get; set; }

    public DateTime PlacedAt { get; set; }

    public int Revision { get; set; }

    public List<OrderLine> Lines { get; } = [];
}

internal sealed class OrderLine
{
    public int Id { get; set; }

    public int OrderId { get; set; }

    public required string Product { get; set; }

    public int Quantity { get; set; }
}
