using RaftActors.Features.Machines;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics.Crashes;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.Snapshots;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// Keeps one instance of a state machine from a call that kills the process again and again. It never drops anything: a kill from outside
/// looks the same, so the call is only held.
/// </summary>
/// <remarks>
/// The first death shows only that the member was running. The next process marks each entry of the recovered log in the
/// <see cref="CrashRecord"/> before it applies it, so the second death names a suspect. The third process gives that a call and a
/// <see cref="SuspectTurns">turn</see> of its own, and the fourth holds it.
/// </remarks>
internal sealed class CrashGuard(NodeCrashes node, StreamLink link)
{
    // Bounds the entries that are marked because a leader may have applied them before they reached its own log.
    private const int MaxAhead = 100_000;

    private readonly CrashFile _file = node.FileOf(link.Self);
    private CallerContext _context = null!;
    private Func<ulong> _build = null!;
    private CrashRecord? _record;
    private SuspectTurns.Turn? _turn;
    private EntryId _logEnd;
    private bool _isLogNew;

    // From then on the record may belong to the next instance, while a call of this one can still return.
    private volatile bool _hasEnded;

    /// <summary>The preview of a skip has killed the process. For the node's actor, after the state machine has stopped.</summary>
    public bool HasDiedInTrial => _record?[WatchedCall.Trial].IsHeld == true;

    /// <summary>The process has died while it hashed or saved the state. Hashing an earlier state would clear that suspicion.</summary>
    public bool SuspectsState => Record[WatchedCall.Hash].Deaths > 0 || Record[WatchedCall.Save].Deaths > 0;

    /// <summary>Opened at its first use, after the log: a second process that is started on the same folder never gets this far.</summary>
    private CrashRecord Record => _record ??= Open();

    /// <param name="context">That of the state machine's caller.</param>
    /// <param name="build">Hashes the binaries, once the state machine exists.</param>
    public void Attach(CallerContext context, Func<ulong> build) => (_context, _build) = (context, build);

    /// <summary>From the node's actor, before it hands over the first entry.</summary>
    public void OnRecovered(RaftCore core, bool isLogNew, bool appliesBeforeOwnDisk) => (_isLogNew, _logEnd) = (
        isLogNew, appliesBeforeOwnDisk && core.VotedFor == link.Self ? new(core.Term, core.LastEntry.Index + MaxAhead) : core.LastEntry);

    /// <summary>What the message has to wait for. <see cref="EndTurn"/> follows when it has been handled.</summary>
    public Task TakeTurnAsync(object message)
    {
        if (_turn is null && (message is ApplyRuns ? Record : _record) is not null)
        {
            bool isAlone = IsLastTry(message);
            _turn = isAlone || HasWatchedCommand(message) ? node.Turns.Enter(isAlone) : null;
        }

        return _turn?.Begun.Task ?? Task.CompletedTask;
    }

    public void EndTurn()
    {
        if (_turn is not null && Interlocked.Exchange(ref _turn, null) is { } turn)
        {
            node.Turns.Leave(turn);
        }
    }

    /// <summary>Null if the entry may be applied, or is skipped anyway.</summary>
    public CallHeldException? WhyHeld(ApplyRun run, LogIndex index)
    {
        EntryId entry = new(run.Batch.Term, index);
        return MarkOf(entry) is { IsHeld: true } mark && mark.Suspect == entry
            && run.Skipped?.Select(static skipped => skipped.Index).Contains(index) != true
                ? new CallHeldException(mark, maySkip: !Covers(Record.Applied, entry))
                : null;
    }

    /// <summary>The index up to which these entries may share a call. A suspect has its own, and a replay ends with one.</summary>
    public LogIndex EndOfCall(EntryBatch batch, LogIndex from, LogIndex to, bool isTyped)
    {
        EntryId first = new(batch.Term, from);
        if (!IsWatched(first))
        {
            return to;
        }

        to = IsReplay(first) ? LogIndex.Min(to, Record.AppliedByBuild.Index) : to;
        return SuspectIn(batch, from) is not { } suspect ? to
            : suspect == from || !isTyped ? from
            : LogIndex.Min(to, suspect.Previous);
    }

    /// <summary>Marks each of the entries as the state machine reaches it, until the result is disposed. Null on a healthy node.</summary>
    public IDisposable? Watch(ApplyRun run, CommittedEntries entries, bool isTyped)
    {
        if (MarkOf(new EntryId(run.Batch.Term, run.From)) is not { } mark)
        {
            return null;
        }

        // A byte state machine may enumerate ahead, so each earlier entry of the suspect's batch takes its place in turn.
        bool standsIn = !isTyped && mark.IsLastTry && SuspectIn(run.Batch, run.From) is not null;
        MarkedCall call = new(this, mark, new EntryId(run.Batch.Term, entries.First), standsIn);
        entries.OnReached = call.MoveTo;
        return call;
    }

    public IDisposable WatchTrial(EntryId entry) => new MarkedCall(this, Record[WatchedCall.Trial], entry);

    /// <inheritdoc cref="Watch(WatchedCall, long)"/>
    public IDisposable? WatchMigration(int version, EntryId raise) =>
        IsReplay(raise) ? Watch(WatchedCall.Replay, raise) : Watch(WatchedCall.Migration, version);

