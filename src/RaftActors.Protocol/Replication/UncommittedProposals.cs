namespace RaftActors.Protocol;

/// <summary>
/// Counts the entries that were proposed to this leader and are not committed yet. Above a limit on entries or bytes the leader refuses
/// proposals, so that they do not pile up without end.
/// </summary>
internal sealed class UncommittedProposals
{
    private readonly RaftOptions _options;

    /// <summary>The last index and the size of each uncommitted batch of proposals, oldest first.</summary>
    private readonly Queue<(LogIndex Last, int Entries, long Bytes)> _batches = new();

    public UncommittedProposals(RaftOptions options) => _options = options;

    /// <summary>The number of proposed entries that are not committed yet.</summary>
    public long Entries { get; private set; }

    /// <summary>
    /// The encoded size in bytes of the proposed batches that are not committed yet. The leader refuses proposals beyond a limit.
    /// </summary>
    public long Bytes { get; private set; }

    /// <summary>
    /// True if a batch of this size stays within the limits. A larger one is accepted too if nothing else is uncommitted, or it could never
    /// be proposed.
    /// </summary>
    public bool HasRoomFor(int entries, long bytes) =>
        _batches.Count == 0
        || (Entries + entries <= _options.MaxUncommittedEntries && Bytes + bytes <= _options.MaxUncommittedBytes);

    /// <summary>Counts a batch that the leader has just appended as uncommitted.</summary>
    public void Add(EntryBatch batch)
    {
        _batches.Enqueue((batch.LastIndex, batch.Count, batch.Encoded.Length));
        Entries += batch.Count;
        Bytes += batch.Encoded.Length;
    }

    /// <summary>Stops counting the batches that are committed, now that the commit index has reached <paramref name="commit"/>.</summary>
    public void Committed(LogIndex commit)
    {
        while (_batches.TryPeek(out (LogIndex Last, int Entries, long Bytes) oldest) && oldest.Last <= commit)
        {
            _batches.Dequeue();
            Entries -= oldest.Entries;
            Bytes -= oldest.Bytes;
        }
    }
}
