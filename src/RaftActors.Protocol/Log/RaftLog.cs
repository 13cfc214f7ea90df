namespace RaftActors.Protocol;

/// <summary>
/// One member's Raft log: batches of entries in order, each with the journal write that makes it durable. All searches are by batch, never
/// by entry. The log knows nothing about commitment.
/// </summary>
/// <remarks>
/// Only the newest entries are in memory, up to a limit (ERaftKV: a log with two stores). For older ones the log keeps only terms and
/// sizes; their bytes have to be read from the journal (<see cref="EntryReads"/>). Entries that are not durable yet always stay in memory.
///
/// Invariants: the first index follows <see cref="Base"/>, which only grows, and each batch follows the one before. Terms never fall from
/// one batch to the next. The marks of the writes rise with the index, so the durable entries are always a prefix.
/// </remarks>
internal sealed partial class RaftLog
{
    /// <summary>
    /// The batches that are in memory, in log order. They are the end of the log; earlier entries are described by <see cref="_stored"/>.
    /// </summary>
    private readonly List<Slot> _slots = [];

    /// <summary>
    /// How many batches at the start of <see cref="_slots"/> the journal has confirmed. Only those may be evicted from memory.
    /// </summary>
    private int _durableSlots;

    /// <summary>
    /// The number of the journal write that records <see cref="Base"/>, the snapshot's last entry, after a snapshot has replaced the log.
    /// An acknowledgement of that entry has to wait for this write. Zero if the base was durable already.
    /// </summary>
    private JournalMark _baseMark;

    /// <summary>
    /// The number of the newest write that the journal has confirmed. It tells whether the replacement of the log by a snapshot is durable
    /// yet.
    /// </summary>
    private JournalMark _confirmed;

    /// <summary>
    /// The last entry that was compacted into a snapshot; the log starts after it. It is zero if the log was never compacted.
    /// </summary>
    public EntryId Base { get; private set; }

    /// <summary>
    /// The ranges of indexes without entries, which the log skipped after a restore or a forced recovery. They count as part of the term
    /// that follows them.
    /// </summary>
    public LogGaps Gaps { get; } = new();

    /// <summary>The term and index of the last entry, durable or not; <see cref="Base"/> if the log is empty.</summary>
    public EntryId Last => _slots.Count == 0 ? StoredLast : _slots[^1].Batch.LastId;

    /// <summary>
    /// The highest index up to which the log is on disk, as entries or in a snapshot. It is 0 while a snapshot that has replaced the log is
    /// not yet recorded in the journal.
    /// </summary>
    public LogIndex DurableIndex
    {
        get
        {
            if (_durableSlots > 0)
            {
                return _slots[_durableSlots - 1].Batch.LastIndex;
            }

            if (_stored.Count > 0)
            {
                return StoredLast.Index;
            }

            return _baseMark <= _confirmed ? Base.Index : LogIndex.Zero;
        }
    }

    /// <summary>
    /// Returns the term of the entry at <paramref name="index"/>, which must lie between the base and the last entry, both included. Index
    /// 0 has term 0.
    /// </summary>
    public Term TermAt(LogIndex index)
    {
        Invariant.That(index >= Base.Index && index <= Last.Index, "A term was asked for outside of the log.");
        if (index == Base.Index)
        {
            return Base.Term;
        }

        return index < FirstInMemory ? _stored[RunOf(index)].Term : _slots[SlotOf(index)].Batch.Term;
    }

    /// <summary>Term and index of the entry at <paramref name="index"/>.</summary>
    public EntryId IdAt(LogIndex index) => new(TermAt(index), index);

    /// <summary>
    /// The consistency check of an append: true if the log holds this entry, and so, by the Log Matching property, everything before it as
    /// the sender has it (Raft paper section 5.3). Entries before the base always match, because they are committed.
    /// </summary>
    public bool Matches(EntryId id) =>
        id.Index < Base.Index || (id.Index <= Last.Index && TermAt(id.Index) == id.Term && Gaps.EntryUpTo(id.Index) == id.Index);

    /// <summary>
    /// Returns the journal write that makes the log durable up to <paramref name="index"/>, for which an acknowledgement has to wait. It is
    /// zero for entries that have left memory, because those are durable.
    /// </summary>
    public JournalMark MarkOf(LogIndex index)
    {
        if (index <= Base.Index)
        {
            return _baseMark;
        }

        return index < FirstInMemory ? JournalMark.Zero : _slots[SlotOf(index)].Mark;
    }

