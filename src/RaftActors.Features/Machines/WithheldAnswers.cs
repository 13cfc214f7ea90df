namespace RaftActors.Features.Machines;

/// <summary>Entries that the others may skip without waiting for this former leader, so that no answer may depend on them.</summary>
internal sealed class WithheldAnswers
{
    private readonly Dictionary<LogIndex, Term> _entries = [];
    private LogIndex _applied;

    /// <summary>False if it is too late. The term is the last one whose answers are concerned.</summary>
    public bool TryAdd(LogIndex entry, Term term)
    {
#if RAFT_MUTANTS
        if (Protocol.Mutants.Active == Mutant.BlockedLeaderBreaksItsPromise)
        {
            return entry > _applied;
        }

#endif
        if (entry > _applied)
        {
            _entries[entry] = term;
        }

        return entry > _applied;
    }

    public void OnSkipped(LogIndex entry) => _entries.Remove(entry);

    /// <summary>Precedes the answers of each run that has been applied, up to this entry.</summary>
    public bool MayAnswer(EntryId last)
    {
        _applied = last.Index;
        foreach ((LogIndex entry, Term term) in _entries)
        {
            if (last.Term > term)
            {
                _entries.Remove(entry);
            }
            else if (entry <= last.Index)
            {
                return false;
            }
        }

        return true;
    }
}
