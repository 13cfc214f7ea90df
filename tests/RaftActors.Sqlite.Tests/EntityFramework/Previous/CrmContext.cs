using Microsoft.EntityFrameworkCore;

namespace RaftActors.Sqlite.Tests.EntityFramework.Previous;

/// <summary>The model from which the first migration was generated.</summary>
public class CrmContext(DbContextOptions options) : DbContext(options)
{
    public DbSet<Customer> Customers => Set<Customer>();

    public DbSet<Order> Orders => Set<Order>();

    protected override void OnModelCreating(ModelBuilder modelBuilder)
    {
        modelBuilder.Entity<Customer>().HasData(new Customer { Id = 1, Name = "house" });
        modelBuilder.Entity<Order>().OwnsOne(order => order.Details).ToJson();
    }
}

public class Customer
{
    public int Id { get; set; }

    public string Name { get; set; } = "";

    public double? Fax { get; set; }

    public List<Order> Orders { get; } = [];
}

public class Order
{
    public Guid Id { get; set; }

    public int CustomerId { get; set; }

    public decimal Total { get; set; }

    public Details Details { get; set; } = new();
}

public class Details
{
    public string Note { get; set; } = "";
}