    /// <summary>Marks a call until the result is disposed, which any thread may do.</summary>
    /// <exception cref="CallHeldException">The call must not be made.</exception>
    public IDisposable? Watch(WatchedCall kind, long number = 1) => Watch(kind, new EntryId(Term.Zero, new LogIndex(number)));

    /// <summary>Marks both parts of saving a snapshot.</summary>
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
            _ = writing is null ? null : written.ContinueWith(_ => writing.Dispose(), TaskScheduler.Default);
        }

        return written;
    }

    /// <summary>Does no IO.</summary>
    public void OnApplied(EntryId last)
    {
        CrashRecord record = Record;
        lock (record.Gate)
        {
            record.Applied = Covers(record.Applied, last) ? record.Applied : last;
            record.AppliedByBuild = IsReplay(last) ? record.AppliedByBuild : last;
            record.Deaths = IsWatched(last) && last != record.WatchedUpTo ? record.Deaths : 0;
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

    /// <summary>The state machine's last call has returned.</summary>
    public void End()
    {
        if (_record is { } record)
        {
            Change(() => (record.IsRunning, record.MayTryAgain) = (false, link.Gate.IsStopping));
        }

        Abandon();
    }

    /// <summary>Leaves the marks as they are: a call that does not return may be in <see cref="Environment.Exit"/>. Thread-safe.</summary>
    public void Abandon()
    {
        _hasEnded = true;
        EndTurn();
    }

    // By both numbers, because a restore repeats indexes in later terms.
    private static bool Covers(EntryId last, EntryId entry) => entry.Term <= last.Term && entry.Index <= last.Index;

    private bool IsReplay(EntryId entry) => Covers(Record.AppliedByBuild, entry);

    private bool IsWatched(EntryId entry) => Record.Deaths > 0 && Covers(Record.WatchedUpTo ??= _logEnd, entry);

    private bool IsMarking(CallMark mark) => Record.DeathsAtStart >= mark.UnmarkedDeaths || mark.Deaths > 0;

    /// <summary>Null if the entry is applied without a mark.</summary>
    private CallMark? MarkOf(EntryId entry) =>
        IsWatched(entry) && Record[IsReplay(entry) ? WatchedCall.Replay : WatchedCall.Command] is var mark && IsMarking(mark) ? mark : null;

    private LogIndex? SuspectIn(EntryBatch batch, LogIndex from) =>
        MarkOf(new EntryId(batch.Term, from))?.Suspect is var (term, index) && term == batch.Term && index >= from
        && index <= batch.LastIndex
            ? index
            : null;

    private bool HasWatchedCommand(object message) => Record.Deaths > 0 && message is ApplyRuns apply
        && apply.Runs.Any(run => IsWatched(new(run.Batch.Term, run.From)) && !IsReplay(new(run.Batch.Term, run.To)));

    private bool IsLastTry(object message) => message switch
    {
        CaptureSnapshot => Record[WatchedCall.Save].IsLastTry,
        ApplyRuns { Runs: [.., var run] } when Record[WatchedCall.Command] is { IsLastTry: true } mark
            && mark.Suspect.Index <= run.Batch.LastIndex => true,
        ApplyRuns or MachineRequest => Record[WatchedCall.Migration].IsLastTry || Record[WatchedCall.Hash].IsLastTry,
        _ => false,
    };

    private MarkedCall? Watch(WatchedCall kind, EntryId call) => Record[kind] switch
    {
        { IsHeld: true } mark when mark.Suspect == call => throw new CallHeldException(mark, maySkip: false),
        var mark => IsMarking(mark) ? new MarkedCall(this, mark, call) : null,
    };

    private CrashRecord Open()
    {
        if (_isLogNew)
        {
            _file.Delete(link.Id);
        }

        ulong build = _build();
        CrashRecord record = _record = _file.RecordOf(link.Id);
        Change(() => record.Begin(build));
        foreach (CallMark mark in record.Marks.Where(static mark => mark is { Deaths: > 0, IsHeld: false }))
        {
            CrashLogLines.TriesAgain(_context.Log, link.Id, link.Self, CallHeldException.Describe(mark));
        }

        return record;
    }

    private void Change(Action change)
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

    /// <summary>A call that is marked as running. If it returns or throws, it has not killed the process.</summary>
    private sealed class MarkedCall : IDisposable
    {
        private readonly CrashGuard _guard;
        private readonly CallMark _mark;
        private readonly EntryId _suspect;

        public MarkedCall(CrashGuard guard, CallMark mark, EntryId call, bool standsIn = false)
        {
            (_guard, _mark, _suspect) = (guard, mark, mark.Suspect);
            guard.Change(() => (mark.Running, mark.Suspect) = (call, standsIn ? call : _suspect));
        }

        public void MoveTo(LogIndex entry)
        {
            // The observer enumerates the same entries after the call.
            if (_mark.Running != EntryId.Zero && _mark.Running.Index < entry)
            {
                _guard.Change(() => _mark.Running = _mark.Running with { Index = entry });
            }
        }

        public void Dispose() => _guard.Change(() =>
        {
            (EntryId returned, _mark.Running, _mark.Suspect) = (_mark.Running, EntryId.Zero, _suspect);
            if (returned == _suspect || _suspect.Term == Term.Zero)
            {
                _mark.ClearSuspect();
            }
        });
    }
}
