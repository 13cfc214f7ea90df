using System.Collections.Immutable;
using RaftActors;

namespace LargeState;

/// <summary>Orders in memory.</summary>
public abstract class OrderBook<TState, TOrder>(TState empty)
    : IStateMachine<IOrderCommand>, ISnapshotOf<TState>, IApply<Change, bool>, IApply<Fill, bool>, IApply<MoveItem, bool>,
    IAnswer<LastId, long>, IAnswer<ItemCount, long>
    where TState : IReadOnlyDictionary<int, TOrder>
{
    protected TState Orders { get; set; } = empty;

    public bool Apply(Change command)
    {
        Put(command.Id, command.Order);
        return true;
    }

    public bool Apply(Fill command)
    {
        Random random = new(command.FirstId);
        for (int i = 0; i < command.Count; i++)
        {
            Put(command.FirstId + i, Order.From(random));
        }

        return true;
    }

    public bool Apply(MoveItem command)
    {
        AddItems(command.From, -1);
        AddItems(command.To, 1);
        return true;
    }

    public long Answer(ItemCount query) => Orders.Values.Sum(order => (long)Read(order).Items);

    public long Answer(LastId query) => Orders.Count;

    public TState Save() => Orders;

    public void Load(TState state) => Orders = state;

    protected abstract Order Read(TOrder stored);

    protected abstract void Put(int id, Order order);

    private void AddItems(int id, int count)
    {
        Order order = Read(Orders[id]);
        Put(id, order with { Items = order.Items + count });
    }
}

public sealed class RecordOrders() : OrderBook<Dictionary<int, Order>, Order>([])
{
    protected override Order Read(Order stored) => stored;

    protected override void Put(int id, Order order) => Orders[id] = order;
}

public sealed class SortedOrders() : OrderBook<SortedDictionary<int, Order>, Order>([])
{
    protected override Order Read(Order stored) => stored;

    protected override void Put(int id, Order order) => Orders[id] = order;
}

/// <summary>As the template teaches. A command that throws is undone by keeping the earlier reference.</summary>
public sealed class ImmutableOrders() : OrderBook<ImmutableDictionary<int, Order>, Order>([])
{
    protected override Order Read(Order stored) => stored;

    protected override void Put(int id, Order order) => Orders = Orders.SetItem(id, order);
}

/// <summary>Changes its orders in place, so a snapshot can share only their strings with the live state.</summary>
public sealed class MutableOrders() : OrderBook<Dictionary<int, MutableOrder>, MutableOrder>([])
{
    protected override Order Read(MutableOrder stored) => new(stored.Customer, stored.Total, stored.Items, stored.Address);

    protected override void Put(int id, Order order)
    {
        if (!Orders.TryGetValue(id, out MutableOrder? stored))
        {
            Orders[id] = stored = new MutableOrder();
        }

        (stored.Customer, stored.Total, stored.Items, stored.Address) = order;
    }
}

public sealed class MutableOrder
{
    public string Customer { get; set; } = "";

    public decimal Total { get; set; }

    public int Items { get; set; }

    public string Address { get; set; } = "";
}
