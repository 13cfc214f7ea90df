namespace RaftActors.Protocol;

/// <summary>
/// One client session in the replicated <see cref="SessionTable"/>: when it was last used, and the results of its recent commands, with
/// which retries are answered.
/// </summary>
internal sealed class ClientSession(ulong id, TimeSpan timeout, int maxResults, int maxResultBytes)
{
    /// <summary>The session's ID, which is the log index of the entry that opened it.</summary>
    public ulong Id { get; } = id;

    /// <summary>How long the session may stay unused before it expires, in the time that leaders write into the log.</summary>
    public TimeSpan Timeout { get; } = timeout;

    /// <summary>How many commands the session remembers. Beyond that, those with the lowest serial numbers are dropped.</summary>
    public int MaxResults { get; } = maxResults;

    /// <summary>
    /// The limit on the total size of the remembered results. Beyond it, the bytes of the oldest results are dropped, but the session still
    /// knows that their commands were applied.
    /// </summary>
    public int MaxResultBytes { get; } = maxResultBytes;

    /// <summary>
    /// The index of the last entry that used the session. If there are too many sessions, the one with the lowest is evicted.
    /// </summary>
    public LogIndex LastUse { get; set; }

    /// <summary>
    /// The log time (the time that leaders write into the log) of the session's last use, from which its timeout counts. Commands carry no
    /// time, so it is updated when the log next records one.
    /// </summary>
    public TimeSpan ActiveAt { get; set; }

    /// <summary>
    /// True if the session was used since the log last recorded a time. That use counts as of the next recorded time, so the session never
    /// expires too early.
    /// </summary>
    public bool IsFresh { get; set; }

    /// <summary>
    /// The lowest serial number that is accepted as a new command. A lower one without a remembered result is refused, because it may have
    /// been applied before.
    /// </summary>
    public ulong Floor { get; set; } = 1;

    /// <summary>The session's most recent commands and their results, ordered by serial number. Retries are answered from them.</summary>
    public RememberedResults Results { get; } = new();

    /// <summary>The total size in bytes of the remembered results.</summary>
    public long Bytes { get; set; }

    /// <summary>
    /// The serial numbers whose results were added, changed or removed since the session was last stored, so that a state on disk writes
    /// only those. Null if the session is unchanged, or changes are not tracked.
    /// </summary>
    public HashSet<ulong>? ChangedSerials { get; set; }

    /// <summary>The log time (the time that leaders write into the log) at which the session expires unless it is used again.</summary>
    public TimeSpan ExpiresAt => ActiveAt + Timeout;

    /// <summary>
    /// Records a command that is about to be applied, and returns the place for its result. If the session then has too many, it drops the
    /// lowest serial number, which may be this one, and refuses that and all lower ones from now on.
    /// </summary>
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

    /// <summary>
    /// Stores a copy of an applied command's result, for retries. Results that exceed <see cref="MaxResultBytes"/> are passed to
    /// <paramref name="overflow"/> (a local cache outside of the replicated state) instead, lowest serial number first. That choice does
    /// not depend on how the entries were batched, so it is the same on every member.
    /// </summary>
    public void StoreResult(RememberedResult result, ReadOnlyMemory<byte> bytes, IResultOverflow? overflow)
    {
        if (!result.IsRemembered)
        {
            // Later commands of the same batch have pushed it out, but a retry before those is still to be answered with it.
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
        EvictResultBytes(overflow);
    }

    /// <summary>
    /// Drops the bytes of results, lowest serial number first, until the rest fits into <see cref="MaxResultBytes"/>, and passes them to
    /// <paramref name="overflow"/>, a local cache outside of the replicated state. The session still knows that those commands were
    /// applied.
    /// </summary>
    private void EvictResultBytes(IResultOverflow? overflow)
    {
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
