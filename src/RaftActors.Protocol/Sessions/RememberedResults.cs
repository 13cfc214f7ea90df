using System.Diagnostics.CodeAnalysis;

namespace RaftActors.Protocol;

/// <summary>
/// The results of a session in the order of their serials. Every member adds the highest and removes the lowest for nearly each command, so
/// neither searches or moves the others.
/// </summary>
internal sealed class RememberedResults
{
    private RememberedResult[] _items = [];
    private int _start;

    public int Count { get; private set; }

    public ReadOnlySpan<RememberedResult> Values => _items.AsSpan(_start, Count);

    public IEnumerable<ulong> Keys => _items.Skip(_start).Take(Count).Select(static result => result.Serial);

    public bool TryGetValue(ulong serial, [NotNullWhen(true)] out RememberedResult? result)
    {
        int at = PositionOf(serial);
        result = at < Count && _items[_start + at].Serial == serial ? _items[_start + at] : null;
        return result is not null;
    }

    /// <summary>Its serial must be new.</summary>
    public void Add(RememberedResult result)
    {
        if (_start + Count == _items.Length)
        {
            RememberedResult[] items = new RememberedResult[Math.Max(4, 2 * Count)];
            Values.CopyTo(items);
            (_items, _start) = (items, 0);
        }

        int at = PositionOf(result.Serial);
        if (at < Count)
        {
            Array.Copy(_items, _start + at, _items, _start + at + 1, Count - at);
        }

        _items[_start + at] = result;
        Count++;
    }

    public RememberedResult RemoveLowest()
    {
        RememberedResult lowest = _items[_start];
        _items[_start++] = null!;
        Count--;
        return lowest;
    }

    /// <summary>How many have a lower serial.</summary>
    private int PositionOf(ulong serial) => Count == 0 || Values[^1].Serial < serial
        ? Count
        : (int)Bisection.First(0, Count, (All: this, serial), static (at, i) => at.All.Values[(int)i].Serial >= at.serial);
}
