using Microsoft.EntityFrameworkCore.Storage;

namespace Shop;

/// <summary>An endpoint with a transaction around each request. It returns a random order, and adds a line to one in ten.</summary>
internal sealed class WebOrders
{
    private long _addedLines;

    /// <summary>How many it has committed. The load generator cannot count them, because it abandons its last requests.</summary>
    public long AddedLines => Interlocked.Read(ref _addedLines);

    public async Task<Order> ServeAsync(ShopContext db)
    {
        await using IDbContextTransaction transaction = await db.Database.BeginTransactionAsync();
        int key = ShopHost.AnyKey();
        Order order = ShopHost.Checked(await db.Orders.FindAsync(key), key);
        if (Random.Shared.Next(10) == 0)
        {
            order.Lines.Add(new OrderLine { Product = $"Product {key}", Quantity = 1 });
        }

        int rows = await db.SaveChangesAsync();
        await transaction.CommitAsync();
        Interlocked.Add(ref _addedLines, rows);
        return order;
    }
}
