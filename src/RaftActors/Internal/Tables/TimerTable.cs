using System.Text;
using RaftActors.Internal.Versions;

namespace RaftActors.Internal.Tables;

/// <summary>The pending timers of a stream, in the order in which they fire.</summary>
/// <remarks>Stored as: last id 8, count 4, then for each timer: id 8, due 8, key, command (<see cref="TableFormat"/>).</remarks>
internal sealed class TimerTable
{
    private const int Overhead = 64;

    private readonly Dictionary<string, Timer> _byKey = new(StringComparer.Ordinal);
    private readonly SortedSet<Timer> _byDue =
        new(Comparer<Timer>.Create(static (a, b) => a.Due != b.Due ? a.Due.CompareTo(b.Due) : a.Id.CompareTo(b.Id)));

    private long _lastId;

    public long Bytes { get; private set; }

    /// <summary>Without the commands, whose bytes may differ between healthy members. The leader's bytes are the ones applied.</summary>
    public ulong Digest { get; private set; }

    /// <summary>The id of the timer that was scheduled last. Ids rise.</summary>
    public long LastId => _lastId;

    public long? NextDue => _byDue.Min?.Due;

    public bool Contains(string key) => _byKey.ContainsKey(key);

    public void Schedule(string key, long due, byte[] command)
    {
        Cancel(key);
        Add(new Timer(++_lastId, due, key, command));
    }

    public void Cancel(string key)
    {
        if (_byKey.Remove(key, out Timer? timer))
        {
            _byDue.Remove(timer);
            Bytes -= timer.Size;
            Digest -= timer.Digest;
        }
    }

    /// <summary>Removes a timer that fires. False if it was cancelled, replaced or fired after the leader collected it.</summary>
    public bool TryFire(string key, long id, long now)
    {
        bool fires = _byKey.TryGetValue(key, out Timer? timer) && timer.Id == id && timer.Due <= now;
        if (fires)
        {
            Cancel(key);
        }

        return fires;
    }

    /// <summary>The entries that fire the earliest due timers, without their stamps. The timers stay until these are applied.</summary>
    public List<byte[]> Collect(long now, int maxEntries, long maxBytes, long maxId = long.MaxValue)
    {
        List<byte[]> entries = [];
        foreach (Timer timer in _byDue.TakeWhile(t => t.Due <= now).Where(t => t.Id <= maxId).Take(maxEntries))
        {
            maxBytes -= timer.Size;
            if (maxBytes < 0 && entries.Count > 0)
            {
                break;
            }

            entries.Add(CommandEnvelope.Wrap(EnvelopeKind.Timer, timer.Id, timer.Key, timer.Command));
        }

        return entries;
    }

    public void Write(BinaryWriter to)
    {
        to.Write(_lastId);
        to.Write(_byDue.Count);
        foreach (Timer timer in _byDue)
        {
            to.Write(timer.Id);
            to.Write(timer.Due);
            to.Write(timer.Key);
            to.WriteBlock(timer.Command);
        }
    }

    public static TimerTable Read(BinaryReader from)
    {
        TimerTable table = new() { _lastId = from.ReadInt64() };
        for (int left = from.ReadInt32(); left > 0; left--)
        {
            table.Add(new Timer(from.ReadInt64(), from.ReadInt64(), from.ReadString(), from.ReadBlock()));
        }

        return table;
    }

    private void Add(Timer timer)
    {
        _byKey.Add(timer.Key, timer);
        _byDue.Add(timer);
        Bytes += timer.Size;
        Digest += timer.Digest;
    }

    private sealed record Timer(long Id, long Due, string Key, byte[] Command)
    {
        public int Size => Overhead + Encoding.UTF8.GetByteCount(Key) + Command.Length;

        public ulong Digest => TableFormat.DigestOf(Key, Id, Due);
    }
}
