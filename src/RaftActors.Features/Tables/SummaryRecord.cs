namespace RaftActors.Features.Tables;

/// <summary>The counts, sizes and digests of one table on disk, so that no start or batch has to add them up.</summary>
/// <remarks>
/// The key is <see cref="RecordKeys.Summaries"/> and the <see cref="Summary"/>; the value consists of numbers of 8 bytes. Without the
/// record, all are 0.
/// </remarks>
internal sealed class SummaryRecord
{
    private readonly IRecordStore _records;
    private readonly byte[] _key;
    private readonly long[] _stored;
    private readonly int _required;

    /// <param name="records">The store.</param>
    /// <param name="summary">Which one.</param>
    /// <param name="numbers">How many every such record has.</param>
    /// <param name="added">How many follow them, unless all of those are 0.</param>
    public SummaryRecord(IRecordStore records, Summary summary, int numbers, int added = 0)
    {
        (_records, _key, _stored, _required) = (records, [RecordKeys.Summaries, (byte)summary], new long[numbers + added], numbers);
        if (records.Get(_key) is { } value)
        {
            for (int i = 0; i < (value.Length > numbers * sizeof(long) ? _stored.Length : numbers); i++)
            {
                _stored[i] = records.NumberIn(value, i);
            }
        }
    }

    public long this[int position] => _stored[position];

    /// <summary>Writes nothing if the numbers are the stored ones.</summary>
    public void Write(ReadOnlySpan<long> numbers)
    {
        if (!numbers.SequenceEqual(_stored))
        {
            _records.PutNumbers(_key, numbers[_required..].ContainsAnyExcept(0) ? numbers : numbers[.._required]);
            numbers.CopyTo(_stored);
        }
    }
}

/// <summary>The second byte of the keys under <see cref="RecordKeys.Summaries"/>. The numbers are stored, so they never change.</summary>
internal enum Summary : byte
{
    Time = 0,
    Sessions = 1,
    Ineffective = 2,
    Timers = 3,
    Keys = 4,
    KeySweep = 5,
    Events = 6,
}
