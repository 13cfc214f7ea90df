using System.Buffers;
using System.Numerics;
using System.Runtime.CompilerServices;

namespace RaftActors.Internal.Values.Copies;

/// <summary>The copy of each instance, by identity. Its arrays are pooled: a dictionary would leave more garbage than the copy.</summary>
internal sealed class CopyTable : IDisposable
{
    /// <summary>Ends a chain, and takes the copies of values without identity.</summary>
    public const int NoRow = 0;

    private Row[] _rows = [];
    private int[] _buckets = [];
    private int _capacity;
    private int _last;

    public CopyTable() => Resize(256);

    public IEnumerable<object> Originals => _rows.Skip(1).Take(_last).Select(row => row.Original);

    public ref object? this[int row] => ref _rows[row].Copy;

    /// <summary>False if the instance has a row already.</summary>
    [MethodImpl(GraphCapture.WhileCommandsWait)]
    public bool TryAdd(object instance, out int row)
    {
        Reserve(1);
        int hash = RuntimeHelpers.GetHashCode(instance);
        ref int bucket = ref BucketOf(hash);
        for (row = bucket; row != NoRow; row = _rows[row].Next)
        {
            if (ReferenceEquals(_rows[row].Original, instance))
            {
                return false;
            }
        }

        _rows[row = ++_last] = new Row { Original = instance, Hash = hash, Next = bucket };
        bucket = row;
        return true;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Reserve(int rows)
    {
        if (_last + rows >= _capacity)
        {
            Resize((int)BitOperations.RoundUpToPowerOf2((uint)(_last + rows + 1)));
        }
    }

    public void Dispose()
    {
        Array.Clear(_rows, 0, _last + 1);
        ArrayPool<Row>.Shared.Return(_rows);
        ArrayPool<int>.Shared.Return(_buckets);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private ref int BucketOf(int hash) => ref _buckets[hash & ((2 * _capacity) - 1)];

    [MethodImpl(GraphCapture.WhileCommandsWait)]
    private void Resize(int capacity)
    {
        (Row[] rows, int[] buckets) = (ArrayPool<Row>.Shared.Rent(capacity), ArrayPool<int>.Shared.Rent(2 * capacity));
        Array.Clear(buckets);
        if (_capacity > 0)
        {
            Array.Copy(_rows, rows, _last + 1);
            Dispose();
        }

        (_rows, _buckets, _capacity) = (rows, buckets, capacity);
        for (int row = 1; row <= _last; row++)
        {
            ref int bucket = ref BucketOf(rows[row].Hash);
            (rows[row].Next, bucket) = (bucket, row);
        }
    }

    private struct Row
    {
        public object Original;
        public object? Copy;
        public int Hash;
        public int Next;
    }
}
