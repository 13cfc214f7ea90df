namespace RaftActors.Protocol;

/// <summary>One session: when it was last used, and which of its commands are done.</summary>
internal sealed class ClientSession(ulong id, TimeSpan timeout, int maxResults, int maxResultBytes)
{
    public ulong Id { get; } = id;

    public TimeSpan Timeout { get; } = timeout;

    public int MaxResults { get; } = maxResults;

    public int MaxResultBytes { get; } = maxResultBytes;

    /// <summary>The last entry that used it: decides who goes when there are too many.</summary>
    public LogIndex LastUse { get; set; }

    /// <summary>When that was, as far as the log has told the time.</summary>
    public TimeSpan ActiveAt { get; set; }

    /// <summary>Used since the log last told the time. The use counts as of the next time that it does: never too early for the client.</summary>
    public bool IsFresh { get; set; }

    /// <summary>Serials below this that are not among the results are refused.</summary>
    public ulong Floor { get; set; } = 1;

    public RememberedResults Results { get; } = new();

    /// <summary>Bytes of the results.</summary>
    public long Bytes { get; set; }

    /// <summary>The serials whose results were added, changed or removed; null unless it is among the table's tracked changes.</summary>
    public HashSet<ulong>? ChangedSerials { get; set; }

    public TimeSpan ExpiresAt => ActiveAt + Timeout;

    /// <summary>Remembers that a command is applied now; the lowest serial makes room, be it this one.</summary>
    public RememberedResult Add(ulong serial, EntryId entry, IResultOverflow? overflow)
    {
        RememberedResult result = new(this, serial, entry) { IsRemembered = true };
        Results.Add(result);
        ChangedSerials?.Add(serial);
        while (Results.Count > MaxResults)
        {
            RememberedResult lowest = Results.RemoveLowest();
            lowest.IsRemembered = false;
            ChangedSerials?.Add(lowest.Serial);
            Bytes -= lowest.Result.Length;
            if (lowest.IsForgotten)
            {
                overflow?.Remove(lowest.Id);
            }

#if RAFT_MUTANTS
            if (Mutants.Active == Mutant.OldSerialsAreForgotten)
            {
                continue;
            }
#endif
            Floor = lowest.Serial + 1;
        }

        return result;
    }

    /// <summary>The result of a command that is still remembered. Which of them are forgotten depends on serials only, so it is the same however the entries were grouped.</summary>
    public void Keep(RememberedResult result, ReadOnlyMemory<byte> bytes, IResultOverflow? overflow)
    {
        if (!result.IsRemembered)
        {
            // Later commands of the same batch have pushed it out, but a repetition before those is still to be answered with it.
            result.Result = bytes.ToArray();
            return;
        }

        ChangedSerials?.Add(result.Serial);
        if (bytes.Length > MaxResultBytes)
        {
            result.IsForgotten = true;
            overflow?.Add(result.Id, bytes.ToArray());
            return;
        }

        result.Result = bytes.ToArray();
        Bytes += bytes.Length;
        for (int i = 0; Bytes > MaxResultBytes; i++)
        {
            RememberedResult lowest = Results.Values[i];
            if (!lowest.Result.IsEmpty)
            {
                Bytes -= lowest.Result.Length;
                overflow?.Add(lowest.Id, lowest.Result);
                lowest.Result = default;
                lowest.IsForgotten = true;
                ChangedSerials?.Add(lowest.Serial);
            }
        }
    }
}
