using RaftActors;
using RaftActors.EntityFrameworkCore;

namespace Orders;

public interface IShopCommand;
public sealed record Place(string Number, decimal[] Prices) : IShopCommand, ICommand<Guid>;
public sealed record Revenue : IQuery<decimal>;

public sealed class Shop : DbContextStateMachine<ShopContext>, IStateMachine<IShopCommand>,
    ITimedApply<Place, Guid>, IAnswer<Revenue, decimal>
{
    protected override Dictionary<int, string> Migrations => new() { [1] = "Initial" };

    public Guid Apply(Place command, IApplyContext context)
    {
        Order order = new() { Number = command.Number, PlacedAt = context.Now.UtcDateTime };
        order.Lines.AddRange(command.Prices.Select(price => new Line { Price = price }));
        Db.Orders.Add(order);
        Db.SaveChanges(); // a duplicate number rejects the command
        return order.Id; // the same on all members
    }

    public decimal Answer(Revenue query) => Db.Orders.SelectMany(order => order.Lines).Sum(line => line.Price);
}
