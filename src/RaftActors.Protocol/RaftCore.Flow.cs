namespace RaftActors.Protocol;

// Flow control: the entries in memory, reads of older ones from the journal, and the state machine's backlog.
internal sealed partial class RaftCore
{
    /// <summary>The first index whose entry is in memory. Earlier entries of the log are only in the journal.</summary>
    public LogIndex FirstInMemory => _state.Log.FirstInMemory;

    /// <summary>The size in bytes of the log entries that are held in memory.</summary>
    public long LogBytesInMemory => _state.Log.BytesInMemory;

    /// <summary>
    /// The bytes of entries in memory that are also on disk, and so could be evicted. <see cref="RaftOptions.MaxLogBytesInMemory"/> bounds
    /// them.
    /// </summary>
    public long DurableBytesInMemory => _state.Log.DurableBytesInMemory;

    /// <summary>The number of reads from the journal that are in progress, for peers and for the state machine.</summary>
    public int EntryReadsUnderWay => _state.Reads.Count;

    /// <summary>The number of reads from the journal that have failed, or returned other entries than the log has.</summary>
    public long FailedEntryReads => _state.Reads.Failed;

    /// <summary>The number of committed entries that were delivered to the state machine and are not applied yet.</summary>
    public long UnappliedEntries => _state.Applying.Entries;

    /// <summary>The size in bytes of the batches that were delivered to the state machine and are not applied yet.</summary>
    public long UnappliedBytes => _state.Applying.Bytes;

    /// <summary>
    /// True if the backlog of committed but unapplied entries has reached its limit, so that this member accepts no more entries.
    /// </summary>
    public bool IsApplyQueueFull => _state.IsApplyQueueFull;

    /// <summary>
    /// Completes a read from the journal, and passes the batches to the peer or the state machine that needed them. Batches that do not
    /// match the log are discarded, because the entries may have been replaced meanwhile. No batches means that the read failed. An answer
    /// whose ticket (the number of the read) is unknown is ignored.
    /// </summary>
    private void OnEntriesRead(long ticket, IReadOnlyList<EntryBatch> batches)
    {
        if (_state.Reads.End(ticket) is not { } read)
        {
            return;
        }

        bool matchesLog = batches.Count > 0 && _state.Log.Holds(read.First, batches);
#if RAFT_MUTANTS
        matchesLog |= Mutants.Active == Mutant.ReplacedEntriesAreServed && batches.Count > 0;
#endif
        if (!matchesLog && read.First > _state.Log.Base.Index)
        {
            _state.Reads.CountFailure();
        }

        IReadOnlyList<EntryBatch> usable = matchesLog ? batches : [];
        if (read.For.IsNone)
        {
            _state.OnEntriesReadForStateMachine(read.First, usable);
        }
        else
        {
            _leader.Feed.OnEntriesRead(read.For, read.First, usable);
        }
    }
}
