using RaftActors.Features.Tables;
using Record = RaftActors.Features.Keys.IdempotencyTable.Record;

namespace RaftActors.Features.Keys;

/// <summary>The idempotency keys of a state on disk. Only two bytes of each are in memory, and the newest of a busy table.</summary>
/// <remarks>
/// <para>
/// <see cref="RecordKeys.KeysByAge"/>, number: the <see cref="KeyMark"/> (time 8, bytes 8, digest 8), digest of the command 8, reply,
/// outline (empty for none), and the key if its name is deferred. <see cref="KeyNames"/> has the numbers by name.
/// <see cref="Summary.Keys"/>: the first number, the next number, the two sums of all keys, the first number that is not deleted by age,
/// the first that may be left by name, what that will be after the sweep under way, and how many of the newest names are deferred, if any.
/// <see cref="Summary.KeySweep"/>: the record key at which the sweep continues, if any.
/// </para>
/// <para>
/// Removing keys only raises the first number, so it takes the same time for one key as for millions. Each batch deletes some of the
/// records below it, in proportion to the keys that it has added; members may differ in that. Names are deleted by a sweep in their own
/// order. That changes many on one page of a B-tree, whereas the order of age would rewrite a page for each.
/// </para>
/// </remarks>
internal sealed class KeysOnDisk : KeyStorage
{
    private const int MinDeletions = 32;

    // A sweep starts when a quarter as many keys have expired as are left, or a generation. It reads this many names for each new key,
    // and so does the building of a filter.
    private const int SweepPace = 8;

    // Names are deferred while keys come at this rate, and written in runs of an eighth of their index.
    private const int BusyKeysPerSecond = 100;
    private const int RunsPerIndex = 8;

    private readonly IRecordStore _records;
    private readonly SummaryRecord _summary;
    private readonly KeyNames _names;
    private readonly DeferredNames _deferred;
    private readonly int _generationSize;
    private long _deletedByAge;
    private long _deletedByName;
    private long _sweepGoal;
    private byte[]? _sweepAt;
    private (long Time, long First) _second;
    private bool _isBusy;

    public KeysOnDisk(IRecordStore records, int generationSize = KeyNames.KeysPerGeneration)
    {
        (_records, _summary, _sweepAt) = (records, new(records, Summary.Keys, 7, added: 1), records.Get(SweepKey));
        (First, End, Next) = (_summary[0], _summary[1], new(long.MaxValue, _summary[2], (ulong)_summary[3]));
        (_deletedByAge, _deletedByName, _sweepGoal) = (_summary[4], _summary[5], _summary[6]);
        (_names, _generationSize) = (new(records, End, generationSize), generationSize);
        _deferred = new(_names, Math.Max(First, End - _summary[7]));
        for (long number = _deferred.First; number < End; number++)
        {
            _deferred.Add(Read(number, key: null).Key);
        }
    }

    public bool HasDeferredNames => _deferred.Count > 0;

    private static ReadOnlySpan<byte> SweepKey => [RecordKeys.Summaries, (byte)Summary.KeySweep];

    public override Record? Find(string key) =>
        (_deferred.Find(key) ?? _names.Find(key, First, End)) is { } number && number >= First ? Read(number, key) : null;

    public override KeyMark MarkOf(long number)
    {
        byte[] value = ValueOf(number);
        return new(_records.NumberIn(value, 0), _records.NumberIn(value, 1), (ulong)_records.NumberIn(value, 2));
    }

    public override void Add(Record record, KeyMark mark)
    {
        MeasureRate(mark.Time);
        if (_isBusy || HasDeferredNames)
        {
            _deferred.Add(record.Key);
        }
        else
        {
            _deferred.WriteNow(record.Key);
        }

        _records.Put(RecordKeys.Of(RecordKeys.KeysByAge, End++), (record, mark, isDeferred: HasDeferredNames), static (to, key) =>
        {
            to.Write(key.mark.Time);
            to.Write(key.mark.BytesBefore);
            to.Write(key.mark.DigestBefore);
            to.Write(key.record.Command);
            to.WriteBlock(key.record.Reply);
            to.Write(key.record.Outline ?? string.Empty);
            if (key.isDeferred)
            {
                to.Write(key.record.Key);
            }
        });
    }

