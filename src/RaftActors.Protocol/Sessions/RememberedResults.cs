using System.Diagnostics.CodeAnalysis;

namespace RaftActors.Protocol;

/// <summary>
/// The results of one session, sorted by serial number. Nearly every command adds the highest and removes the lowest, so they are kept in a
/// sliding window of an array, where neither searches or moves the others.
/// </summary>
internal sealed class RememberedResults
{
    /// <summary>
    /// The array that holds the results, sorted by serial number, in the <see cref="Count"/> places from <see cref="_start"/> on.
    /// </summary>
    private RememberedResult[] _items = [];

    /// <summary>
    /// The position in <see cref="_items"/> of the result with the lowest serial number. Removing that result only advances this position.
    /// </summary>
    private int _start;

    /// <summary>The number of results that the session remembers.</summary>
    public int Count { get; private set; }

    /// <summary>The results in ascending order of serial numbers. The span is valid until the next change.</summary>
    public ReadOnlySpan<RememberedResult> Values => _items.AsSpan(_start, Count);

    /// <summary>The serial numbers of the remembered results, in ascending order.</summary>
    public IEnumerable<ulong> Keys => _items.Skip(_start).Take(Count).Select(static result => result.Serial);

    /// <summary>Looks up the result of the command with this serial number; false if the session does not remember it.</summary>
    public bool TryGetValue(ulong serial, [NotNullWhen(true)] out RememberedResult? result)
    {
        int at = PositionOf(serial);
        result = at < Count && _items[_start + at].Serial == serial ? _items[_start + at] : null;
        return result is not null;
    }

    /// <summary>
    /// Inserts a result in the order of serial numbers; its own must be new. If the end of the array is reached, the results first move to
    /// the start of a new one.
    /// </summary>
    public void Add(RememberedResult result)
    {
        if (_start + Count == _items.Length)
        {
            RememberedResult[] items = new RememberedResult[Math.Max(4, 2 * Count)];
            Values.CopyTo(items);
            _items = items;
            _start = 0;
        }

        int at = PositionOf(result.Serial);
        if (at < Count)
        {
            Array.Copy(_items, _start + at, _items, _start + at + 1, Count - at);
        }

        _items[_start + at] = result;
        Count++;
    }

    /// <summary>Removes and returns the result with the lowest serial number. There must be one.</summary>
    public RememberedResult RemoveLowest()
    {
        RememberedResult lowest = _items[_start];
        _items[_start] = null!;
        _start++;
        Count--;
        return lowest;
    }

    /// <summary>
    /// Returns the number of results with a lower serial number, which is where this one is or belongs. The usual case, a new highest one,
    /// needs no search.
    /// </summary>
    private int PositionOf(ulong serial) => Count == 0 || Values[^1].Serial < serial
        ? Count
        : (int)Bisection.First(0, Count, (All: this, serial), static (at, i) => at.All.Values[(int)i].Serial >= at.serial);
}
