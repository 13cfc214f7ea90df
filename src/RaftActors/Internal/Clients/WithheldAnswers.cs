namespace RaftActors.Internal.Clients;

/// <summary>
/// Entries that the others may skip without waiting for this former leader, so that no answer may depend on their effect. Thread-safe.
/// </summary>
internal sealed class WithheldAnswers
{
    private readonly Lock _gate = new();
    private readonly Dictionary<LogIndex, Term> _entries = [];
    private LogIndex _applied;

    /// <summary>False if it is too late. The term is the last one whose answers are concerned.</summary>
    public bool TryAdd(LogIndex entry, Term term)
    {
        lock (_gate)
        {
            if (entry > _applied)
            {
                _entries[entry] = term;
            }

            return entry > _applied;
        }
    }

    public void OnSkipped(LogIndex entry)
    {
        lock (_gate)
        {
            _entries.Remove(entry);
        }
    }

    /// <summary>Precedes the answers of each run that has been applied.</summary>
    public bool MayAnswer(ApplyRun run)
    {
        lock (_gate)
        {
            _applied = run.To;
            foreach ((LogIndex entry, Term term) in _entries)
            {
                if (run.Batch.Term > term)
                {
                    _entries.Remove(entry);
                }
                else if (entry <= run.To)
                {
                    return false;
                }
            }

            return true;
        }
    }
}
