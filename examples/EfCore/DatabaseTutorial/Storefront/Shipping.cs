using Microsoft.EntityFrameworkCore;

namespace Storefront;

/// <summary>Ships the open orders, once a second.</summary>
public sealed partial class Shipping(IServiceScopeFactory scopes, ILogger<Shipping> log) : BackgroundService
{
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using PeriodicTimer timer = new(TimeSpan.FromSeconds(1));
        while (await timer.WaitForNextTickAsync(stoppingToken))
        {
            await using AsyncServiceScope scope = scopes.CreateAsyncScope();
            ShopDb db = scope.ServiceProvider.GetRequiredService<ShopDb>();
            foreach (Order order in await db.Orders.Where(order => !order.IsShipped).ToListAsync(stoppingToken))
            {
                order.IsShipped = true;
                await db.SaveChangesAsync(stoppingToken);
                LogShipped(order.Id);
            }
        }
    }

    [LoggerMessage(LogLevel.Information, "Shipped order {Id}.")]
    private partial void LogShipped(int id);
}
