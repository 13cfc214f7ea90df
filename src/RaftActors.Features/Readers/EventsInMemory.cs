using System.Runtime.InteropServices;

namespace RaftActors.Features.Readers;

/// <summary>The events of a state in memory.</summary>
internal sealed class EventsInMemory : IEventStorage
{
    private static readonly Comparer<CommandEvents> ByIndex =
        Comparer<CommandEvents>.Create(static (a, b) => a.Index.CompareTo(b.Index));

    private readonly List<CommandEvents> _commands = [];

    // The ones before it are removed. They are cut off when they are half of the list.
    private int _first;

    public void Add(CommandEvents command)
    {
        // A failed member tries entries again to find the one that fails.
        if (_commands.Count == _first || _commands[^1].Index < command.Index)
        {
            _commands.Add(command);
        }
    }

    public IEnumerable<CommandEvents> After(long index)
    {
        int found = _commands.BinarySearch(_first, _commands.Count - _first, new(index, []), ByIndex);
        for (int at = found < 0 ? ~found : found + 1; at < _commands.Count; at++)
        {
            yield return _commands[at];
        }
    }

    public void RemoveOldest(List<long> indexes)
    {
        CollectionsMarshal.AsSpan(_commands).Slice(_first, indexes.Count).Clear();
        _first += indexes.Count;
        if (_first > _commands.Count / 2)
        {
            _commands.RemoveRange(0, _first);
            _first = 0;
        }
    }

    /// <summary>The index of the command before the last so many; 0 if there is none.</summary>
    public long IndexBeforeLast(int count) => _commands.Count - _first > count ? _commands[^(count + 1)].Index : 0;

    public CommandEvents[] Capture() => [.. CollectionsMarshal.AsSpan(_commands)[_first..]];
}
