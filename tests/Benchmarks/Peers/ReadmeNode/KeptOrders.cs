using RaftActors;

namespace Peers;

/// <summary>Keeps every order, so its snapshot is as large as all that was written.</summary>
public sealed class KeptOrders : IStateMachine<Order>, IApply<Order, long>, IAnswer<Total, long>, ISnapshotOf<List<Order>>
{
    private List<Order> _orders = [];

    public long Apply(Order command)
    {
        _orders.Add(command);
        return _orders.Count;
    }

    public long Answer(Total query) => _orders.Count;

    public List<Order> Save() => _orders;

    public void Load(List<Order> state) => _orders = state;
}
