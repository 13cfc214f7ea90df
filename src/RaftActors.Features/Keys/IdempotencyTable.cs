using System.Text;
using RaftActors.Features.Commands;
using RaftActors.Features.Tables;
using RaftActors.Features.Time;

namespace RaftActors.Features.Keys;

/// <summary>The idempotency keys of a stream with their first replies, oldest first.</summary>
/// <remarks>
/// Stored after the timers as: count 4, then for each key: time 8, digest of the command 8, key, reply (<see cref="TableFormat"/>). Only
/// time removes keys. Sizes must not, because a reply may have another size on a member that runs another build. The outlines are in
/// section 6, which release 0.3.0 skips: count 4 and the distinct outlines, then for each key its outline's number from 1 as a varint,
/// or 0.
/// </remarks>
internal sealed class IdempotencyTable : FeatureTable
{
    private const int Overhead = 64;
    private const int MaxSharedOutlines = 1024;
    private const byte OutlinesSection = 6;

    private readonly Dictionary<string, Record> _byKey = new(StringComparer.Ordinal);
    private readonly Queue<Record> _byAge = new();

    // A stream has few kinds of commands, so its keys share their outlines.
    private readonly HashSet<string> _outlines = new(StringComparer.Ordinal);
    private long _bytes;
    private ulong _digest;
    private long? _published;

    public override EnvelopeKind Kind => EnvelopeKind.Idempotent;

    public override ulong Digest => _digest;

    public Record? Find(string key) => _byKey.GetValueOrDefault(key);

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
        _byKey.Add(record.Key, record);
        _byAge.Enqueue(record);
        _bytes += record.Size;
        _digest += record.Digest;
    }

    /// <summary>The key of an admitted command has to be added when its reply is known.</summary>
    public override NotApplied? Admit(in CommandEnvelope envelope, long time)
    {
        RequireStamp(envelope);
        ExpireUpTo(time - envelope.Number);
        return Find(envelope.Key) is { } first ? new KeyInUse(first)
            : (envelope.Flags & CommandEnvelope.KeysFull) == 0 ? null
            : new NotApplied.Overloaded(
                "the idempotency keys have reached max-idempotency-bytes. New keys are accepted as older ones expire "
                + "(idempotency-key-retention)");
    }

    public override void Publish(EffectQueue effects, FeatureOptions options)
    {
        long? blockedBy = BlockedBy(options.MaxIdempotencyBytes);
        if (blockedBy != _published)
        {
            effects.Post(new KeysChanged(_published = blockedBy));
        }
    }

    public override void Save(SectionWriter sections)
    {
        if (sections.Has(TimeTable.Section))
        {
            sections.Write(TimeTable.Section, Write);
        }

        if (_byAge.Any(r => r.Outline is not null))
        {
            sections.Write(OutlinesSection, WriteOutlines);
        }
    }

    public override void Load(SectionReader sections, LogIndex snapshot)
    {
        ExpireUpTo(long.MaxValue);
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

    private void ExpireUpTo(long time)
    {
        while (_byAge.TryPeek(out Record? oldest) && oldest.Time <= time)
        {
            _byAge.Dequeue();
            _byKey.Remove(oldest.Key);
            _bytes -= oldest.Size;
            _digest -= oldest.Digest;
        }
    }

    /// <summary>The time of the newest key that has to expire before the table is below the limit; null if it is below.</summary>
    private long? BlockedBy(long maxBytes)
    {
        (long bytes, long? time) = (_bytes, null);
        foreach (Record record in _byAge)
        {
            if (bytes < maxBytes)
            {
                break;
            }

            (bytes, time) = (bytes - record.Size, record.Time);
        }

        return time;
    }

    private void Write(BinaryWriter to)
    {
        to.Write(_byAge.Count);
        foreach (Record record in _byAge)
        {
            to.Write(record.Time);
            to.Write(record.Command);
            to.Write(record.Key);
            to.WriteBlock(record.Reply);
        }
    }

    private void WriteOutlines(BinaryWriter to)
    {
        OrderedDictionary<string, int> numbers = new(StringComparer.Ordinal);
        foreach (string outline in _byAge.Select(r => r.Outline).OfType<string>())
        {
            numbers.TryAdd(outline, numbers.Count + 1);
        }

        to.Write(numbers.Count);
        foreach (string outline in numbers.Keys)
        {
            to.Write(outline);
        }

        foreach (Record record in _byAge)
        {
            to.Write7BitEncodedInt(record.Outline is null ? 0 : numbers[record.Outline]);
        }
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
