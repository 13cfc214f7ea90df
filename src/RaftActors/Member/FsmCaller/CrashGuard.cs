using RaftActors.Features.Machines;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics.Crashes;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.Snapshots;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// Keeps one instance of a state machine from repeating a call that kills the process at every start. It never drops an entry, because a
/// kill from outside looks the same: the call is only held, which means that it is not made.
/// </summary>
/// <remarks>
/// The first death shows only that the member was running. The next process marks each entry of the recovered log in the
/// <see cref="CrashRecord"/> before it applies it, so the second death names a suspect. The third process gives that a call and a
/// <see cref="SuspectTurns">turn</see> of its own, and the fourth holds it.
/// </remarks>
internal sealed class CrashGuard(NodeCrashes node, StreamLink link)
{
    /// <summary>
    /// How many entries beyond the end of its recovered log a former leader is assumed to have applied before they reached its own disk.
    /// One of those may have killed the process, so they are suspected like the entries in the log.
    /// </summary>
    private const int MaxAhead = 100_000;

    /// <summary>The file in which this node's crash records survive the death of the process.</summary>
    private readonly CrashFile _file = node.FileOf(link.Self);

    /// <summary>The context of the state machine's mailbox, for logging. Set by <see cref="Attach"/>.</summary>
    private CallerContext _context = null!;

    /// <summary>
    /// Computes the hash of the application's binaries, by which the record tells a new build from the one that died. Set by
    /// <see cref="Attach"/>.
    /// </summary>
    private Func<ulong> _build = null!;

    /// <summary>
    /// This member's crash record: how often its process has died, and in which calls. Null until <see cref="Record"/> is first used.
    /// </summary>
    private CrashRecord? _record;

    /// <summary>
    /// The current message's place in a node-wide reader-writer lock, which lets the last try of a call that is suspected of killing the
    /// process run apart from other streams' suspects. Null if the message needs none.
    /// </summary>
    private SuspectTurns.Turn? _turn;

    /// <summary>
    /// The last entry that the previous process can have been applying when it died; later entries are never suspected of that. Set by
    /// <see cref="OnRecovered"/>.
    /// </summary>
    private EntryId _logEnd;

    /// <summary>
    /// True if the member started with an empty journal. An existing crash record is then about another log, and is deleted.
    /// </summary>
    private bool _isLogNew;

    /// <summary>
    /// True once this instance of the state machine has ended or was abandoned, after which it no longer records calls in the crash record.
    /// That may then belong to the next instance, while a call of this one can still return.
    /// </summary>
    private volatile bool _hasEnded;

    /// <summary>
    /// True if the process has died while it ran an entry on trial, to show an operator what a skip would do, and that trial is therefore
    /// not repeated. The node's actor reads this after the state machine has stopped.
    /// </summary>
    public bool HasDiedInTrial => _record?[WatchedCall.Trial].IsHeld == true;

    /// <summary>
    /// True if the process has died while it hashed or saved the state. Optional hashes are then left out, because hashing an earlier state
    /// would clear that suspicion.
    /// </summary>
    public bool SuspectsState => Record[WatchedCall.Hash].Deaths > 0 || Record[WatchedCall.Save].Deaths > 0;

    /// <summary>
    /// This member's crash record. It is opened at its first use, after the log, so that a second process that is started on the same
    /// folder never touches it.
    /// </summary>
    private CrashRecord Record => _record ??= Open();

    /// <summary>
    /// Gives the guard the state machine's context and the hash of the build, which it needs before it opens the crash record.
    /// </summary>
    /// <param name="context">The context of the state machine's mailbox, for logging.</param>
    /// <param name="build">Hashes the binaries, once the state machine exists.</param>
    public void Attach(CallerContext context, Func<ulong> build)
    {
        _context = context;
        _build = build;
    }

    /// <summary>
    /// Records where the recovered log ends, which bounds the entries that may have killed the previous process. The node's actor calls
    /// this before it passes the first entry to the state machine.
    /// </summary>
    public void OnRecovered(RaftCore core, bool isLogNew, bool appliesBeforeOwnDisk)
    {
        _isLogNew = isLogNew;
        bool mayHaveAppliedAhead = appliesBeforeOwnDisk && core.VotedFor == link.Self;
        _logEnd = mayHaveAppliedAhead ? new EntryId(core.Term, core.LastEntry.Index + MaxAhead) : core.LastEntry;
    }

    /// <summary>
    /// Returns the task that the mailbox must await before it handles this message. The last try of a call that is suspected of killing the
    /// process must run apart from such calls of other streams, so that the right one is blamed. The task is already complete for a message
    /// without a suspected call. <see cref="EndTurn"/> must follow the handling.
    /// </summary>
    public Task TakeTurnAsync(object message)
    {
        // Only entries may cause the record to be opened: they show that the log has been recovered.
        if (_turn is null && (message is ApplyRuns || _record is not null))
        {
            bool isAlone = IsLastTry(message);
            _turn = isAlone || HasWatchedCommand(message) ? node.Turns.Enter(isAlone) : null;
        }

        return _turn?.Begun.Task ?? Task.CompletedTask;
    }

