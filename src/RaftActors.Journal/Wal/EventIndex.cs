namespace RaftActors.Journal.Wal;

/// <summary>
/// Where a record is in the log: the number of its segment, its offset in that file, and its length in bytes without padding.
/// </summary>
internal readonly record struct RecordLocation(ulong Segment, int Offset, int Length);

/// <summary>
/// Maps the sequence numbers of one persistence id to the locations of their records. It stores runs of consecutive numbers, which keeps it
/// small. Numbers normally arrive in order; gaps and copies of old events begin runs of their own.
/// </summary>
internal sealed class EventIndex
{
    /// <summary>The most events in one run of consecutive sequence numbers, which bounds the size of a run's array.</summary>
    private const int MaxRunLength = 64 * 1024;

    /// <summary>The runs of consecutive sequence numbers, in ascending order and without overlap.</summary>
    private readonly List<Run> _runs = [];

    /// <summary>The number of events in the index.</summary>
    public long Count { get; private set; }

    /// <summary>
    /// Stores the location of an event. Returns its previous location if the event was already indexed, and null otherwise.
    /// </summary>
    public RecordLocation? Set(long sequenceNr, RecordLocation location)
    {
        int at = FindRun(sequenceNr);
        if (at >= 0 && _runs[at].Contains(sequenceNr))
        {
            return _runs[at].Replace(sequenceNr, location);
        }

        Count++;
        if (at >= 0 && _runs[at].End == sequenceNr && _runs[at].Count < MaxRunLength)
        {
            _runs[at].Append(location);
            return null;
        }

        Run run = new(sequenceNr);
        run.Append(location);
        _runs.Insert(at + 1, run);
        return null;
    }

    /// <summary>Returns the location of an event; null if it is not in the index.</summary>
    public RecordLocation? Get(long sequenceNr)
    {
        int at = FindRun(sequenceNr);
        return at >= 0 && _runs[at].Contains(sequenceNr) ? _runs[at][sequenceNr] : null;
    }

    /// <summary>
    /// Adds the indexed events from sequence number <paramref name="from"/> through <paramref name="to"/> to a list, in order, until the
    /// list has <paramref name="maxEvents"/> items.
    /// </summary>
    public void Copy(long from, long to, int maxEvents, List<(long SequenceNr, RecordLocation Location)> into)
    {
        for (int i = Math.Max(0, FindRun(from)); i < _runs.Count && _runs[i].Start <= to; i++)
        {
            Run run = _runs[i];
            for (long n = Math.Max(from, run.Start); n < run.End && n <= to; n++)
            {
                if (into.Count == maxEvents)
                {
                    return;
                }

                into.Add((n, run[n]));
            }
        }
    }

    /// <summary>
    /// Removes the events up to and including a sequence number, and calls <paramref name="removed"/> with the location of each.
    /// </summary>
    public void RemoveTo(long sequenceNr, Action<RecordLocation> removed)
    {
        int emptiedRuns = 0;
        while (emptiedRuns < _runs.Count && _runs[emptiedRuns].Start <= sequenceNr)
        {
            Run run = _runs[emptiedRuns];
            long stop = Math.Min(sequenceNr + 1, run.End);
            for (long n = run.Start; n < stop; n++)
            {
                removed(run[n]);
            }

            Count -= stop - run.Start;
            if (stop < run.End)
            {
                run.DropTo(stop);
                break;
            }

            emptiedRuns++;
        }

        _runs.RemoveRange(0, emptiedRuns);
    }

    /// <summary>Returns the index of the last run that begins at or before a sequence number; -1 if none does.</summary>
    private int FindRun(long number)
    {
        // An append concerns the last run, and needs no search.
        if (_runs is [.., var last] && last.Start <= number)
        {
            return _runs.Count - 1;
        }

        int firstLater = (int)Bisection.First(0, _runs.Count, (_runs, number), static (at, i) => at._runs[(int)i].Start > at.number);
        return firstLater - 1;
    }

    /// <summary>The record locations of events with consecutive sequence numbers, in one array.</summary>
    private sealed class Run(long start)
    {
        /// <summary>
        /// The locations of the run's events, valid from <see cref="_skipped"/> up to <see cref="_count"/>. Segment numbers take 32 bits,
        /// to save memory.
        /// </summary>
        private (uint Segment, int Offset, int Length)[] _items = new (uint, int, int)[4];

        /// <summary>
        /// The number of deleted events at the front of <see cref="_items"/>. They stay there until they fill more than half of the array.
        /// </summary>
        private int _skipped;

        /// <summary>The number of used slots in <see cref="_items"/>, including the deleted events at its front.</summary>
        private int _count;

        /// <summary>The sequence number of the run's first event that is not deleted.</summary>
        public long Start { get; private set; } = start;

        /// <summary>The number of the run's events that are not deleted.</summary>
        public int Count => _count - _skipped;

        /// <summary>The sequence number after the run's last event.</summary>
        public long End => Start + Count;

        /// <summary>The location of the event with this sequence number, which the run must contain.</summary>
        public RecordLocation this[long sequenceNr]
        {
            get
            {
                (uint segment, int offset, int length) = _items[_skipped + (int)(sequenceNr - Start)];
                return new RecordLocation(segment, offset, length);
            }
        }

        public bool Contains(long sequenceNr) => sequenceNr >= Start && sequenceNr < End;

        /// <summary>Adds the location of the event with the next sequence number, <see cref="End"/>.</summary>
        public void Append(RecordLocation location)
        {
            if (_count == _items.Length)
            {
                Array.Resize(ref _items, _count * 2);
            }

            _items[_count++] = (checked((uint)location.Segment), location.Offset, location.Length);
        }

        /// <summary>Gives an event of this run a new location, after it was copied, and returns the old one.</summary>
        public RecordLocation Replace(long sequenceNr, RecordLocation location)
        {
            RecordLocation old = this[sequenceNr];
            _items[_skipped + (int)(sequenceNr - Start)] = (checked((uint)location.Segment), location.Offset, location.Length);
            return old;
        }

        /// <summary>
        /// Drops the events before sequence number <paramref name="newStart"/>, and shrinks the array once more than half of it is dropped.
        /// </summary>
        public void DropTo(long newStart)
        {
            _skipped += (int)(newStart - Start);
            Start = newStart;
            if (_skipped > _items.Length / 2)
            {
                _items = _items[_skipped.._count];
                _count -= _skipped;
                _skipped = 0;
            }
        }
    }
}
