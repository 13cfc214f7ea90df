namespace RaftActors.Protocol;

// The delivery of committed entries to the state machine, and the limits on its backlog.
internal sealed partial class RaftState
{
    /// <summary>
    /// How far the journal is read ahead of a state machine that replays the log after a start, in reads of
    /// <see cref="RaftOptions.MaxAppendBytes"/>. It keeps the state machine busy without loading the whole log into memory.
    /// </summary>
    private const int ReadAheadAtStart = 4;

    /// <summary>
    /// The last index that the log had when this member started. Replaying the entries up to here does not count as a backlog.
    /// </summary>
    private LogIndex _lastIndexAtStart;

    /// <summary>True once the state machine has failed and applies nothing any more. The member still stores the log and votes.</summary>
    private bool _applyingEnded;

    /// <summary>The pending reads of log entries that are no longer in memory, and have to come from the journal.</summary>
    public EntryReads Reads { get; }

    /// <summary>Counts the entries and bytes that were delivered to the state machine and are not applied yet.</summary>
    public ApplyQueue Applying { get; }

    /// <summary>
    /// True if the backlog of committed but unapplied entries has reached its limit, so that this member accepts no more entries.
    /// </summary>
    /// <remarks>
    /// Entries that the journal held at the start do not count, or a member that replays them would be useless to the stream meanwhile. A
    /// member whose state machine has failed is never full, because waiting for it would not end. Nor is a log-only one: nobody reads it.
    /// </remarks>
    public bool IsApplyQueueFull => IsBacklogAtLimit && !_applyingEnded && Membership.Find(Self) is not { Kind: MemberKind.LogOnly };

    /// <summary>
    /// True if a limit on the backlog is reached: by unapplied entries, by delivered bytes while more new entries wait, or by the committed
    /// bytes that a leader which applies ahead of its disk has not stored yet.
    /// </summary>
    private bool IsBacklogAtLimit =>
        UnappliedEntries >= Options.MaxUnappliedEntries
        || (Applying.Bytes >= Options.MaxUnappliedBytes && CommitIndex > DeliveredIndex && DeliveredIndex > _lastIndexAtStart)
        || (MayApplyAheadOfDisk && Log.BytesBetween(Log.DurableIndex, CommitIndex) >= Options.MaxUnappliedBytes);

    /// <summary>
    /// True if the backlog has shrunk to half its limits, so that a busy follower accepts entries again. Also true if the state machine has
    /// failed: it will never work its backlog off, and the member still has to store the log, which may bring the decision to skip the
    /// failing entry.
    /// </summary>
    public bool IsApplyQueueHalfEmpty =>
        _applyingEnded
        || (!IsApplyQueueFull
            && UnappliedEntries <= Options.MaxUnappliedEntries / 2
            && (Applying.Bytes <= Options.MaxUnappliedBytes / 2 || CommitIndex == DeliveredIndex));

    /// <summary>The number of committed entries in the state machine's backlog, without those that the log held at the start.</summary>
    private long UnappliedEntries => Log.Gaps.Count(LogIndex.Max(BacklogBase, _lastIndexAtStart), CommitIndex);

    /// <summary>
    /// True if this leader may apply entries that a quorum has on disk before its own disk has them
    /// (<see cref="RaftOptions.ApplyBeforeOwnDisk"/>, thesis section 10.2.1).
    /// </summary>
    /// <remarks>A log-only leader, or one that the membership no longer allows to lead, has no clients that would benefit.</remarks>
    private bool MayApplyAheadOfDisk => Options.ApplyBeforeOwnDisk && Leadership is { IsCaretaker: false } && Membership.MayLead(Self);

    /// <summary>
    /// The index after which the backlog begins. It is the applied index, but no more than the durable index on a leader that applies ahead
    /// of its disk. Otherwise a stalled disk would let that leader accept entries without limit.
    /// </summary>
    private LogIndex BacklogBase => MayApplyAheadOfDisk ? LogIndex.Min(AppliedIndex, Log.DurableIndex) : AppliedIndex;

    /// <summary>
    /// The highest index that a snapshot may cover: the entries must be delivered to the state machine, and be on this member's own disk. A
    /// snapshot replaces a part of the log, so it must not be ahead of the log.
    /// </summary>
    public LogIndex MaxSnapshotIndex
    {
        get
        {
#if RAFT_MUTANTS
            if (Mutants.Active == Mutant.SnapshotBeforeOwnDisk)
            {
                return DeliveredIndex;
            }

#endif
            return LogIndex.Min(DeliveredIndex, Log.DurableIndex);
        }
    }

    /// <summary>
    /// The applied index that this follower reports to its leader. A member whose state nobody reads (it is log-only, or its state
    /// machine has failed) reports its durable index instead, so that it does not appear to lag.
    /// </summary>
    public LogIndex ReportedApplied =>
        _applyingEnded || Membership.Find(Self) is { Kind: MemberKind.LogOnly } ? Log.DurableIndex : AppliedIndex;