    public override void RemoveBefore(long number) => First = number;

    public void Flush()
    {
        int added = (int)(End - _summary[1]);
        long minRun = _isBusy ? Math.Max(1, Math.Min(End - First, _generationSize) / RunsPerIndex) : 1;
        _deferred.Write(Math.Max(MinDeletions, 2L * added), minRun, First);
        Delete(MinDeletions + (2 * added), MinDeletions + (SweepPace * added), Math.Min((End - First) / 4, _generationSize));
        _names.Filter(First, _deferred.First, MinDeletions + (SweepPace * added));
        _summary.Write([First, End, Next.BytesBefore, (long)Next.DigestBefore, _deletedByAge, _deletedByName, _sweepGoal, _deferred.Count]);
    }

    /// <inheritdoc cref="FeatureTable.WriteDeferred"/>
    public void WriteDeferred()
    {
        while (HasDeferredNames)
        {
            _deferred.Write(long.MaxValue, minRun: 1, First);
        }
    }

    /// <inheritdoc cref="FeatureTable.DeleteGarbage"/>
    public bool DeleteExpired(int limit)
    {
        Delete(limit, limit, toleratedNames: 0);
        return _deletedByAge < First || _deletedByName < First;
    }

    private void MeasureRate(long time)
    {
        long elapsed = time - _second.Time;
        if (elapsed >= TimeSpan.TicksPerSecond)
        {
            _isBusy = elapsed < 2 * TimeSpan.TicksPerSecond && End - _second.First >= BusyKeysPerSecond;
            _second = (time, End);
        }

        _isBusy |= End - _second.First >= BusyKeysPerSecond;
    }

    private void Delete(int records, int names, long toleratedNames)
    {
        for (long end = Math.Min(First, _deletedByAge + records); _deletedByAge < end; _deletedByAge++)
        {
            _records.Delete(RecordKeys.Of(RecordKeys.KeysByAge, _deletedByAge));
        }

        if (_sweepAt is null && First - _deletedByName > toleratedNames)
        {
            (_sweepAt, _sweepGoal) = ([RecordKeys.KeysByName], First);
        }

        if (_sweepAt is not null)
        {
            Sweep(names);
        }
    }

    private void Sweep(int limit)
    {
        IReadOnlyList<KeyValuePair<byte[], byte[]>> names = _records.Scan(_sweepAt, _names.After(_sweepGoal), limit);
        foreach ((byte[] name, byte[] value) in names)
        {
            if (_records.NumberIn(value, 0) < First)
            {
                _records.Delete(name);
            }
        }

        if (names.Count == limit)
        {
            _records.Put(SweepKey, _sweepAt = RecordKeys.After(names[^1].Key));
        }
        else
        {
            _records.Delete(SweepKey);
            (_sweepAt, _deletedByName) = (null, _sweepGoal);
        }
    }

    private byte[] ValueOf(long number) => _records.Get(RecordKeys.Of(RecordKeys.KeysByAge, number)) ?? throw _records.Damage("is missing");

    /// <param name="number">The key's.</param>
    /// <param name="key">Null if its name is deferred.</param>
    private Record Read(long number, string? key) => _records.Read(ValueOf(number), from =>
    {
        KeyMark mark = new(from.ReadInt64(), from.ReadInt64(), from.ReadUInt64());
        (ulong command, byte[] reply, string outline) = (from.ReadUInt64(), from.ReadBlock(), from.ReadString());
        return new Record(mark.Time, command, key ?? from.ReadString(), reply, outline is [_, ..] ? outline : null);
    });
}
