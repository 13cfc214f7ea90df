using System.Text;
using RaftActors.Features.Commands;
using RaftActors.Features.Tables;
using RaftActors.Features.Time;

namespace RaftActors.Features.Timers;

/// <summary>The pending timers of a stream, in the order in which they fire.</summary>
/// <remarks>
/// Stored after the <see cref="TimeTable"/> as: last id 8, count 4, then for each timer: id 8, due 8, key, command
/// (<see cref="TableFormat"/>).
/// </remarks>
internal sealed class TimerTable : FeatureTable
{
    private const int Overhead = 64;

    private readonly Dictionary<string, Timer> _byKey = new(StringComparer.Ordinal);
    private readonly SortedSet<Timer> _byDue =
        new(Comparer<Timer>.Create(static (a, b) => a.Due != b.Due ? a.Due.CompareTo(b.Due) : a.Id.CompareTo(b.Id)));

    private TimersChanged _published = new(null, IsFull: false);
    private long _lastId;
    private long _bytes;
    private ulong _digest;

    public override EnvelopeKind Kind => EnvelopeKind.Timer;

    /// <summary>Without the commands, whose bytes may differ between healthy members. The leader's bytes are the ones applied.</summary>
    public override ulong Digest => _digest;

    /// <summary>The id of the timer that was scheduled last. Ids rise.</summary>
    public long LastId => _lastId;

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
            _bytes -= timer.Size;
            _digest -= timer.Digest;
        }
    }

    /// <summary>Removes a timer that fires. It may have been cancelled, replaced or fired after the leader collected it.</summary>
    public override NotApplied? Admit(in CommandEnvelope envelope, long time)
    {
        RequireStamp(envelope);
        bool fires = _byKey.TryGetValue(envelope.Key, out Timer? timer) && timer.Id == envelope.Number && timer.Due <= time;
#if RAFT_MUTANTS
        fires |= Protocol.Mutants.Active == Mutant.ReplacedTimerFires && timer is not null;
#endif
        if (!fires)
        {
            return new NotApplied.Obsolete();
        }

        Cancel(envelope.Key);
        return null;
    }

    public override void Publish(EffectQueue effects, FeatureOptions options)
    {
        (long? nextDue, bool isFull) = (_byDue.Min?.Due, _bytes >= options.MaxTimerBytes);
        if (nextDue != _published.NextDue || isFull != _published.IsFull)
        {
            effects.Post(_published = new TimersChanged(nextDue, isFull));
        }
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

    public override void Save(SectionWriter sections)
    {
        if (sections.Has(TimeTable.Section))
        {
            sections.Write(TimeTable.Section, Write);
        }
    }

    public override void Load(SectionReader sections, LogIndex snapshot)
    {
        _byKey.Clear();
        _byDue.Clear();
        BinaryReader? from = sections.Open(TimeTable.Section);
        (_lastId, _bytes, _digest) = (from?.ReadInt64() ?? 0, 0, 0);
        for (int left = from?.ReadInt32() ?? 0; left > 0; left--)
        {
            Add(new Timer(from!.ReadInt64(), from.ReadInt64(), from.ReadString(), from.ReadBlock()));
        }
    }

    private void Write(BinaryWriter to)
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

    private void Add(Timer timer)
    {
        _byKey.Add(timer.Key, timer);
        _byDue.Add(timer);
        _bytes += timer.Size;
        _digest += timer.Digest;
    }

    private sealed record Timer(long Id, long Due, string Key, byte[] Command)
    {
        public int Size => Overhead + Encoding.UTF8.GetByteCount(Key) + Command.Length;

        public ulong Digest => TableFormat.DigestOf(Key, Id, Due);
    }
}