    /// <summary>
    /// Returns the first index of <paramref name="batch"/> at which this log has no entry, or one of another term (Raft paper section 5.3).
    /// A follower has to store the batch from there on. If the log holds the whole batch, the result is the index after it.
    /// </summary>
    public LogIndex FirstDifference(EntryBatch batch)
    {
        LogIndex index = LogIndex.Min(LogIndex.Max(batch.FirstIndex, Base.Index.Next), batch.LastIndex.Next);
        Invariant.That(index <= Last.Index.Next, "A batch does not join the log.");
        if (index > Last.Index || index <= Base.Index)
        {
            return index;
        }

        // Skip the entries of the batch's term: first those that are only on disk, and then those in memory.
        while (index < FirstInMemory && index <= batch.LastIndex)
        {
            StoredRun run = _stored[RunOf(index)];
            if (run.Term != batch.Term)
            {
                return index;
            }

            index = run.Last.Next;
        }

        if (index > Last.Index || index > batch.LastIndex)
        {
            return LogIndex.Min(index, batch.LastIndex.Next);
        }

        for (int slot = SlotOf(index); index <= batch.LastIndex && slot < _slots.Count && _slots[slot].Batch.Term == batch.Term; slot++)
        {
            index = _slots[slot].Batch.LastIndex.Next;
        }

        return LogIndex.Min(index, batch.LastIndex.Next);
    }

    /// <summary>
    /// Returns the first entry that has the same term as the one at <paramref name="index"/>, as far as the log goes back. A follower names
    /// it in a rejection, so that the leader skips the whole term.
    /// </summary>
    public EntryId FirstOfTermAt(LogIndex index)
    {
        if (index <= Base.Index)
        {
            return Base;
        }

        Term term = TermAt(index);
        if (FirstStoredOf(term) is { } stored)
        {
            return new EntryId(term, stored);
        }

        int slot = FirstSlotWhere(static (batch, wanted) => batch.Term >= wanted, term);
        return new EntryId(term, _slots[slot].Batch.FirstIndex);
    }

    /// <summary>
    /// Returns the index of the last entry of <paramref name="term"/>; 0 if the log has none. A leader uses it after a rejected append, to
    /// skip back over a whole conflicting term.
    /// </summary>
    public LogIndex LastOfTerm(Term term)
    {
        int slotAfter = FirstSlotWhere(static (batch, wanted) => batch.Term > wanted, term);
        EntryId last = slotAfter > 0 ? _slots[slotAfter - 1].Batch.LastId : LastStoredUpTo(term);
        return last.Term == term ? last.Index : LogIndex.Zero;
    }

    /// <summary>Appends a batch. Any entries from its first index on are truncated first, because they conflict with it.</summary>
    /// <param name="batch">The entries.</param>
    /// <param name="mark">The write that makes them durable; <see cref="JournalMark.Zero"/> when they come from the journal.</param>
    /// <exception cref="InvariantViolationException">There would be a gap, or terms would fall.</exception>
    public void Append(EntryBatch batch, JournalMark mark)
    {
        Invariant.That(
            batch.FirstIndex > Base.Index,
            $"The log starts after {Base}; entries from {batch.FirstIndex} on are in a snapshot.");
        Invariant.That(
            batch.FirstIndex <= Last.Index.Next,
            $"The log ends at {Last}; entries from {batch.FirstIndex} on would leave a gap.");
        TruncateFrom(batch.FirstIndex);
        Invariant.That(batch.Term >= Last.Term, $"Entries of term {batch.Term} cannot follow entry {Last}.");
        Invariant.That(_slots.Count == 0 || _slots[^1].Mark <= mark, "Journal marks must rise with the log.");
        _slots.Add(new Slot(batch, mark, End + batch.Encoded.Length));
        Gaps.Add(batch);
        if (mark == JournalMark.Zero)
        {
            _durableSlots = _slots.Count;
            EvictToLimits();
        }
    }

    /// <summary>
    /// Replays a batch that precedes a compaction in the journal. Entries up to the base are skipped. So is a batch that does not continue
    /// the log, because later events have replaced it.
    /// </summary>
    public void Restore(EntryBatch batch)
    {
        LogIndex first = LogIndex.Max(batch.FirstIndex, Base.Index.Next);
        TruncateFrom(first);
        if (first <= batch.LastIndex && first == Last.Index.Next && batch.Term >= Last.Term)
        {
            Append(batch.From(first), JournalMark.Zero);
        }
    }

