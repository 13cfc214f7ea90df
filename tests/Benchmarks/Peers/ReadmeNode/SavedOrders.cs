using RaftActors;

namespace Peers;

/// <summary>Keeps the amounts of the last 50,000 orders, and takes snapshots of them with the default settings.</summary>
public sealed class SavedOrders : IStateMachine<Order>, IApply<Order, long>, IAnswer<Total, long>, ISnapshotOf<SavedOrders.State>
{
    private const int Retained = 50_000;

    private Dictionary<long, long> _amounts = [];
    private long _count;

    public long Apply(Order command)
    {
        _amounts[_count % Retained] = command.Amount;
        return ++_count;
    }

    public long Answer(Total query) => _count;

    public State Save() => new(_count, _amounts);

    public void Load(State state) => (_count, _amounts) = state;

    public sealed record State(long Count, Dictionary<long, long> Amounts);
}