    /// <summary>
    /// Releases the node-wide lock that <see cref="TakeTurnAsync"/> has taken, if any, so that other streams can make their calls that are
    /// suspected of killing the process. Thread-safe.
    /// </summary>
    public void EndTurn()
    {
        if (_turn is not null && Interlocked.Exchange(ref _turn, null) is { } turn)
        {
            node.Turns.Leave(turn);
        }
    }

    /// <summary>
    /// Returns the exception to stop the state machine with, if this entry has killed the process too often. Null if the entry may be
    /// applied, or is skipped anyway.
    /// </summary>
    public CallHeldException? WhyHeld(ApplyRun run, LogIndex index)
    {
        EntryId entry = new(run.Batch.Term, index);
        if (MarkOf(entry) is not { IsHeld: true } mark || mark.Suspect != entry)
        {
            return null;
        }

        bool isSkipped = run.Skipped?.Select(static skipped => skipped.Index).Contains(index) == true;
        return isSkipped ? null : new CallHeldException(mark, maySkip: !Covers(Record.Applied, entry));
    }

    /// <summary>
    /// Returns the last index that may be applied in one call with <paramref name="from"/>; on a healthy node that is
    /// <paramref name="to"/>. After a crash, a suspected entry gets a call of its own, and replayed entries share none with new ones, so
    /// that the next crash can be attributed.
    /// </summary>
    public LogIndex EndOfCall(EntryBatch batch, LogIndex from, LogIndex to, bool isTyped)
    {
        EntryId first = new(batch.Term, from);
        if (!IsWatched(first))
        {
            return to;
        }

        if (IsReplay(first))
        {
            to = LogIndex.Min(to, Record.AppliedByBuild.Index);
        }

        if (SuspectIn(batch, from) is not { } suspect)
        {
            return to;
        }

        return suspect == from || !isTyped ? from : LogIndex.Min(to, suspect.Previous);
    }

    /// <summary>
    /// Records each of these entries in the crash file as the state machine reaches it, until the result is disposed. If the process dies
    /// meanwhile, the next one knows which entry to suspect. Returns null if no record is needed, as on a node that has not crashed.
    /// </summary>
    public IDisposable? Watch(ApplyRun run, CommittedEntries entries, bool isTyped)
    {
        if (MarkOf(new EntryId(run.Batch.Term, run.From)) is not { } mark)
        {
            return null;
        }

        // A byte state machine may enumerate ahead, so each earlier entry of the suspect's batch takes its place in turn.
        bool becomesSuspect = !isTyped && mark.IsLastTry && SuspectIn(run.Batch, run.From) is not null;
        MarkedCall call = new(this, mark, new EntryId(run.Batch.Term, entries.First), becomesSuspect);
        entries.OnReached = call.MoveTo;
        return call;
    }

    /// <summary>
    /// Records in the crash file, until the result is disposed, that this entry is run on trial to show an operator what a skip would do.
    /// If the process dies meanwhile, the next one knows that the trial was the cause.
    /// </summary>
    public IDisposable WatchTrial(EntryId entry) => new MarkedCall(this, Record[WatchedCall.Trial], entry);

    /// <summary>
    /// Records in the crash file that the migration to this version runs, until the result is disposed, so that a crash can be attributed
    /// to it. If this build has applied the entry that raises the version (<paramref name="raise"/>) before, it counts as a replay. The
    /// result is null if no record is needed. Throws if the call has killed the process too often to be made again.
    /// </summary>
    public IDisposable? WatchMigration(int version, EntryId raise) =>
        IsReplay(raise) ? Watch(WatchedCall.Replay, raise) : Watch(WatchedCall.Migration, version);

    /// <summary>
    /// Records in the crash file that a call other than a command runs, such as a hash or a snapshot, until any thread disposes the result.
    /// A crash meanwhile is attributed to it. <paramref name="number"/> tells such calls apart, like a migration's version. Returns null if
    /// this kind of call need not be recorded now.
    /// </summary>
    /// <exception cref="CallHeldException">The call must not be made.</exception>
    public IDisposable? Watch(WatchedCall kind, long number = 1) => Watch(kind, new EntryId(Term.Zero, new LogIndex(number)));

