using RaftActors;

namespace Peers;

public sealed record Order(long Customer, long Amount, string Text) : ICommand<long>
{
    public static Order OfSize(int bytes) => new(123_456, 1_999, new string('x', Math.Max(0, bytes - (2 * sizeof(long)))));

    /// <summary>Orders of that size with random letters, which compress badly. They are too many for a compressor to find again.</summary>
    public static Order[] Varied(int bytes) =>
    [
        .. Enumerable.Repeat(OfSize(bytes), 1 << 15)
            .Select(order => order with { Text = Random.Shared.GetString("abcdefghijklmnopqrstuvwxyz", order.Text.Length) }),
    ];
}

public sealed record Total : IQuery<long>;

/// <summary>Counts orders. Like the README's counter, it takes no snapshots.</summary>
public sealed class Orders : IStateMachine<Order>, IApply<Order, long>, IAnswer<Total, long>
{
    private long _count;

    public long Apply(Order command) => ++_count;

    public long Answer(Total query) => _count;
}
