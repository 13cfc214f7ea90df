using System.Runtime.CompilerServices;

namespace RaftActors.Internal.Values.Graphs;

/// <summary>A list for millions of items, which grows without copying them.</summary>
internal sealed class Chunks<T>
{
    private const int Bits = 12;
    private const int Size = 1 << Bits;

    private readonly List<T[]> _full = [];
    private T[] _last = [];
    private int _used;

    public int Count => (_full.Count << Bits) + _used;

    public T this[int index] => (index >> Bits < _full.Count ? _full[index >> Bits] : _last)[index & (Size - 1)];

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Add(T item)
    {
        if (_used == Size)
        {
            // Pinned arrays are not in the young generation. Filling that would cause several collections, each a pause of its own.
            _full.Add(_last);
            (_last, _used) = (GC.AllocateArray<T>(Size, pinned: true), 0);
        }
        else if (_used == _last.Length)
        {
            Array.Resize(ref _last, Math.Max(4, 2 * _used));
        }

        _last[_used++] = item;
    }
}
