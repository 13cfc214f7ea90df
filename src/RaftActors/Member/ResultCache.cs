using RaftActors.Features.Tables;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members;

/// <summary>
/// The results that the sessions of a node's streams have no room for. Every member computes them, so whichever leads next can answer a
/// retry. They are only in memory, because snapshots and stores should not grow by what is needed for seconds. Thread-safe.
/// </summary>
internal sealed class ResultCache(RaftClock clock, long maxBytes)
{
    // An entry's objects, roughly.
    private const int Overhead = 160;

    private readonly Lock _gate = new();
    private readonly Dictionary<(Part, EntryId), LinkedListNode<Entry>> _entries = [];
    private readonly LinkedList<Entry> _oldestFirst = [];
    private long _bytes;

    /// <summary>Longer than clients retry, unless they have raised their timeout a lot.</summary>
    public static TimeSpan Retention { get; } = TimeSpan.FromMinutes(1);

    public static long DefaultMaxBytes => Math.Min(256L << 20, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 8);

    /// <summary>Called when any session is used. The results of a session that ends go with it, so an idle node needs no timer.</summary>
    public void Expire()
    {
        if (Volatile.Read(ref _bytes) == 0)
        {
            return;
        }

        lock (_gate)
        {
            for (TimeSpan now = clock.Now; _oldestFirst.First is { } oldest && oldest.Value.Until <= now;)
            {
                Remove(oldest.Value.Key);
            }
        }
    }

    private void Add((Part, EntryId) key, ReadOnlyMemory<byte> result)
    {
        lock (_gate)
        {
            // A replay applies the command again.
            Remove(key);
            if (result.Length + Overhead > maxBytes)
            {
                return;
            }

            _entries.Add(key, _oldestFirst.AddLast(new Entry(key, result, clock.Now + Retention)));
            _bytes += result.Length + Overhead;
            while (_bytes > maxBytes)
            {
                Remove(_oldestFirst.First!.Value.Key);
            }
        }
    }

    private void Remove((Part, EntryId) key)
    {
        lock (_gate)
        {
            if (_entries.Remove(key, out LinkedListNode<Entry>? node))
            {
                _oldestFirst.Remove(node);
                _bytes -= node.Value.Result.Length + Overhead;
            }
        }
    }

    private ReadOnlyMemory<byte>? Find((Part, EntryId) key)
    {
        lock (_gate)
        {
            return _entries.GetValueOrDefault(key)?.Value.Result;
        }
    }

    /// <summary>One member's part of the cache.</summary>
    internal sealed class Part(ResultCache cache) : ResultOverflow
    {
        public override void Add(EntryId command, ReadOnlyMemory<byte> result) => cache.Add((this, command), result);

        public override void Remove(EntryId command) => cache.Remove((this, command));

        public ReadOnlyMemory<byte>? Find(EntryId command) => cache.Find((this, command));
    }

    private readonly record struct Entry((Part, EntryId) Key, ReadOnlyMemory<byte> Result, TimeSpan Until);
}
