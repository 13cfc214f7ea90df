using RaftActors.Features.Commands;
using RaftActors.Features.Tables;
using RaftActors.Features.Time;

namespace RaftActors.Features.Timers;

/// <summary>The pending timers of a stream, in the order in which they fire.</summary>
/// <remarks>
/// Stored after the <see cref="TimeTable"/> as: last id 8, count 4, then for each timer: id 8, due 8, key, command
/// (<see cref="TableFormat"/>). For a state on disk, see <see cref="TimersOnDisk"/>. A timer whose command has thrown is stored like any
/// other, with the due time <see cref="PendingTimer.Failed"/>.
/// </remarks>
internal sealed class TimerTable : FeatureTable
{
    private const int MaxKeysShown = 3;

    // In memory, the timers that may stand in the way of a snapshot: some by key, and a range of ids that nobody has checked.
    private readonly HashSet<string> _suspects = new(StringComparer.Ordinal);
    private (long After, long UpTo) _unchecked;

    private TimerStorage _timers = new TimersInMemory();
    private WithheldTimers _withheld = new();
    private TimersChanged _published = new(null, IsFull: false);
    private FailedTimersChanged _publishedFailed = FailedTimersChanged.None;
    private bool _haveFailedChanged;

    public override EnvelopeKind Kind => EnvelopeKind.Timer;

    /// <summary>Without the commands, whose bytes may differ between healthy members. The leader's bytes are the ones applied.</summary>
    public override ulong Digest => _timers.Digest;

    /// <summary>The id of the timer that was scheduled last. Ids rise.</summary>
    public long LastId => _timers.LastId;

    public bool IsOnDisk => _timers is TimersOnDisk;

    /// <summary>
    /// The ID under which the first timer was kept whose command this instance has seen throw; the highest number if there is none. Failed
    /// timers with a lower ID have not run here. It is not replicated.
    /// </summary>
    public long FirstThrownHere { get; private set; } = long.MaxValue;

    /// <summary>The last entry in which this instance has rejected a timer's command. It is not replicated.</summary>
    public LogIndex LastRejected { get; set; }

    private IEnumerable<PendingTimer> Failed => _timers.Due(PendingTimer.Failed, new TimerOrder(PendingTimer.Failed, 0));

    public bool Contains(string key) => _timers.Find(key) is not null;

    /// <summary>Reads nothing from the store, which keeps no count.</summary>
    public TableUsage Usage(FeatureOptions options) =>
        new((_timers as TimersInMemory)?.Count, _timers.Bytes, options.TimerLimit(IsOnDisk), _published.NextDue);

    public void Schedule(string key, long due, byte[] command)
    {
        ScheduleChecked(key, due, command, null);
        _unchecked.UpTo = LastId;
    }

    /// <summary>Schedules a command that has been compared with the finalized build. See <see cref="PendingTimer.Fallback"/>.</summary>
    public void ScheduleChecked(string key, long due, byte[] command, byte[]? fallback)
    {
        Cancel(key);
        Add(new PendingTimer(++_timers.LastId, due, key, command, fallback));
        if (fallback is not null && !IsOnDisk)
        {
            _suspects.Add(key);
        }
    }

    /// <summary>
    /// Puts back a timer that was admitted, and whose command has thrown. It gets the entry's command, which is the same on all members
    /// and readable after a rollback. Its new ID makes further copies of that entry obsolete.
    /// </summary>
    public void KeepFailed(in CommandEnvelope fired, bool hasThrownHere)
    {
        Add(new PendingTimer(++_timers.LastId, PendingTimer.Failed, fired.Key, fired.Command.ToArray()));
        if (hasThrownHere)
        {
            FirstThrownHere = Math.Min(FirstThrownHere, LastId);
        }
    }

    public void Cancel(string key)
    {
        if (_timers.Find(key) is var (order, size))
        {
            Remove(key, order, size);
        }
    }

    /// <summary>Removes a timer that fires. It may have been cancelled, replaced or fired after the leader collected it.</summary>
    public override NotApplied? Admit(in CommandEnvelope envelope, long time)
    {
        RequireStamp(envelope);
        if (_timers.Find(envelope.Key) is not var (order, size))
        {
            return new NotApplied.Obsolete();
        }

        bool isRetry = order == new TimerOrder(PendingTimer.Failed, envelope.Number);
        bool fires = isRetry || (order.Id == envelope.Number && order.Due <= time);
#if RAFT_MUTANTS
        fires |= Protocol.Mutants.Active == Mutant.ReplacedTimerFires;
#endif
        if (!fires)
        {
            return new NotApplied.Obsolete();
        }

        Remove(envelope.Key, order, size);
        return null;
    }

    public override void Publish(EffectQueue effects, FeatureOptions options)
    {
        long? nextDue = _timers.Earliest is { Due: not PendingTimer.Failed } earliest ? earliest.Due : null;
        bool isFull = _timers.Bytes >= options.TimerLimit(IsOnDisk);
        if (nextDue != _published.NextDue || isFull != _published.IsFull)
        {
            effects.Post(_published = new TimersChanged(nextDue, isFull));
        }

        if (_haveFailedChanged && DescribeFailed() is var failed && failed != _publishedFailed)
        {
            effects.Post(_publishedFailed = failed);
        }

        _haveFailedChanged = false;
    }

    /// <summary>The entries that fire the earliest due timers, without their stamps. The timers stay until these are applied.</summary>
    public List<byte[]> Collect(long now, int maxEntries, long maxBytes, long maxId = long.MaxValue) =>
        Batch(_timers.Due(now, default).Where(t => t.Id <= maxId), maxEntries, maxBytes);

