using RaftActors;

namespace Peers;

public sealed record Order(long Customer, long Amount, string Text) : ICommand<long>;

public sealed record Total : IQuery<long>;

/// <summary>Counts orders. Like the README's counter, it takes no snapshots.</summary>
public sealed class Orders : IStateMachine<Order>, IApply<Order, long>, IAnswer<Total, long>
{
    private long _count;

    public long Apply(Order command) => ++_count;

    public long Answer(Total query) => _count;
}
