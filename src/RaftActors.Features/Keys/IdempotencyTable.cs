using System.Text;
using RaftActors.Features.Commands;
using RaftActors.Features.Tables;
using RaftActors.Features.Time;

namespace RaftActors.Features.Keys;

/// <summary>The idempotency keys of a stream with their first replies, oldest first.</summary>
/// <remarks>
/// Stored after the timers as: count 4, then for each key: time 8, digest of the command 8, key, reply (<see cref="TableFormat"/>). Only
/// time removes keys. Sizes must not, because a reply may have another size on a member that runs another build. The outlines are in
/// section 6: count 4 and the distinct outlines, then for each key its outline's number from 1 as a varint,
/// or 0. For a state on disk, see <see cref="KeysOnDisk"/>.
/// </remarks>
internal sealed class IdempotencyTable : FeatureTable
{
    private const int Overhead = 64;
    private const int MaxSharedOutlines = 1024;
    private const byte OutlinesSection = 6;

    // A stream has few kinds of commands, so its keys share their outlines.
    private readonly HashSet<string> _outlines = new(StringComparer.Ordinal);
    private readonly KeyForecast _forecast = new();
    private KeyStorage _keys = new KeysInMemory();

    // The mark of the oldest key. Whatever has expired before it is taken off the sums, without being read.
    private KeyMark _oldest = KeyMark.OfNoKey;
    private (long Excess, long Number, long Time)? _blocking;
    private long? _published;
    private long _newest;

    public override EnvelopeKind Kind => EnvelopeKind.Idempotent;

    public override ulong Digest => _keys.Next.DigestBefore - _oldest.DigestBefore;

    public override bool HasDeferred => _keys is KeysOnDisk { HasDeferredNames: true };

    public bool IsEmpty => _keys.First == _keys.End;

    private bool IsOnDisk => _keys is KeysOnDisk;

    public Record? Find(string key) => _keys.Find(key);

    /// <summary>
    /// Reads nothing from the store. Only the next command with a key removes expired keys, so they count until the newest has expired too.
    /// </summary>
    public TableUsage Usage(FeatureOptions options, long now) =>
        _keys.First == _keys.End || _newest <= now - options.IdempotencyKeyRetention.Ticks
            ? new(0, 0, options.KeyLimit(IsOnDisk))
            : new(_keys.End - _keys.First, _keys.Next.BytesBefore - _oldest.BytesBefore, options.KeyLimit(IsOnDisk));

    /// <summary>The instance of this outline that the keys share.</summary>
    public string Share(ReadOnlySpan<char> outline)
    {
        if (_outlines.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(outline, out string? shared))
        {
            return shared;
        }

        if (_outlines.Count >= MaxSharedOutlines)
        {
            _outlines.Clear();
        }

        _outlines.Add(shared = outline.ToString());
        return shared;
    }

    public void Add(Record record)
    {
        KeyMark mark = _keys.Next with { Time = record.Time };
        _oldest = _keys.First == _keys.End ? mark : _oldest;
        _newest = record.Time;
        _keys.Add(record, mark);
        _keys.Next = new(long.MaxValue, mark.BytesBefore + record.Size, mark.DigestBefore + record.Digest);
    }

    /// <summary>The key of an admitted command has to be added when its reply is known.</summary>
    public override NotApplied? Admit(in CommandEnvelope envelope, long time)
    {
        RequireStamp(envelope);
        _forecast.Now = time;
        ExpireUpTo(time - envelope.Number);
        return Find(envelope.Key) is { } first ? new KeyInUse(first)
            : (envelope.Flags & CommandEnvelope.KeysFull) == 0 ? null
            : new NotApplied.Overloaded(
                "the idempotency keys have reached max-idempotency-bytes. New keys are accepted as older ones expire "
                + $"(idempotency-key-retention). Shorten that, or {FeatureOptions.HowToRaiseLimit(IsOnDisk)}");
    }

    public override void Publish(EffectQueue effects, FeatureOptions options)
    {
        long? blockedBy = BlockedBy(options.KeyLimit(IsOnDisk));
        if (blockedBy != _published)
        {
            effects.Post(new KeysChanged(_published = blockedBy));
        }

        long added = _keys.Next.BytesBefore;
        if (_forecast.Review(_keys.End, added, added - _oldest.BytesBefore, options, IsOnDisk) is { } news)
        {
            effects.Post(news);
        }
    }

    public override void Save(SectionWriter sections)
    {
        Record[] records = ((KeysInMemory)_keys).ToArray();
        if (sections.Has(TimeTable.Section))
        {
            sections.Write(TimeTable.Section, to => to.Write(records.Length));
            sections.WriteEach(TimeTable.Section, () => records, Write);
        }

        Lazy<OrderedDictionary<string, int>> numbers = new(() => NumberOutlines(records));
        sections.Write(OutlinesSection, to => WriteOutlines(to, numbers.Value));
        sections.WriteEach(
            OutlinesSection,
            () => numbers.Value.Count == 0 ? [] : records,
            (to, record) => to.Write7BitEncodedInt(record.Outline is null ? 0 : numbers.Value[record.Outline]));
    }