    /// <summary>The entries that fire the failed timers with an ID below this one again, in the order in which they failed.</summary>
    public List<byte[]> CollectFailed(long before, int maxEntries, long maxBytes) =>
        Batch(Failed.TakeWhile(timer => timer.Id < before), maxEntries, maxBytes);

    /// <summary>The entries of due timers, with the commands that a judge gives and without the timers that it withholds.</summary>
    public List<byte[]> Collect(
        long now,
        int maxEntries,
        long maxBytes,
        object? rules,
        WithheldTimers.Judge judge,
        out string? whyWithheld,
        long maxId = long.MaxValue)
    {
        List<byte[]> entries = Batch(_withheld.Others(_timers, now, rules, judge).Where(t => t.Id <= maxId), maxEntries, maxBytes);
        whyWithheld = _withheld.Why;
        return entries;
    }

    /// <summary>
    /// The first objection to a timer of a state in memory. Those that came from a snapshot, were scheduled as readable, or have passed
    /// before are not asked about: every later finalized build reads what an earlier one did.
    /// </summary>
    public string? FindObjection(Func<PendingTimer, string?> objection)
    {
        TimersInMemory timers = (TimersInMemory)_timers;
        if (_unchecked is var (after, upTo) && upTo > after)
        {
            _suspects.UnionWith(timers.Due(long.MaxValue, default).Where(t => t.Id > after && t.Id <= upTo).Select(t => t.Key));
            _unchecked = (LastId, LastId);
        }

        foreach (string key in _suspects)
        {
            if (objection(timers[key]) is { } found)
            {
                return found;
            }

            _suspects.Remove(key);
        }

        return null;
    }

    public override void Save(SectionWriter sections)
    {
        if (sections.Has(TimeTable.Section))
        {
            TimersInMemory timers = (TimersInMemory)_timers;
            (long lastId, int count, Lazy<PendingTimer[]> sorted) = (LastId, timers.Count, timers.Capture());
            sections.Write(TimeTable.Section, to => to.Write(lastId));
            sections.Write(TimeTable.Section, to => to.Write(count));
            sections.WriteEach(TimeTable.Section, () => sorted.Value, Write);
        }
    }

    public override void Load(SectionReader sections, LogIndex snapshot)
    {
        BinaryReader? from = sections.Open(TimeTable.Section);
        Use(new TimersInMemory { LastId = from?.ReadInt64() ?? 0 });
        for (int left = from?.ReadInt32() ?? 0; left > 0; left--)
        {
            Add(new PendingTimer(from!.ReadInt64(), from.ReadInt64(), from.ReadString(), from.ReadBlock()));
        }
    }

    public override void Open(IRecordStore records, LogIndex applied) => Use(new TimersOnDisk(records));

    public override void MoveTo(IRecordStore records)
    {
        IEnumerable<PendingTimer> pending = _timers.Due(long.MaxValue, default);
        Use(new TimersOnDisk(records) { LastId = LastId });
        foreach (PendingTimer timer in pending)
        {
            Add(timer);
        }
    }

    public override void Flush() => ((TimersOnDisk)_timers).Flush();

    private static List<byte[]> Batch(IEnumerable<PendingTimer> timers, int maxEntries, long maxBytes)
    {
        List<byte[]> entries = [];
        foreach (PendingTimer timer in timers.Take(maxEntries))
        {
            maxBytes -= timer.Size;
            if (maxBytes < 0 && entries.Count > 0)
            {
                break;
            }

            entries.Add(timer.ToEntry());
        }

        return entries;
    }

    private static void Write(BinaryWriter to, PendingTimer timer)
    {
        to.Write(timer.Id);
        to.Write(timer.Due);
        to.Write(timer.Key);
        to.WriteBlock(timer.Command);
    }

    private FailedTimersChanged DescribeFailed()
    {
        PendingTimer[] first = _timers.FailedCount == 0 ? [] : [.. Failed.Take(MaxKeysShown)];
        string keys = string.Join(", ", first.Select(timer => $"'{timer.Key}'"));
        long others = _timers.FailedCount - first.Length;
        return new(first.FirstOrDefault()?.Id, others > 0 ? $"{keys} and {others} more" : keys, FirstThrownHere);
    }

    private void CountIfFailed(TimerOrder order, int change)
    {
        if (order.Due == PendingTimer.Failed)
        {
            _timers.FailedCount += change;
            _haveFailedChanged = true;
        }
    }

    private void Use(TimerStorage timers)
    {
        _haveFailedChanged = true;
        (_timers, _withheld, _unchecked) = (timers, new(), (timers.LastId, timers.LastId));
        _suspects.Clear();
    }

    private void Add(PendingTimer timer)
    {
        _timers.Add(timer);
        _timers.Bytes += timer.Size;
        _timers.Digest += TableFormat.DigestOf(timer.Key, timer.Id, timer.Due);
        _withheld.OnScheduled(timer.Order);
        CountIfFailed(timer.Order, 1);
    }

    private void Remove(string key, TimerOrder order, int size)
    {
        _timers.Remove(key, order);
        _timers.Bytes -= size;
        _timers.Digest -= TableFormat.DigestOf(key, order.Id, order.Due);
        CountIfFailed(order, -1);
        if (_suspects.Count > 0)
        {
            _suspects.Remove(key);
        }
    }
}
