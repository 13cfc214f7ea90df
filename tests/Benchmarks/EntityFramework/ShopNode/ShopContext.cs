using Microsoft.EntityFrameworkCore;

namespace Shop;

/// <summary>A schema of 100 tables, as a grown application has. The loads use only the orders and their lines.</summary>
internal sealed class ShopContext(DbContextOptions<ShopContext> options) : DbContext(options)
{
    public static IEnumerable<string> NoteTables => Enumerable.Range(1, 98).Select(static number => $"Notes{number}");

    public DbSet<Order> Orders => Set<Order>();

    public DbSet<OrderLine> Lines => Set<OrderLine>();

    protected override void OnModelCreating(ModelBuilder modelBuilder)
    {
        foreach (string table in NoteTables)
        {
            modelBuilder.SharedTypeEntity<Note>(table).HasIndex(note => note.Author);
        }
    }
}

internal sealed class Note
{
    public int Id { get; set; }

    public required string Author { get; set; }

    public required string Title { get; set; }

    public string? Text { get; set; }

    public DateTime WrittenAt { get; set; }

    public bool IsArchived { get; set; }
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
