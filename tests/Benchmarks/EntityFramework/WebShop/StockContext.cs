using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;

namespace WebShop;

/// <summary>The application's database, and three ways to add one to an item's count. Each returns the new count.</summary>
internal sealed class StockContext(DbContextOptions<StockContext> options) : DbContext(options)
{
    public DbSet<Item> Items => Set<Item>();

    public async Task<int> AddInTransactionAsync(int id, Action? beforeCommit = null)
    {
        await using IDbContextTransaction transaction = await Database.BeginTransactionAsync();
        int count = ++(await Items.FindAsync(id))!.Count;
        await SaveChangesAsync();
        beforeCommit?.Invoke();
        await transaction.CommitAsync();
        return count;
    }

    public int AddBlocking(int id)
    {
        int count = ++Items.Find(id)!.Count;
        SaveChanges();
        return count;
    }

    public int AddWithResult(int id)
    {
        int count = ++Items.Find(id)!.Count;
        _ = SaveChangesAsync().Result;
        return count;
    }

    protected override void OnModelCreating(ModelBuilder modelBuilder) =>
        modelBuilder.Entity<Item>().HasData(Enumerable.Range(1, 200).Select(id => new Item { Id = id }));
}

internal sealed class Item
{
    public int Id { get; set; }

    public int Count { get; set; }

    public byte[]? Picture { get; set; }
}
