using Microsoft.EntityFrameworkCore;

namespace RaftActors.Sqlite.Tests.EntityFramework.Next;

/// <summary>Renames a table and a column, drops a column, and adds one of everything.</summary>
public class CrmContext(DbContextOptions options) : DbContext(options)
{
    public DbSet<Customer> Customers => Set<Customer>();

    public DbSet<Order> Purchases => Set<Order>();

    protected override void OnModelCreating(ModelBuilder modelBuilder)
    {
        modelBuilder.Entity<Customer>(customer =>
        {
            customer.HasData(new Customer { Id = 1, FullName = "house" });
            customer.HasIndex(c => c.FullName).IsUnique();
            customer.HasQueryFilter(c => !c.IsDeleted);
            customer.HasMany(c => c.Tags).WithMany();
            customer.OwnsOne(c => c.Address);
        });
        modelBuilder.Entity<Order>(order =>
        {
            order.OwnsOne(o => o.Details).ToJson();
            order.ComplexProperty(o => o.Size);
            order.ToTable(table => table.HasCheckConstraint("positive", "ef_compare(Total, '0.0') > 0"));
        });
        modelBuilder.Entity<RushOrder>();
        modelBuilder.Entity<Tag>().HasData(new Tag { Id = "vip" });
    }
}

public class Customer
{
    public int Id { get; set; }

    public string FullName { get; set; } = "";

    public bool IsDeleted { get; set; }

    public Address? Address { get; set; }

    public Tag? Favorite { get; set; }

    public List<Tag> Tags { get; } = [];

    public List<Order> Orders { get; } = [];
}

public class Address
{
    public int Zip { get; set; }
}

public class Tag
{
    public string Id { get; set; } = "";
}

public class Order
{
    public Guid Id { get; set; }

    public int CustomerId { get; set; }

    public decimal Total { get; set; }

    public Details Details { get; set; } = new();

    public Size Size { get; set; } = new();
}

public class RushOrder : Order
{
    public int Hours { get; set; }
}

public class Size
{
    public int Grams { get; set; }
}

public class Details
{
    public string Note { get; set; } = "";

    public bool IsGift { get; set; }
}
