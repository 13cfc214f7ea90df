namespace RaftActors.Protocol;

// Which entries stay in memory, and what the log remembers of those that are only in the journal.
internal sealed partial class RaftLog
{
    /// <summary>
    /// The size in bytes up to which consecutive entries that are only on disk are described by one run: a record of their term, last index
    /// and total size. Sizes within a run are interpolated, so short runs keep limits in bytes accurate where large entries follow small
    /// ones.
    /// </summary>
    internal const long StoredRunBytes = 1 << 20;

    /// <summary>
    /// The part of the log that is only on disk, between the base and the batches in memory, as runs of one term in log order. It answers
    /// questions about terms and sizes without a read.
    /// </summary>
    private readonly List<StoredRun> _stored = [];

    /// <summary>
    /// The limit on the bytes of entries in memory. Above it the oldest durable batches are evicted, even if a peer needs them.
    /// </summary>
    private readonly long _maxBytes;

    /// <summary>
    /// The limit on the number of entries in memory. Above it the oldest durable batches are evicted, even if a peer needs them.
    /// </summary>
    private readonly long _maxEntries;

    /// <summary>
    /// The bytes of the newest entries that stay in memory although nobody needs them now. A new leader may have to send them.
    /// </summary>
    private readonly long _spareBytes;

    /// <summary>
    /// The running total of the log's bytes at <see cref="Base"/>, the last compacted entry. The totals of later entries continue from it,
    /// and the difference of two totals is the size of the entries between them.
    /// </summary>
    private long _baseEnd;

    /// <summary>Makes an empty log.</summary>
    /// <param name="maxBytes">Bytes of batches that stay in memory once they are on disk.</param>
    /// <param name="maxEntries">Entries that stay in memory once they are on disk.</param>
    /// <param name="spareBytes">Bytes of batches that stay in memory although nobody needs them.</param>
    public RaftLog(long maxBytes = long.MaxValue, long maxEntries = long.MaxValue, long spareBytes = long.MaxValue)
    {
        _maxBytes = maxBytes;
        _maxEntries = maxEntries;
        _spareBytes = spareBytes;
    }

    /// <summary>The first index whose entry is in memory; the index after the last entry if none is.</summary>
    public LogIndex FirstInMemory => StoredLast.Index.Next;

    /// <summary>The encoded size of the batches in memory.</summary>
    public long BytesInMemory => End - StoredEnd;

    /// <summary>The number of entries in memory.</summary>
    public long EntriesInMemory => Gaps.Count(StoredLast.Index, Last.Index);

    /// <summary>The bytes of the batches in memory that are also on disk, and so could be evicted.</summary>
    public long DurableBytesInMemory => _durableSlots > 0 ? _slots[_durableSlots - 1].End - StoredEnd : 0;

    /// <summary>
    /// The last entry before those in memory: the end of the part that is only on disk, or the base if there is no such part.
    /// </summary>
    private EntryId StoredLast => _stored.Count == 0 ? Base : new EntryId(_stored[^1].Term, _stored[^1].Last);

    /// <summary>
    /// The running total of the log's bytes just before the first batch in memory. Subtracting it from the total at a later entry gives the
    /// bytes in memory up to that entry.
    /// </summary>
    private long StoredEnd => _stored.Count == 0 ? _baseEnd : _stored[^1].End;

    /// <summary>The running total of the log's bytes at its last entry. Only differences between such totals have a meaning.</summary>
    private long End => _slots.Count == 0 ? StoredEnd : _slots[^1].End;

    /// <summary>
    /// Returns the size in bytes of the entries after <paramref name="index"/>. It is an estimate if that index is inside of a batch, or
    /// only on disk.
    /// </summary>
    public long BytesAfter(LogIndex index) => index >= Last.Index ? 0 : End - EndAt(index);

    /// <summary>
    /// Estimates the size in bytes of the entries after <paramref name="first"/> up to <paramref name="last"/>; 0 if that range is empty.
    /// </summary>
    public long BytesBetween(LogIndex first, LogIndex last) => last <= first ? 0 : BytesAfter(first) - BytesAfter(last);