    /// <summary>
    /// True if the state machine runs and has been given all committed entries, so that it will soon reach the commit index. Only then may
    /// a leader delay its commit notices until it has applied the entries itself.
    /// </summary>
    public bool HasDeliveredAllCommitted => DeliveredIndex == CommitIndex && !_applyingEnded;

    /// <summary>
    /// Records that the state machine has failed. The member still stores the log and votes, and the backlog of unapplied entries no longer
    /// makes it decline new ones.
    /// </summary>
    public void EndApplying()
    {
        _applyingEnded = true;
        DeliverCommitted();
    }

    /// <summary>
    /// Delivers entries that were read from the journal to the state machine, if they are still the next ones that it needs, and continues
    /// with the following ones. After a failed read, <paramref name="batches"/> is empty, and the entries are requested again.
    /// </summary>
    public void OnEntriesReadForStateMachine(LogIndex first, IReadOnlyList<EntryBatch> batches)
    {
        LogIndex last = batches.Count > 0 ? LogIndex.Min(batches[^1].LastIndex, CommitIndex) : LogIndex.Zero;

        // A snapshot may have replaced the log during the read.
        bool isStillNeeded = _toRestore is null && !_applyingEnded && first == DeliveredIndex.Next;
        if (isStillNeeded && last >= first)
        {
            Deliver(first, last, batches);
        }

        DeliverCommitted();
    }

    /// <summary>
    /// Delivers the next entries that are committed and on this member's own disk to the state machine, as far as its queue has room. A
    /// snapshot that has replaced the log is restored first.
    /// </summary>
    /// <remarks>
    /// Raft would allow applying as soon as a quorum has an entry, but after a crash the state machine could then be ahead of its own log.
    /// So only a leader does that, and only with <see cref="RaftOptions.ApplyBeforeOwnDisk"/>.
    /// </remarks>
    private void DeliverCommitted()
    {
        if (_toRestore is { } restore)
        {
            if (restore.Mark > Outbox.Durable)
            {
                return;
            }

            _toRestore = null;
            DeliveredIndex = restore.Snapshot.Last.Index;
            Effects.Add(new Effect.RestoreState(restore.Snapshot));
        }

        LogIndex last = LastDeliverableIndex();
        if (last <= DeliveredIndex)
        {
            return;
        }

        if (_applyingEnded)
        {
            DeliverWithoutApplying(last);
            return;
        }

        LogIndex lastThatFits = DeliveredIndex + Applying.Room;
        if (lastThatFits == DeliveredIndex)
        {
            return;
        }

        LogIndex first = DeliveredIndex.Next;
        if (first < Log.FirstInMemory)
        {
            RequestFromJournal(first, last);
            return;
        }

        IReadOnlyList<EntryBatch> batches = Log.Covering(first, last, lastThatFits, Applying.RoomForBytes);
        Deliver(first, LogIndex.Min(last, batches[^1].LastIndex), batches);
    }

    /// <summary>
    /// Requests committed entries that are no longer in memory from the journal, for the state machine. During the replay after a start it
    /// reads only a little ahead, to save memory. The state machine's next progress report then triggers the next read.
    /// </summary>
    private void RequestFromJournal(LogIndex first, LogIndex last)
    {
        bool isReplaying = first <= _lastIndexAtStart;
        if (isReplaying && Applying.Bytes >= ReadAheadAtStart * (long)Options.MaxAppendBytes)
        {
            return;
        }

        Reads.Request(NodeId.None, first, LogIndex.Min(last, Log.FirstInMemory.Previous), Options.MaxAppendBytes);
    }

    /// <summary>
    /// Returns the highest index that may be delivered to the state machine: the commit index, but no more than this member's disk has,
    /// unless it is a leader that may apply ahead of its disk.
    /// </summary>
    private LogIndex LastDeliverableIndex()
    {
#if RAFT_MUTANTS
        if (Mutants.Active == Mutant.AppliesBeforeOwnDisk)
        {
            return CommitIndex;
        }

#endif
        return MayApplyAheadOfDisk ? CommitIndex : LogIndex.Min(CommitIndex, Log.DurableIndex);
    }

    /// <summary>
    /// Reports entries as committed although the state machine has failed, so that the clients that wait for them get an answer. Entries
    /// that are no longer in memory are left out, because no client waits for those.
    /// </summary>
    private void DeliverWithoutApplying(LogIndex last)
    {
        LogIndex first = LogIndex.Max(DeliveredIndex.Next, Log.FirstInMemory);
        DeliveredIndex = last;
        if (first <= last)
        {
            Effects.Add(new Effect.Commit(first, last, Log.Covering(first, last)));
        }
    }

    /// <summary>
    /// Emits the effect that gives committed entries to the state machine, and counts them as its backlog until they are applied.
    /// </summary>
    private void Deliver(LogIndex first, LogIndex last, IReadOnlyList<EntryBatch> batches)
    {
        DeliveredIndex = last;
        Applying.Add(Log.Gaps.Count(first.Previous, last), last, batches);
        Effects.Add(new Effect.Commit(first, last, batches));
    }
}
