namespace RaftActors.Protocol;

/// <summary>
/// Counts the committed entries that were delivered to the state machine and are not applied yet, so that <see cref="RaftState"/> can bound
/// them by number and by bytes. It does not hold the entries.
/// </summary>
internal sealed class ApplyQueue
{
    /// <summary>
    /// One item for each group of committed entries that the state machine was given and has not fully applied, oldest first: its last
    /// index, its number of entries and its bytes.
    /// </summary>
    private readonly Queue<(LogIndex Last, long Entries, long Bytes)> _deliveries = new();

    private readonly RaftOptions _options;

    public ApplyQueue(RaftOptions options) => _options = options;

    /// <summary>The number of entries that were delivered to the state machine and are not applied yet.</summary>
    public long Entries { get; private set; }

    /// <summary>The size in bytes of the batches that were delivered to the state machine and are not applied yet.</summary>
    public long Bytes { get; private set; }

    /// <summary>How many more bytes may be delivered to the state machine. Batches are not cut, so the last one may exceed this.</summary>
    public long RoomForBytes => Math.Max(0, _options.MaxUnappliedBytes - Bytes);

    /// <summary>
    /// How many more entries may be delivered to the state machine; 0 if the limit on either entries or bytes is reached.
    /// </summary>
    public long Room => RoomForBytes == 0 ? 0 : Math.Max(0, _options.MaxUnappliedEntries - Entries);

    /// <summary>
    /// Records a delivery to the state machine: <paramref name="entries"/> entries of these batches, up to index <paramref name="last"/>.
    /// They count against the limits on its backlog until they are applied.
    /// </summary>
    public void Add(long entries, LogIndex last, IReadOnlyList<EntryBatch> batches)
    {
        long bytes = 0;
        for (int i = 0; i < batches.Count; i++)
        {
            bytes += batches[i].Encoded.Length;
        }

        _deliveries.Enqueue((last, entries, bytes));
        Entries += entries;
        Bytes += bytes;
    }

    /// <summary>
    /// Removes the deliveries that the state machine has applied completely, now that it has reached <paramref name="index"/>.
    /// </summary>
    public void OnApplied(LogIndex index)
    {
        while (_deliveries.TryPeek(out (LogIndex Last, long Entries, long Bytes) oldest) && oldest.Last <= index)
        {
            _deliveries.Dequeue();
            Entries -= oldest.Entries;
            Bytes -= oldest.Bytes;
        }
    }
}
