using System.Runtime.CompilerServices;
using RaftActors.Features.Machines;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Diagnostics.Crashes;
using RaftActors.Internal.Members.FsmCaller.Typed;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// Stops a typed state in memory that a new object has not rebuilt as it was, after a <see cref="StateRewind"/> or a restart of the member
/// within its process. All members do those at the same time and alike, so comparing them with each other would not show it.
/// </summary>
internal sealed class ReplayGuard(CallerContext context, GuardedMachine machine) : MachinePart
{
    private const string Remedy = "The log is intact: restart this process. Keep the whole state in fields of the state machine, and none "
        + "in a singleton or a static field";

    private const string OtherOutcomes = "has given the commands other results than they had";
    private const string OtherState = "has not led to the state that this member had there";

    // What each member's previous run has left for the next. The status lasts until the stream is stopped.
    private static readonly ConditionalWeakTable<PublishedStatus, PreviousRun> BeforeRestart = [];

    private readonly PredecessorCheck _predecessor = new(context, machine);

    // Set from a restart until the replay has reached all that the previous run has left.
    private PreviousRun? _expected;

    // Set while a new object holds the state of its predecessor, and loading a snapshot may still replace that.
    private string? _leftOver;

    // Set during a replay. It names a shared field that might have been a memo, but in which the replay has changed a value.
    private Func<string?>? _findRewritten;

    // A disputed member is known not to repeat its results, reports that, and is meant to serve all the same.
    private bool _isDisputed;
    private bool _hasBegun;
    private bool _hasEnded;

    // The state is ahead of the applied index by a migration.
    private bool _isMigrating;

    /// <summary>Null unless the member has begun with a typed state in memory.</summary>
    public MachineOrigin? Origin { get; private set; }

    public StateMark Mark { get; } = new(context, machine);

    public bool IsRewinding { get; private set; }

    /// <summary>Nothing may be applied before a <see cref="StateRewind"/> has completed the <see cref="PredecessorCheck"/>.</summary>
    public bool NeedsRewind => _predecessor.IsInDoubt;

    /// <summary>The state has yet to be checked, and must not be saved.</summary>
    public bool IsPending => _expected is not null || _leftOver is not null;

    public override LogIndex? NextPause => _leftOver is not null ? machine.Applied.Next : _expected?.NextAfter(machine.Applied);

    public bool ChecksReplays => IsOn && !_isDisputed && !_isMigrating && !machine.HasFailed;

    private bool IsOn => Origin is not null && machine.Store is null && context.Link.Settings.StateCheckInterval > TimeSpan.Zero;

    private string Name => TypeNames.Display(machine.Typed!.TypeInUse);

    /// <summary>The member starts with a new object.</summary>
    /// <exception cref="RaftActorsException">That is not empty.</exception>
    public void OnCreated()
    {
        if (machine is { Typed: { } typed, Store: null })
        {
            Origin = MachineOrigin.Of(context, typed, out bool isFirst);
            BeforeRestart.Remove(context.Link.Status, out _expected);
            if (!isFirst && Reset() is { } why)
            {
                throw NotEmpty(why);
            }

            if (_expected is not null)
            {
                WatchMemos(loadsState: false);
            }
        }
    }

    /// <summary>Entries or a snapshot follow. Save is not called any earlier, because a crash in it could not be recorded yet.</summary>
    public void BeforeChange()
    {
        if (!_hasBegun && machine is { Store: null, HasFailed: false })
        {
            _hasBegun = true;
            Origin?.Begin(SaveInitialState);
        }
    }

    public void BeforeMigration()
    {
        RememberState();
        _isMigrating = true;
    }

    public void OnMigrated() => (_isMigrating, _predecessor.Expected) = (false, null);

    public void BeforeRewind()
    {
        if (NeedsRewind)
        {
            StopIfWrong(_predecessor.RepeatFailure());
        }
        else
        {
            RememberState();
        }

        IsRewinding = true;
    }

    /// <summary>A rewind has reached the applied index. False if it has to begin again.</summary>
    public bool TryEndRewind()
    {
        StopIfWrong(_predecessor.Compare());
        IsRewinding = NeedsRewind;
        if (_expected?.NextAfter(machine.Applied) is null && !IsRewinding && !machine.HasFailed)
        {
            _expected = null;
        }

        return !IsRewinding;
    }

    /// <summary>A rewind has made a new object.</summary>
    /// <param name="loadsState">It is going to load a snapshot or a copy.</param>
    public void OnRenewed(bool loadsState)
    {
        string? why = Reset() ?? (loadsState ? null : _leftOver);
        (_leftOver, _isMigrating) = (null, false);
        WatchMemos(loadsState);
        if (why is not null)
        {
            Stop(NotEmpty(why));
        }
    }

    /// <summary>A snapshot of this size has replaced the state, other than in a rewind.</summary>
    public void OnLoaded(LogIndex index, long bytes)
    {
        (_leftOver, _expected) = (null, _expected?.NextAfter(index) is not null ? _expected : null);
        machine.Typed?.Memory.Trail.OnSnapshot();
        Mark.OnLoaded(bytes);
        if (_findRewritten is not null)
        {
            WatchMemos(loadsState: true);
        }
    }

    /// <summary>The state is about to be saved or copied. Its hash will show whether <c>Load</c> brings all of it back.</summary>
    public void OnSaving()
    {
        if (ChecksReplays)
        {
            Mark.TakeIfSmall();
        }
    }

    public override void OnDisputeChanged(bool isDisputed) => _isDisputed = isDisputed;

    public override void OnApplied()
    {
        if (_leftOver is { } why)
        {
            _leftOver = null;
            Stop(NotEmpty(why));
        }

        if (_expected is not null && !machine.HasFailed)
        {
            CheckRestart(_expected);
        }

        if (ChecksReplays)
        {
            Mark.OnApplied();
        }
    }