    /// <summary>
    /// Returns the lowest index after which the entries up to <paramref name="last"/> take at most <paramref name="maxBytes"/>; at least
    /// the base. Compaction uses it to bound the entries that it keeps.
    /// </summary>
    public LogIndex FirstWithin(LogIndex last, long maxBytes)
    {
        long least = EndAt(last) - maxBytes;
        return new(Bisection.First(
            Base.Index.Value, last.Value, (Log: this, least), static (at, i) => at.Log.EndAt(new LogIndex(i)) >= at.least));
    }

    /// <summary>
    /// Appends entries during the replay of the journal without loading their bytes, which stay on disk. Any entries from their first index
    /// on are truncated, and earlier batches leave memory, because only the end of the log can be in memory.
    /// </summary>
    public void AppendStored(EntriesOnDisk run)
    {
        Invariant.That(
            run.First > Base.Index && run.First <= Last.Index.Next,
            $"The log ends at {Last}; entries from {run.First} on would leave a gap.");
        TruncateFrom(run.First);
        Invariant.That(run.Term >= Last.Term, $"Entries of term {run.Term} cannot follow entry {Last}.");
        Evict(_slots.Count);
        Store(run.Term, run.Last, End + run.Bytes);
    }

    /// <summary>
    /// Replays entries that precede a compaction in the journal, without loading their bytes. Entries up to the base are skipped. So is a
    /// range of entries that does not continue the log, because later events have replaced it.
    /// </summary>
    public void Restore(EntriesOnDisk run)
    {
        LogIndex first = LogIndex.Max(run.First, Base.Index.Next);
        TruncateFrom(first);
        if (first <= run.Last && first == Last.Index.Next && run.Term >= Last.Term)
        {
            AppendStored(run with { First = first });
        }
    }

    /// <summary>
    /// True if the batches are consecutive and have the same indexes and terms as the log from <paramref name="first"/> on. The first batch
    /// may begin earlier. It validates a read from the journal, whose entries may have been replaced meanwhile.
    /// </summary>
    public bool Holds(LogIndex first, IReadOnlyList<EntryBatch> batches)
    {
        LogIndex next = first;
        foreach (EntryBatch batch in batches)
        {
            bool beginsRight = next == first ? batch.FirstIndex <= next : batch.FirstIndex == next;
            bool isWithinLog = next > Base.Index && batch.LastIndex >= next && batch.LastIndex <= Last.Index;
            if (!beginsRight || !isWithinLog)
            {
                return false;
            }

            // Terms never fall in a log, so if the first and the last entry have the batch's term, so have those between.
            if (TermAt(next) != batch.Term || TermAt(batch.LastIndex) != batch.Term)
            {
                return false;
            }

            next = batch.LastIndex.Next;
        }

        return true;
    }

    /// <summary>
    /// Evicts durable batches that nobody needs from memory, except for a reserve of the newest ones. Short-lived batches cost the garbage
    /// collector little, so memory fills up to its limits only for a peer or state machine that lags.
    /// </summary>
    /// <param name="needed">The first index that a peer or the state machine still needs.</param>
    public void EvictBefore(LogIndex needed)
    {
        // Wait until there is twice the reserve, so that the list is not moved for every batch.
        if (BytesInMemory - _spareBytes <= _spareBytes)
        {
            return;
        }

        int count = 0;
        while (count < _durableSlots && _slots[count].Batch.LastIndex < needed && End - _slots[count].End >= _spareBytes)
        {
            count++;
        }

        if (count > 0)
        {
            Evict(count);
        }
    }

    /// <summary>
    /// Evicts the oldest durable batches if memory is over a limit. It goes down to three quarters of the limits, so that the list is not
    /// moved for every batch.
    /// </summary>
    private void EvictToLimits()
    {
        if (BytesInMemory <= _maxBytes && EntriesInMemory <= _maxEntries)
        {
            return;
        }

        long keepBytes = _maxBytes - (_maxBytes / 4);
        long keepEntries = _maxEntries - (_maxEntries / 4);
        int count = 0;
        while (count < _durableSlots && (End - EndOf(count) > keepBytes || Gaps.Count(LastOf(count), Last.Index) > keepEntries))
        {
            count++;
        }

        Evict(count);

        long EndOf(int slots) => slots == 0 ? StoredEnd : _slots[slots - 1].End;
        LogIndex LastOf(int slots) => slots == 0 ? StoredLast.Index : _slots[slots - 1].Batch.LastIndex;
    }

