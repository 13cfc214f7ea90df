using System.Runtime.CompilerServices;

namespace RaftActors.Internal.Values.Graphs;

/// <summary>A list that grows without copying its items, and whose arrays stay off the large object heap.</summary>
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
            _full.Add(_last);
            (_last, _used) = (new T[Size], 0);
        }
        else if (_used == _last.Length)
        {
            Array.Resize(ref _last, Math.Max(4, 2 * _used));
        }

        _last[_used++] = item;
    }
}
