namespace RaftActors.TestKit.Invariants;

/// <summary>What a member's disk holds, as far as the invariants ask: its term, its vote and the IDs of its entries.</summary>
internal class JournalImage
{
    // The last entry of each term.
    private readonly List<EntryId> _durableLog = [];
    private LogIndex _base;

    /// <summary>The term and vote that a restart will find.</summary>
    public TermState DurableTerm { get; private set; } = TermState.Initial;

    /// <summary>The last index that a restart will find.</summary>
    public LogIndex DurableIndex => _durableLog.Count == 0 ? LogIndex.Zero : _durableLog[^1].Index;

    /// <summary>The term of a durable entry; null when the disk does not hold the index.</summary>
    public Term? DurableTermAt(LogIndex index) =>
        index > LogIndex.Zero && index <= DurableIndex ? _durableLog.Find(last => last.Index >= index).Term : null;

    /// <summary>True when the disk holds the entry, or a snapshot that covers it.</summary>
    public bool Holds(LogIndex index, Term term) => index < _base || DurableTermAt(index) == term;

    /// <summary>Has the term, the vote and the IDs of the entries with which this core starts, but no events.</summary>
    public static JournalImage RecoveredBy(RaftCore core)
    {
        JournalImage journal = new()
        {
            DurableTerm = new TermState(core.Term, core.VotedFor) { Generation = core.Generation },
            _base = core.Snapshot?.Last.Index ?? core.LogBase.Index,
        };
        for (LogIndex index = core.LogBase.Index; index < core.LastEntry.Index; index = core.EntryFrom(index.Next))
        {
            if (core.TermAt(index) is { } term && term != core.TermAt(core.EntryFrom(index.Next)))
            {
                journal._durableLog.Add(new EntryId(term, index));
            }
        }

        journal._durableLog.Add(core.LastEntry);
        return journal;
    }

    /// <summary>A copy of what is on the disk now.</summary>
    public virtual JournalImage Copy() => CopyTo(new JournalImage());

    /// <summary>A write has become durable.</summary>
    public void Store(RaftEvent fact)
    {
        switch (fact)
        {
            case TermState state:
                DurableTerm = state;
                break;
            case RecoveryForced forced:
                DurableTerm = forced.State;
                Keep(forced.Batch);
                break;
            case EntriesAppended appended:
                Keep(appended.Batch);
                break;
            case LogCompacted compacted:
                EntryId last = compacted.Snapshot.Last;
                if (DurableTermAt(last.Index) != last.Term)
                {
                    // The snapshot takes the place of the log; what it stands for is counted as there.
                    _durableLog.Clear();
                    _durableLog.Add(last);
                }

                _base = LogIndex.Max(_base, last.Index);
                break;
        }
    }

    protected T CopyTo<T>(T empty)
        where T : JournalImage
    {
        empty.DurableTerm = DurableTerm;
        empty._base = _base;
        empty._durableLog.AddRange(_durableLog);
        return empty;
    }

    private void Keep(EntryBatch batch)
    {
        LogIndex previous = batch.FirstIndex.Previous;
        if (previous > DurableIndex)
        {
            throw new InvariantBrokenException($"storage: {batch} is written after a log that ends at {DurableIndex}");
        }

        Term? before = DurableTermAt(previous);
        _durableLog.RemoveAll(last => last.Index >= previous);
        if (before is { } term && term != batch.Term)
        {
            _durableLog.Add(new EntryId(term, previous));
        }

        _durableLog.Add(batch.LastId);
    }
}
