namespace RaftActors.Internal.Members.Log;

/// <summary>
/// Tracks which journal event holds which log entries. That tells where to read entries back, and which events a compaction makes
/// superfluous: all before the first event that still holds an entry after the log's new base.
/// </summary>
/// <remarks>Only the actor that writes the journal changes it. <see cref="Find"/> may be called by another.</remarks>
internal sealed class JournalIndex
{
    /// <summary>
    /// The largest distance in sequence numbers between two batches of one read. The journal also reads the events between them, such as
    /// overwritten batches, so a larger gap ends the read.
    /// </summary>
    private const int MaxSequenceGap = 16;

    /// <summary>Guards <see cref="_batches"/>, which the actor that writes the journal changes while another may search it.</summary>
    private readonly Lock _gate = new();

    /// <summary>The journal events whose entries are still part of the log, in the order of their log indexes.</summary>
    private readonly List<BatchLocation> _batches = [];

    /// <summary>
    /// The sequence number up to which the journal has been asked to delete events since the member started, so that it is not asked twice.
    /// </summary>
    private long _deletedTo;

    /// <summary>The sequence number up to which the last log compaction has made the journal's events superfluous.</summary>
    private long _deletableTo;

    /// <summary>Updates the index with an event that is stored at this sequence number, after a write or during recovery.</summary>
    public void Record(RaftEvent raftEvent, long sequenceNr)
    {
        using Lock.Scope held = _gate.EnterScope();
        switch (raftEvent)
        {
            case EntriesAppended appended:
                RecordBatch(appended.Batch, sequenceNr);
                break;
            case RecoveryForced forced:
                RecordBatch(forced.Batch, sequenceNr);
                break;
            case LogCompacted compaction:
                RecordCompaction(compaction, sequenceNr);
                break;
        }
    }

    /// <summary>
    /// Returns the sequence number up to which the journal's events may be deleted after a compaction. Null if there is nothing more to
    /// delete since the last call.
    /// </summary>
    public long? TakeDeletable()
    {
        if (_deletableTo <= _deletedTo)
        {
            return null;
        }

        _deletedTo = _deletableTo;
        return _deletableTo;
    }

    /// <summary>
    /// Returns the journal events that hold the entries from <paramref name="first"/> through <paramref name="last"/>. The list ends early
    /// at <paramref name="maxBytes"/> or at a large gap between sequence numbers, but has at least one event. It is empty only if the
    /// journal no longer holds entry <paramref name="first"/>.
    /// </summary>
    public IReadOnlyList<BatchLocation> Find(LogIndex first, LogIndex last, long maxBytes)
    {
        using Lock.Scope held = _gate.EnterScope();
        int start = (int)Bisection.First(0, _batches.Count, (_batches, first), static (at, i) => at._batches[(int)i].Last >= at.first);
        List<BatchLocation> found = [];
        long bytes = 0;
        for (int i = start; i < _batches.Count && _batches[i].First <= last; i++)
        {
            BatchLocation location = _batches[i];
            bool isIncluded = found.Count == 0
                ? location.First <= first
                : bytes + location.Bytes <= maxBytes && location.SequenceNr - found[^1].SequenceNr <= MaxSequenceGap;
            if (!isIncluded)
            {
                break;
            }

            bytes += location.Bytes;
            found.Add(location);
        }

        return found;
    }

    /// <summary>Notes that the event at this sequence number holds a batch, which replaces all entries from its first index on.</summary>
    private void RecordBatch(EntryBatch batch, long sequenceNr)
    {
        TruncateFrom(batch.FirstIndex);
        _batches.Add(new BatchLocation(batch.FirstIndex, batch.LastIndex, sequenceNr, batch.Encoded.Length));
    }

    /// <summary>
    /// Drops the batches that a compaction has removed from the log, and notes that the events before the first remaining batch may be
    /// deleted. If no batch remains, those are all events before the compaction's own.
    /// </summary>
    private void RecordCompaction(LogCompacted compaction, long sequenceNr)
    {
        if (compaction.Last == compaction.Base)
        {
            _batches.Clear();
        }

        int firstKept = _batches.FindIndex(e => e.Last > compaction.Base.Index);
        _batches.RemoveRange(0, firstKept < 0 ? _batches.Count : firstKept);
        _deletableTo = (_batches.Count > 0 ? _batches[0].SequenceNr : sequenceNr) - 1;
    }

    /// <summary>
    /// Removes the entries from log index <paramref name="first"/> on, because a new batch overwrites them. A batch that holds earlier
    /// entries too is shortened.
    /// </summary>
    private void TruncateFrom(LogIndex first)
    {
        while (_batches.Count > 0 && _batches[^1].Last >= first)
        {
            BatchLocation cut = _batches[^1];
            _batches.RemoveAt(_batches.Count - 1);
            if (cut.First < first)
            {
                _batches.Add(cut with { Last = first.Previous });
            }
        }
    }
}

/// <summary>The journal event that holds a range of log entries.</summary>
/// <param name="First">The first log index of the event's batch.</param>
/// <param name="Last">The last index that is still valid. Later events have replaced any entries of the batch after it.</param>
/// <param name="SequenceNr">The event's sequence number in the journal.</param>
/// <param name="Bytes">The size of its batch.</param>
internal readonly record struct BatchLocation(LogIndex First, LogIndex Last, long SequenceNr, int Bytes);
