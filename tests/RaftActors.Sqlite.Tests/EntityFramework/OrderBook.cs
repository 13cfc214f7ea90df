using Dapper;

namespace RaftActors.Sqlite.Tests.EntityFramework;

internal interface IOrdersCommand;

internal sealed record PlaceOrders(string[] Numbers, decimal[] Prices, int PayWithinSeconds) : IOrdersCommand, ICommand<Guid[]>;

internal sealed record ExpireOrder(string Number) : IOrdersCommand;

internal sealed record OrderPlaced(Guid Id, string Number) : IRaftEvent;

internal sealed record OrderExpired(string Number) : IRaftEvent;

/// <summary>The folder with what <c>dotnet ef migrations script --no-transactions</c> prints for each version.</summary>
internal sealed record MigrationScripts(string Folder);

/// <summary>The <c>DbContextStateMachine</c> of <c>e00540db-orders.tar.gz</c>, ported by the steps of the changelog.</summary>
internal sealed class OrderBook(MigrationScripts scripts)
    : SqliteStateMachine, IStateMachine<IOrdersCommand>, ITimedApply<PlaceOrders, Guid[]>, ITimedApply<ExpireOrder>
{
    public override int StateMachineVersion => 2;

    public override void OnVersionRaised(int previous, int current)
    {
        for (int version = previous + 1; version <= current; version++)
        {
            Connection.Execute(File.ReadAllText(Path.Combine(scripts.Folder, $"{version}.sql")));
        }
    }

    public Guid[] Apply(PlaceOrders command, IApplyContext context)
    {
        // The keys are generated in the order of Add, and the rows of a table are inserted in the order of their keys.
        OrderPlaced[] orders = Array.ConvertAll(command.Numbers, number => new OrderPlaced(NewGuid(), number));
        Connection.Execute(
            "INSERT INTO Orders (Id, Number, PlacedAt) VALUES (@Id, @Number, @At)",
            orders.OrderBy(order => order.Id).Select(order => new { order.Id, order.Number, At = context.Now.UtcDateTime }));
        foreach (OrderPlaced order in orders)
        {
            Connection.Execute(
                "INSERT INTO Line (OrderId, Price) VALUES (@Id, @price)", command.Prices.Select(price => new { order.Id, price }));
            context.Emit(order);
            if (command.PayWithinSeconds > 0)
            {
                context.Schedule(order.Number, new ExpireOrder(order.Number), TimeSpan.FromSeconds(command.PayWithinSeconds));
            }
        }

        return Array.ConvertAll(orders, order => order.Id);
    }

    public void Apply(ExpireOrder command, IApplyContext context)
    {
        Connection.Execute("UPDATE Orders SET State = 'expired' WHERE Number = @Number", command);
        context.Emit(new OrderExpired(command.Number));
    }
}