    public override void Load(SectionReader sections, LogIndex snapshot)
    {
        Use(new KeysInMemory());
#if RAFT_MUTANTS
        if (Protocol.Mutants.Active == Mutant.KeysAreNotRestored)
        {
            return;
        }

#endif
        // A snapshot of release 0.3.0 has no outlines.
        (BinaryReader? from, BinaryReader? outlines) = (sections.Open(TimeTable.Section), sections.Open(OutlinesSection));
        List<string?> numbered = [null];
        for (int left = outlines?.ReadInt32() ?? 0; left > 0; left--)
        {
            numbered.Add(Share(outlines!.ReadString()));
        }

        for (int left = from?.ReadInt32() ?? 0; left > 0; left--)
        {
            string? outline = numbered[outlines?.Read7BitEncodedInt() ?? 0];
            Add(new Record(from!.ReadInt64(), from.ReadUInt64(), from.ReadString(), from.ReadBlock(), outline));
        }
    }

    public override void Open(IRecordStore records, LogIndex applied) => Use(new KeysOnDisk(records));

    public override void MoveTo(IRecordStore records)
    {
        Record[] keys = ((KeysInMemory)_keys).ToArray();
        Use(new KeysOnDisk(records));
        Array.ForEach(keys, Add);
    }

    public override void Flush() => ((KeysOnDisk)_keys).Flush();

    public override void WriteDeferred() => ((KeysOnDisk)_keys).WriteDeferred();

    public override bool DeleteGarbage(int limit) => ((KeysOnDisk)_keys).DeleteExpired(limit);

    private static void Write(BinaryWriter to, Record record)
    {
        to.Write(record.Time);
        to.Write(record.Command);
        to.Write(record.Key);
        to.WriteBlock(record.Reply);
    }

    private static OrderedDictionary<string, int> NumberOutlines(Record[] records)
    {
        OrderedDictionary<string, int> numbers = new(StringComparer.Ordinal);
        foreach (string outline in records.Select(r => r.Outline).OfType<string>())
        {
            numbers.TryAdd(outline, numbers.Count + 1);
        }

        return numbers;
    }

    private static void WriteOutlines(BinaryWriter to, OrderedDictionary<string, int> numbers)
    {
        if (numbers.Count > 0)
        {
            to.Write(numbers.Count);
        }

        foreach (string outline in numbers.Keys)
        {
            to.Write(outline);
        }
    }

    private void Use(KeyStorage keys)
    {
        (_keys, _oldest, _blocking) = (keys, keys.First == keys.End ? keys.Next : keys.MarkOf(keys.First), null);
        _forecast.Reset();
        _newest = keys.First == keys.End ? 0 : keys.MarkOf(keys.End - 1).Time;
    }

    private void ExpireUpTo(long time)
    {
        if (_oldest.Time <= time && _keys.First < _keys.End)
        {
            (long first, _oldest) = FirstBeyond(_keys.First, time, long.MaxValue);
            _keys.RemoveBefore(first);
        }
    }

    /// <summary>The time of the newest key that has to expire before the table is below the limit; null if it is below.</summary>
    private long? BlockedBy(long maxBytes)
    {
        long excess = _keys.Next.BytesBefore - maxBytes;
        if (excess < _oldest.BytesBefore || _keys.First == _keys.End)
        {
            return null;
        }

        if (_blocking?.Excess != excess)
        {
            long from = _blocking is { } last && last.Excess < excess ? Math.Max(last.Number, _keys.First) : _keys.First;
            long number = FirstBeyond(from, long.MaxValue, excess).Number - 1;
            _blocking = (excess, number, _keys.MarkOf(number).Time);
        }

        return _blocking.Value.Time;
    }

    /// <summary>
    /// The first key whose mark is beyond one of two bounds, or the end. The search starts after a key that is within both, and reads
    /// twice the logarithm of the distance.
    /// </summary>
    private (long Number, KeyMark Mark) FirstBeyond(long within, long time, long bytes)
    {
        (long Number, KeyMark Mark) beyond = (_keys.End, _keys.Next);
        for (long step = 1; within + 1 < beyond.Number;)
        {
            long number = within + Math.Min(step, (beyond.Number - within) / 2);
            KeyMark mark = _keys.MarkOf(number);
            if (mark.Time > time || mark.BytesBefore > bytes)
            {
                beyond = (number, mark);
            }
            else
            {
                (within, step) = (number, 2 * (number - within));
            }
        }

        return beyond;
    }

    /// <summary>A key. A member that has loaded it from a snapshot of 0.3.0 lacks its outline, so members do not compare that.</summary>
    public sealed record Record(long Time, ulong Command, string Key, byte[] Reply, string? Outline = null)
    {
        public int Size => Overhead + Encoding.UTF8.GetByteCount(Key) + Reply.Length;

        public ulong Digest => TableFormat.DigestOf(Key, Time, (long)Command);
    }
}

/// <summary>The command repeats the first one with its key, or reuses that key. Only the reply depends on which.</summary>
internal sealed record KeyInUse(IdempotencyTable.Record First) : NotApplied;
