using RaftActors;

namespace LargeState;

public interface IOrderCommand;

public sealed record Order(string Customer, decimal Total, int Items, string Address)
{
    private static readonly string[] Names = ["Ada", "Bruno", "Chen", "Dara", "Emeka", "Farah", "Greta", "Hiro"];
    private static readonly string[] Streets = ["Mill Lane", "High Street", "Station Road", "Park Avenue", "Church Way"];

    public static Order From(Random random) => new(
        $"{Names[random.Next(Names.Length)]} {random.Next(1_000_000, 10_000_000)}",
        random.Next(100, 100_000) / 100m,
        random.Next(1, 20),
        $"{random.Next(1, 1000)} {Streets[random.Next(Streets.Length)]}, {random.Next(10_000, 100_000)} Springfield");
}

/// <summary>Replaces an order.</summary>
public sealed record Change(int Id, Order Order) : IOrderCommand, ICommand<bool>;

/// <summary>Takes an item from one order, then adds it to another. Its handlers have a bug: they throw if an ID is unknown.</summary>
public sealed record MoveItem(int From, int To) : IOrderCommand, ICommand<bool>;

/// <summary>The items of all orders. Only half a <see cref="MoveItem"/> would change their number.</summary>
public sealed record ItemCount : IQuery<long>;

/// <summary>Adds orders that every member generates from the same seed, which is much faster than sending them.</summary>
public sealed record Fill(int FirstId, int Count) : IOrderCommand, ICommand<bool>;

/// <summary>The highest ID, which is also the number of orders.</summary>
public sealed record LastId : IQuery<long>;