    /// <summary>Removes the entries after <paramref name="last"/>. Entries that were compacted into a snapshot are not affected.</summary>
    public void TruncateAfter(LogIndex last) => TruncateFrom(LogIndex.Max(last, Base.Index).Next);

    /// <summary>
    /// Returns the highest index at or before <paramref name="index"/> up to which the log can be compacted without splitting a batch in
    /// memory or a gap of skipped indexes; at least the last compacted index.
    /// </summary>
    public LogIndex BoundaryUpTo(LogIndex index)
    {
        if (index < FirstInMemory)
        {
            // No batch in memory can be split here, but a gap has to stay whole.
            return LogIndex.Max(Gaps.EntryUpTo(index), Base.Index);
        }

        int slotAfter = FirstSlotWhere(static (batch, wanted) => batch.LastIndex > wanted, index);
        return slotAfter > 0 ? _slots[slotAfter - 1].Batch.LastIndex : StoredLast.Index;
    }

    /// <summary>Drops the entries up to <paramref name="newBase"/>, because a snapshot covers them. They must be durable already.</summary>
    public void CompactTo(EntryId newBase)
    {
        Invariant.That(
            newBase.Index >= Base.Index && newBase.Index <= DurableIndex,
            $"The log from {Base} to {Last} cannot start after {newBase}.");
        Invariant.That(TermAt(newBase.Index) == newBase.Term, $"The log holds another entry than {newBase}.");
        long end = EndAt(newBase.Index);
        int slots = FirstSlotWhere(static (batch, wanted) => batch.LastIndex > wanted, newBase.Index);
        int firstKeptRun = _stored.FindIndex(run => run.Last > newBase.Index);
        _stored.RemoveRange(0, firstKeptRun >= 0 ? firstKeptRun : _stored.Count);
        _slots.RemoveRange(0, slots);
        _durableSlots -= slots;
        Gaps.CompactTo(newBase.Index);
        _baseMark = newBase == Base ? _baseMark : JournalMark.Zero;
        _baseEnd = end;
        Base = newBase;
    }

    /// <summary>Discards the whole log, because a snapshot replaces it.</summary>
    /// <param name="newBase">The snapshot's last entry, after which the empty log starts.</param>
    /// <param name="mark">The journal write that makes this durable.</param>
    public void Reset(EntryId newBase, JournalMark mark)
    {
        Invariant.That(newBase.Index >= Base.Index, $"The base would go back from {Base} to {newBase}.");
        _baseEnd = End;
        _slots.Clear();
        _stored.Clear();
        Gaps.Clear();
        _durableSlots = 0;
        Base = newBase;
        _baseMark = mark;
    }

    /// <summary>
    /// Marks the batches of all journal writes up to <paramref name="mark"/> as durable, and evicts old ones if memory is over its limit.
    /// </summary>
    public void ConfirmDurable(JournalMark mark)
    {
        _confirmed = mark > _confirmed ? mark : _confirmed;
        while (_durableSlots < _slots.Count && _slots[_durableSlots].Mark <= mark)
        {
            _durableSlots++;
        }

        EvictToLimits();
    }

    /// <summary>
    /// Returns the batches for an append that begins at <paramref name="first"/>: as many as fit into <paramref name="maxBytes"/>, but at
    /// least one. The first batch is cut if it begins earlier. The result is empty if the log ends before that index, which must otherwise
    /// be in memory.
    /// </summary>
    public IReadOnlyList<EntryBatch> Read(LogIndex first, long maxBytes)
    {
        if (first > Last.Index)
        {
            return [];
        }

        int start = SlotOf(first);
        EntryBatch head = _slots[start].Batch.From(first);
        long bytes = head.Encoded.Length;
        int end = start + 1;
        while (end < _slots.Count && bytes + _slots[end].Batch.Encoded.Length <= maxBytes)
        {
            bytes += _slots[end].Batch.Encoded.Length;
            end++;
        }

        EntryBatch[] batches = Copy(start, end);
        batches[0] = head;
        return batches;
    }

    /// <summary>
    /// Returns the whole batches that hold the entries from <paramref name="first"/> to <paramref name="last"/>, which must be in memory.
    /// </summary>
    public IReadOnlyList<EntryBatch> Covering(LogIndex first, LogIndex last) => Copy(SlotOf(first), SlotOf(last) + 1);