    /// <summary>Evicts the oldest <paramref name="slots"/> batches from memory, and keeps only their terms, indexes and sizes.</summary>
    private void Evict(int slots)
    {
        for (int i = 0; i < slots; i++)
        {
            Store(_slots[i].Batch.Term, _slots[i].Batch.LastIndex, _slots[i].End);
        }

        _slots.RemoveRange(0, slots);
        _durableSlots -= Math.Min(slots, _durableSlots);
    }

    /// <summary>
    /// Extends the part of the log that is only on disk up to index <paramref name="last"/>, where the running total of bytes is
    /// <paramref name="end"/>. That part is described by runs of consecutive entries of one term. The last run grows if it has the same
    /// term and stays small; otherwise a new one begins.
    /// </summary>
    private void Store(Term term, LogIndex last, long end)
    {
        long start = _stored.Count > 1 ? _stored[^2].End : _baseEnd;
        if (_stored.Count > 0 && _stored[^1].Term == term && end - start <= StoredRunBytes)
        {
            _stored[^1] = new StoredRun(term, last, end);
        }
        else
        {
            _stored.Add(new StoredRun(term, last, end));
        }
    }

    /// <summary>
    /// Truncates the part of the log that is only on disk from index <paramref name="first"/> on. The run (consecutive entries of one term)
    /// that holds that index is shortened.
    /// </summary>
    private void CutStored(LogIndex first)
    {
        int run = RunOf(first);
        StoredRun cut = _stored[run] with { Last = first.Previous, End = EndAt(first.Previous) };
        _stored.RemoveRange(run, _stored.Count - run);
        if (first > FirstOf(run))
        {
            _stored.Add(cut);
        }
    }

    /// <summary>
    /// Returns the first index of the run (consecutive entries of one term that are only on disk) at position <paramref name="run"/>. Each
    /// run begins after the one before it.
    /// </summary>
    private LogIndex FirstOf(int run) => run == 0 ? Base.Index.Next : _stored[run - 1].Last.Next;

    /// <summary>
    /// Finds by binary search the position of the run (consecutive entries of one term that are only on disk) that holds
    /// <paramref name="index"/>.
    /// </summary>
    private int RunOf(LogIndex index) =>
        (int)Bisection.First(0, _stored.Count - 1, (_stored, index), static (at, i) => at._stored[(int)i].Last >= at.index);

    /// <summary>
    /// Returns the first index of <paramref name="term"/> in the part of the log that is only on disk; null if that part has no such entry.
    /// </summary>
    private LogIndex? FirstStoredOf(Term term)
    {
        int run = _stored.FindIndex(r => r.Term >= term);
        return run >= 0 && _stored[run].Term == term ? FirstOf(run) : null;
    }

    /// <summary>
    /// Returns the last entry of <paramref name="term"/> or an earlier one in the part of the log that is only on disk; the base if there
    /// is none.
    /// </summary>
    private EntryId LastStoredUpTo(Term term)
    {
        int run = _stored.FindLastIndex(r => r.Term <= term);
        return run >= 0 ? new EntryId(_stored[run].Term, _stored[run].Last) : Base;
    }

    /// <summary>
    /// Returns the running total of the log's bytes at the end of the entry at <paramref name="index"/>. Inside of a batch or an on-disk
    /// run it is interpolated, as if their entries had equal sizes.
    /// </summary>
    private long EndAt(LogIndex index)
    {
        index = Gaps.EntryUpTo(index);
        if (index <= Base.Index)
        {
            return _baseEnd;
        }

        if (index >= FirstInMemory)
        {
            Slot slot = _slots[SlotOf(index)];
            return slot.End - (slot.Batch.Encoded.Length * (slot.Batch.LastIndex - index) / slot.Batch.Count);
        }

        int i = RunOf(index);
        long before = i == 0 ? _baseEnd : _stored[i - 1].End;
        long count = Gaps.Count(FirstOf(i).Previous, _stored[i].Last);
        return _stored[i].End - (long)((double)(_stored[i].End - before) * Gaps.Count(index, _stored[i].Last) / count);
    }

    /// <summary>
    /// Consecutive entries of one term that are only on disk. A run begins after the previous one, or after the base. A term may have
    /// several runs.
    /// </summary>
    /// <param name="Term">The term of the entries.</param>
    /// <param name="Last">The index of the last entry.</param>
    /// <param name="End">The running total of the log's bytes at that entry.</param>
    private readonly record struct StoredRun(Term Term, LogIndex Last, long End);
}