    /// <summary>A rewind has come to this index, with these outcomes.</summary>
    public void OnReplayed(LogIndex index, OutcomeTrail replay)
    {
        if (ChecksReplays && index == machine.Applied && machine.Typed!.Memory.Trail.Contradicts(replay))
        {
            Stop(Differs(index, OtherOutcomes));
        }
        else if (ChecksReplays && Mark.Latest is { } mark && mark.Index == index && Mark.IsMissed(mark))
        {
            Stop(Differs(index, OtherState));
        }
        else if (index == machine.Applied)
        {
            CheckMemos();
        }
    }

    /// <summary>Nothing more is applied in this run, except for the trials before a skip, which do not count.</summary>
    /// <param name="isStateWrong">The next run is meant to reach another state.</param>
    public void OnEnded(bool isStateWrong = false)
    {
        if (Interlocked.Exchange(ref _hasEnded, true))
        {
            return;
        }

        if (_expected is not null)
        {
            BeforeRestart.AddOrUpdate(context.Link.Status, _expected);
        }
        else if (IsOn && !_isDisputed && !isStateWrong && machine.Typed!.Memory.Trail is { Count: > 0 } trail)
        {
            // Without snapshots, a rebuild is such a restart, and is meant to repair a state whose hash is wrong.
            bool hasThrown = machine.Typed.Memory.Failed is not null;
            bool keepsState = machine.Instance.SupportsSnapshots || !machine.Typed.CanDigest || hasThrown || machine.Calls.IsAbandoned;

            // Of all calls that may leave the object half changed, only a command that has thrown can be repeated.
            bool isComparable = (hasThrown || !machine.HasFailed) && !machine.Calls.IsAbandoned && !_isMigrating && !IsRewinding;
            if (keepsState && isComparable && !context.Link.Gate.IsStopping)
            {
                _predecessor.Remember();
            }

            BeforeRestart.AddOrUpdate(context.Link.Status, new(trail.Clone(), keepsState ? Mark.Latest : null, _predecessor.Expected));
        }
    }

    /// <summary>The member no longer uses its object. It may be called beside a call that hangs.</summary>
    public void OnReleased()
    {
        OnEnded();
        Origin?.Leave(context);
    }

    private InitialState? SaveInitialState()
    {
        if (context.Self.Crashes is { SuspectsState: true })
        {
            return null;
        }

        using IDisposable? watch = context.Self.Crashes?.Watch(WatchedCall.Save);
        return machine.Typed!.Memory.SaveInitialState();
    }

    /// <summary>After a miss the expectation stays, so that a further restart within this process is held to it too.</summary>
    private void CheckRestart(PreviousRun had)
    {
        (LogIndex index, OutcomeTrail replay) = (machine.Applied, machine.Typed!.Memory.Trail);
        if (IsOn && had.Trail.Last == index && had.Trail.Contradicts(replay))
        {
            Stop(Differs(index, OtherOutcomes));
        }
        else if (IsOn && !_isMigrating && had.Mark?.Index == index && had.Mark.Trail.HasCommandsOf(replay) && Mark.IsMissed(had.Mark))
        {
            Stop(Differs(index, OtherState));
        }
        else if (ChecksReplays && had.Last?.Index == index && had.Trail.HasCommandsOf(replay))
        {
            _predecessor.Expected = had.Last;
            StopIfWrong(_predecessor.Compare());
        }

        if (had.NextAfter(index) is null)
        {
            CheckMemos();
            _expected = machine.HasFailed || NeedsRewind ? had : null;
        }
    }

    private void RememberState()
    {
        if (ChecksReplays)
        {
            _predecessor.Remember();
        }
    }

    private void StopIfWrong(string? field)
    {
        if (field is not null)
        {
            Stop(Differs(machine.Applied, $"{OtherState}: {field} differs"));
        }
    }

    private void WatchMemos(bool loadsState) => _findRewritten = IsOn ? Origin!.WatchMemos(machine.Typed!.Application, loadsState) : null;

    private void CheckMemos()
    {
        if (_findRewritten?.Invoke() is { } name)
        {
            Stop(NotEmpty($"{name} still holds the state of its predecessor, and the replay has changed it again"));
        }

        _findRewritten = null;
    }

    /// <summary>Returns why the member has to stop at once, or null.</summary>
    private string? Reset()
    {
        string? why = Origin!.Reset(context, machine.Typed!, out bool unlessLoaded);
        _leftOver = IsOn && unlessLoaded ? why : null;
        return IsOn && _leftOver is null ? why : null;
    }

    private RaftActorsException NotEmpty(string why) => new(
        $"A new {Name} is not empty: {why}. {Remedy}. If that field is only a cache or a metric, declare the state with ISnapshotOf.");

    private RaftActorsException Differs(LogIndex index, string how) => new(
        $"Replaying the log up to entry {index} in a new {Name} {how}. "
        + (Origin!.FindSuspect(machine.Typed!.Application) is { } shared
            ? $"Commands change {shared}, which it shares with its predecessor. "
            : null)
        + $"{Remedy}. Save and Load must cover all of it, only Apply may change it, and Apply must not depend on a clock or a setting. If "
        + "the difference is intended, set state-check-interval = 0.");

    private void Stop(RaftActorsException cause) => machine.Fail("the state could not be restored", cause);

    private sealed record PreviousRun(OutcomeTrail Trail, StateMark.Hashed? Mark, PredecessorCheck.Predecessor? Last)
    {
        /// <summary>The next index at which there is something to check.</summary>
        public LogIndex? NextAfter(LogIndex index) => new[] { Trail.Last, Mark?.Index, Last?.Index }.Where(next => next > index).Min();
    }
}