    /// <summary>
    /// Returns the whole batches that hold the entries from <paramref name="first"/> to <paramref name="last"/>, within the room that the
    /// state machine's queue has. No batch begins after the index <paramref name="lastThatFits"/>. Batches are not split, so their size may
    /// exceed <paramref name="maxBytes"/>, by one batch at most. At least one is returned.
    /// </summary>
    public IReadOnlyList<EntryBatch> Covering(LogIndex first, LogIndex last, LogIndex lastThatFits, long maxBytes)
    {
        int start = SlotOf(first);
        int end = SlotOf(LogIndex.Min(last, lastThatFits)) + 1;
        if (_slots[end - 1].End - _slots[start].End > maxBytes)
        {
            long before = _slots[start].End - _slots[start].Batch.Encoded.Length;
            end = start + 1;
            while (_slots[end - 1].End - before < maxBytes)
            {
                end++;
            }
        }

        return Copy(start, end);
    }

    /// <summary>The batch that holds <paramref name="index"/>, or null when it is not in memory.</summary>
    public EntryBatch? BatchAt(LogIndex index) =>
        index >= FirstInMemory && index <= Last.Index ? _slots[SlotOf(index)].Batch : null;

    /// <summary>
    /// Removes the entries from <paramref name="first"/> to the end of the log, whether they are in memory or only on disk. A batch that
    /// begins earlier is cut.
    /// </summary>
    private void TruncateFrom(LogIndex first)
    {
        if (first > Last.Index)
        {
            return;
        }

        if (first < FirstInMemory)
        {
            _slots.Clear();
            CutStored(first);
        }
        else
        {
            int slot = SlotOf(first);
            Slot cut = _slots[slot];
            _slots.RemoveRange(slot, _slots.Count - slot);
            if (cut.Batch.FirstIndex < first)
            {
                EntryBatch rest = cut.Batch.Slice(cut.Batch.FirstIndex, first.Previous);
                _slots.Add(cut with { Batch = rest, End = End + rest.Encoded.Length });
            }
        }

        Gaps.TruncateFrom(first);
        _durableSlots = Math.Min(_durableSlots, _slots.Count);
    }

    /// <summary>
    /// Returns a new array of the batches in memory from position <paramref name="start"/> up to, but not including,
    /// <paramref name="end"/>.
    /// </summary>
    private EntryBatch[] Copy(int start, int end)
    {
        EntryBatch[] batches = new EntryBatch[end - start];
        for (int i = 0; i < batches.Length; i++)
        {
            batches[i] = _slots[start + i].Batch;
        }

        return batches;
    }

    /// <summary>
    /// Returns the position in <see cref="_slots"/> of the batch that holds <paramref name="index"/>, which must be in memory.
    /// </summary>
    private int SlotOf(LogIndex index)
    {
        Invariant.That(index >= FirstInMemory && index <= Last.Index, "The log does not hold the index that was asked for in memory.");

        // Most lookups are for one of the newest batches, so search back from the end in doubling steps, and then bisect.
        int high = _slots.Count - 1;
        int low = high;
        for (int step = 1; low > 0 && _slots[low].Batch.FirstIndex > index; step *= 2)
        {
            high = low - 1;
            low = Math.Max(0, low - step);
        }

        while (low < high)
        {
            int middle = high - ((high - low) / 2);
            if (_slots[middle].Batch.FirstIndex <= index)
            {
                low = middle;
            }
            else
            {
                high = middle - 1;
            }
        }

        return low;
    }

    /// <summary>
    /// Finds by binary search the position of the first batch in memory for which <paramref name="reached"/> is true; the number of batches
    /// if there is none. <paramref name="wanted"/> is passed to the predicate, so that it needs no closure.
    /// </summary>
    private int FirstSlotWhere<T>(Func<EntryBatch, T, bool> reached, T wanted) =>
        (int)Bisection.First(0, _slots.Count, (_slots, reached, wanted), static (at, i) => at.reached(at._slots[(int)i].Batch, at.wanted));

    /// <summary>A batch of the log that is in memory.</summary>
    /// <param name="Batch">The entries.</param>
    /// <param name="Mark">The journal write that makes the batch durable; zero if it was replayed from the journal.</param>
    /// <param name="End">
    /// The running total of the log's bytes at the end of this batch. The difference of two totals is the size between them.
    /// </param>
    private readonly record struct Slot(EntryBatch Batch, JournalMark Mark, long End);
}