    /// <summary>
    /// Runs <paramref name="save"/>, and records its two phases in the crash file: capturing the state, until it returns, and writing the
    /// snapshot, until its task ends.
    /// </summary>
    /// <exception cref="CallHeldException">The call must not be made.</exception>
    public Task WatchSave(Func<Task> save)
    {
        IDisposable? writing = Watch(WatchedCall.Write);
        Task written = Task.CompletedTask;
        try
        {
            using IDisposable? capturing = Watch(WatchedCall.Save);
            written = save();
        }
        finally
        {
            if (writing is not null)
            {
                _ = written.ContinueWith(_ => writing.Dispose(), TaskScheduler.Default);
            }
        }

        return written;
    }

    /// <summary>
    /// Records that the entries up to <paramref name="last"/> were applied without a crash, and clears the suspicions that this disproves.
    /// It does no IO: the record is written later, in the background.
    /// </summary>
    public void OnApplied(EntryId last)
    {
        CrashRecord record = Record;
        lock (record.Gate)
        {
            if (!Covers(record.Applied, last))
            {
                record.Applied = last;
            }

            if (!IsReplay(last))
            {
                record.AppliedByBuild = last;
            }

            bool hasSurvivedWatchedEntries = !IsWatched(last) || last == record.WatchedUpTo;
            if (hasSurvivedWatchedEntries)
            {
                record.Deaths = 0;
            }

            foreach (WatchedCall kind in (ReadOnlySpan<WatchedCall>)[WatchedCall.Command, WatchedCall.Replay, WatchedCall.Trial])
            {
                // The suspect was skipped, or a snapshot or a restore has replaced it.
                if (record[kind] is { Deaths: > 0 } mark && (last == mark.Suspect || !Covers(mark.Suspect, last)))
                {
                    mark.ClearSuspect();
                }
            }

            node.WriteLater(_file, record);
        }
    }

    /// <summary>
    /// Records a clean end after the state machine's last call has returned, so that the next process counts no crash. If the stream was
    /// stopped on purpose, its next start tries once more the calls that are blocked for having killed the process.
    /// </summary>
    public void End()
    {
        if (_record is { } record)
        {
            UpdateRecord(() =>
            {
                record.IsRunning = false;
                record.MayTryAgain = link.Gate.IsStopping;
            });
        }

        Abandon();
    }

    /// <summary>
    /// Stops recording this state machine's calls in the crash record, and lets other streams' suspected calls run. A call that is recorded
    /// as running stays so, because it may be in <see cref="Environment.Exit"/>. Thread-safe.
    /// </summary>
    public void Abandon()
    {
        _hasEnded = true;
        EndTurn();
    }

    /// <summary>
    /// True if <paramref name="entry"/> is at or before <paramref name="last"/> in both term and index. The index alone would not do,
    /// because a restore repeats indexes in later terms.
    /// </summary>
    private static bool Covers(EntryId last, EntryId entry) => entry.Term <= last.Term && entry.Index <= last.Index;

    /// <summary>
    /// True if this build of the application has already applied the entry on this member. A crash while it is applied again is weaker
    /// evidence against the entry, and is counted separately.
    /// </summary>
    private bool IsReplay(EntryId entry) => Covers(Record.AppliedByBuild, entry);

    /// <summary>
    /// True if the entry may have killed an earlier process: one has died, and the entry lies within the log that this one has recovered.
    /// </summary>
    private bool IsWatched(EntryId entry)
    {
        if (Record.Deaths <= 0)
        {
            return false;
        }

        Record.WatchedUpTo ??= _logEnd;
        return Covers(Record.WatchedUpTo.Value, entry);
    }

    /// <summary>
    /// True if calls of this kind are recorded in the crash file now: the process has died often enough to justify the cost, or one of them
    /// is already suspected.
    /// </summary>
    private bool IsMarking(CallMark mark) => Record.DeathsAtStart >= mark.UnmarkedDeaths || mark.Deaths > 0;

    /// <summary>
    /// Returns the slot of the crash record in which this entry is noted while it is applied, so that a crash can be attributed to it.
    /// Replays and new commands have separate slots. Null if the entry need not be noted.
    /// </summary>
    private CallMark? MarkOf(EntryId entry)
    {
        if (!IsWatched(entry))
        {
            return null;
        }

        CallMark mark = Record[IsReplay(entry) ? WatchedCall.Replay : WatchedCall.Command];
        return IsMarking(mark) ? mark : null;
    }

    /// <summary>
    /// Returns the index of the entry that is suspected of killing the process, if it is in this batch at or after <paramref name="from"/>;
    /// otherwise null.
    /// </summary>
    private LogIndex? SuspectIn(EntryBatch batch, LogIndex from)
    {
        if (MarkOf(new EntryId(batch.Term, from))?.Suspect is not { } suspect)
        {
            return null;
        }

        bool isInBatch = suspect.Term == batch.Term && suspect.Index >= from && suspect.Index <= batch.LastIndex;
        return isInBatch ? suspect.Index : null;
    }

