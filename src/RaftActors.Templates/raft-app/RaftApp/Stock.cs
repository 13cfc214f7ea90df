using System.Collections.Immutable;
using RaftActors;

namespace RaftApp;

/// <summary>Every command of the stream.</summary>
public interface IStockCommand;

/// <summary>Adds to the stock of an item, or takes from it. Returns how many are left.</summary>
public sealed record Change(string Item, int By) : IStockCommand, ICommand<int>;

/// <summary>Removes an item. Returns whether it was listed.</summary>
public sealed record Discontinue(string Item) : IStockCommand, ICommand<bool>;

/// <summary>Asks how many of an item are in stock.</summary>
public sealed record CountOf(string Item) : IQuery<int>;

/// <summary>
/// The replicated state. Every member applies the same commands in the same order, so nothing here may depend on a clock or randomness.
/// </summary>
public sealed class Stock : IStateMachine<IStockCommand>, ISnapshotOf<ImmutableSortedDictionary<string, int>>,
    IApply<Change, int>, IApply<Discontinue, bool>, IAnswer<CountOf, int>
{
    // Immutable, so that a command which throws is undone at once, however large the state grows.
    private ImmutableSortedDictionary<string, int> _items = ImmutableSortedDictionary.Create<string, int>(StringComparer.Ordinal);

    public int Apply(Change command)
    {
        int left = _items.GetValueOrDefault(command.Item) + command.By;
        if (left < 0)
        {
            throw new CommandRejectedException($"There are not enough {command.Item}.");
        }

        _items = _items.SetItem(command.Item, left);
        return left;
    }

    public bool Apply(Discontinue command)
    {
        bool wasListed = _items.ContainsKey(command.Item);
        _items = _items.Remove(command.Item);
        return wasListed;
    }

    public int Answer(CountOf query) => _items.GetValueOrDefault(query.Item);

    // Snapshots keep the log short. Members also compare what Save returns, to find one whose state differs.
    public ImmutableSortedDictionary<string, int> Save() => _items;

    public void Load(ImmutableSortedDictionary<string, int> state) => _items = state;
}