    /// <summary>
    /// True if the message applies entries that may have killed the previous process, and that are not just a replay for this build.
    /// </summary>
    private bool HasWatchedCommand(object message) => Record.Deaths > 0 && message is ApplyRuns apply
        && apply.Runs.Any(run => IsWatched(new(run.Batch.Term, run.From)) && !IsReplay(new(run.Batch.Term, run.To)));

    /// <summary>
    /// True if handling the message may make a call that is suspected of killing the process, and that is blocked if the process dies in it
    /// once more.
    /// </summary>
    private bool IsLastTry(object message) => message switch
    {
        CaptureSnapshot => Record[WatchedCall.Save].IsLastTry,
        ApplyRuns { Runs: [.., var run] } when Record[WatchedCall.Command] is { IsLastTry: true } mark
            && mark.Suspect.Index <= run.Batch.LastIndex => true,
        ApplyRuns or MachineRequest => Record[WatchedCall.Migration].IsLastTry || Record[WatchedCall.Hash].IsLastTry,
        _ => false,
    };

    /// <summary>
    /// Records in the crash file that this call runs, until the result is disposed; null if its kind needs no mark now. Throws a
    /// <see cref="CallHeldException"/> if the call has killed the process too often.
    /// </summary>
    private MarkedCall? Watch(WatchedCall kind, EntryId call) => Record[kind] switch
    {
        { IsHeld: true } mark when mark.Suspect == call => throw new CallHeldException(mark, maySkip: false),
        var mark => IsMarking(mark) ? new MarkedCall(this, mark, call) : null,
    };

    /// <summary>
    /// Loads this member's crash record, marks it as running under the current build, and logs each suspected call that is going to be
    /// tried again.
    /// </summary>
    private CrashRecord Open()
    {
        if (_isLogNew)
        {
            _file.Delete(link.Id);
        }

        ulong build = _build();
        CrashRecord record = _file.RecordOf(link.Id);
        _record = record;
        UpdateRecord(() => record.Begin(build));
        foreach (CallMark mark in record.Marks.Where(static mark => mark is { Deaths: > 0, IsHeld: false }))
        {
            CrashLogLines.TriesAgain(_context.Log, link.Id, link.Self, CallHeldException.Describe(mark));
        }

        return record;
    }

    /// <summary>
    /// Changes the crash record under its lock, and then writes it to the file. Does nothing once this instance is abandoned.
    /// </summary>
    private void UpdateRecord(Action change)
    {
        lock (Record.Gate)
        {
            if (_hasEnded)
            {
                return;
            }

            change();
        }

        _file.Write(Record);
    }

    /// <summary>
    /// A call that is recorded as running in the crash file until this object is disposed. If it returns or throws, it has not killed the
    /// process.
    /// </summary>
    private sealed class MarkedCall : IDisposable
    {
        private readonly CrashGuard _guard;

        /// <summary>
        /// The slot of the crash record for this kind of call, which names the running call and the one that is suspected of earlier
        /// crashes.
        /// </summary>
        private readonly CallMark _mark;

        /// <summary>
        /// The call that was suspected of killing the process when this one began; zero if there was none. This call may take its place in
        /// the crash record while it runs, and <see cref="Dispose"/> puts it back.
        /// </summary>
        private readonly EntryId _suspect;

        /// <summary>
        /// Records the call as running in the crash file, so that a death of the process is attributed to it. With
        /// <paramref name="becomesSuspect"/>, it replaces the suspected call meanwhile, so that a crash in it counts as that one's last
        /// try.
        /// </summary>
        public MarkedCall(CrashGuard guard, CallMark mark, EntryId call, bool becomesSuspect = false)
        {
            _guard = guard;
            _mark = mark;
            _suspect = mark.Suspect;
            guard.UpdateRecord(() =>
            {
                mark.Running = call;
                mark.Suspect = becomesSuspect ? call : _suspect;
            });
        }

        /// <summary>
        /// Records that the running call has reached a later entry. Earlier entries are ignored, as is anything after the call's end.
        /// </summary>
        public void MoveTo(LogIndex entry)
        {
            // The observer enumerates the same entries after the call.
            if (_mark.Running != EntryId.Zero && _mark.Running.Index < entry)
            {
                _guard.UpdateRecord(() => _mark.Running = _mark.Running with { Index = entry });
            }
        }

        /// <summary>
        /// Records that the call has ended without killing the process. That clears the suspicion if it was the suspected entry, or if the
        /// suspect is a call without an entry.
        /// </summary>
        public void Dispose() => _guard.UpdateRecord(() =>
        {
            EntryId returned = _mark.Running;
            _mark.Running = EntryId.Zero;
            _mark.Suspect = _suspect;
            if (returned == _suspect || _suspect.Term == Term.Zero)
            {
                _mark.ClearSuspect();
            }
        });
    }
}
