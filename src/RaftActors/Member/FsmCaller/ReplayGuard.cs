using System.Runtime.CompilerServices;
using RaftActors.Features.Machines;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Diagnostics.Crashes;
using RaftActors.Internal.Members.FsmCaller.Typed;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// Checks that a new object rebuilds a typed state in memory as it was, after a <see cref="StateRewind"/> or a restart of the member within
/// its process, and otherwise stops the member. Comparing members cannot find this, because all of them make the same mistake at once.
/// </summary>
internal sealed class ReplayGuard(CallerContext context, GuardedMachine machine) : MachinePart
{
    private const string Remedy = "The log is intact: restart this process. Keep the whole state in fields of the state machine, and none "
        + "in a singleton or a static field";

    private const string OtherOutcomes = "has given the commands other results than they had";
    private const string OtherState = "has not led to the state that this member had there";

    // What each member's previous run expects of the next one. The key is the status, which lasts until the stream is stopped.
    private static readonly ConditionalWeakTable<PublishedStatus, PreviousRun> BeforeRestart = [];

    private readonly PredecessorCheck _predecessor = new(context, machine);

    // What the replay after a restart has to reproduce. Null once it has passed every index that the previous run recorded.
    private PreviousRun? _expected;

    // Names state that the new object has inherited from its predecessor. It stops the member, unless a snapshot is loaded first.
    private string? _leftOver;

    // Set during a replay. It finds a shared field that looked like a cache, but in which the replay has changed a value.
    private Func<string?>? _findRewritten;

    // Replays are not checked on a disputed member. It already reports that its results do not repeat, and is meant to serve.
    private bool _isDisputed;
    private bool _hasBegun;
    private bool _hasEnded;

    /// <summary>Null unless the member has begun with a typed state in memory.</summary>
    public MachineOrigin? Origin { get; private set; }

    public StateMark Mark { get; } = new(context, machine);

    /// <summary>Nothing may be applied before a <see cref="StateRewind"/> has completed the <see cref="PredecessorCheck"/>.</summary>
    public bool NeedsRewind => _predecessor.IsInDoubt;

    /// <summary>The state has yet to be checked, and must not be saved.</summary>
    public bool IsPending => _expected is not null || _leftOver is not null;

    public override LogIndex? NextPause => _leftOver is not null ? machine.Applied.Next : _expected?.NextAfter(machine.Applied);

    public bool ChecksReplays => IsOn && !_isDisputed && !machine.Mode.IsMemoryAhead && !machine.HasFailed;

    private bool IsOn => Origin is not null && machine.Store is null && context.Link.Settings.StateCheckInterval > TimeSpan.Zero;

    private string Name => TypeNames.Display(machine.Typed!.TypeInUse);

    /// <summary>Checks the object with which the member starts.</summary>
    /// <exception cref="RaftActorsException">The object is not empty.</exception>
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

    /// <summary>Saves the initial state before the first entry or snapshot. Any earlier, a crash in Save could not be recorded.</summary>
    public void BeforeChange()
    {
        if (!_hasBegun && machine is { Store: null, HasFailed: false })
        {
            _hasBegun = true;
            Origin?.Begin(SaveInitialState);
        }
    }

    /// <summary>Records the object's state before it is migrated or replaced, so that a rewind can be compared with it.</summary>
    public void RememberState()
    {
        if (ChecksReplays)
        {
            _predecessor.Remember();
        }
    }

    public void OnMigrated() => _predecessor.Expected = null;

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
    }

    /// <summary>A rewind has reached the applied index. False if it has to begin again.</summary>
    public bool TryEndRewind()
    {
        StopIfWrong(_predecessor.Compare());
        if (_expected?.NextAfter(machine.Applied) is null && !NeedsRewind && !machine.HasFailed)
        {
            _expected = null;
        }

        return !NeedsRewind;
    }

    /// <summary>Checks the object that a rewind has created.</summary>
    /// <param name="loadsState">The object will load a snapshot or a copy.</param>
    public void OnRenewed(bool loadsState)
    {
        string? why = Reset() ?? (loadsState ? null : _leftOver);
        _leftOver = null;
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

    /// <summary>Hashes a small state before it is saved or copied. The hash later shows whether <c>Load</c> restores all of it.</summary>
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

    /// <summary>Compares a rewind that has reached this index with the outcomes and the hash that the member had there.</summary>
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

    /// <summary>Records what the replay after a restart has to reproduce. The trials before a skip come later, and do not count.</summary>
    /// <param name="last">The mode in which the state machine has failed, or is shut down.</param>
    /// <param name="isStateWrong">The next run is meant to reach another state.</param>
    public void OnEnded(ApplyMode last, bool isStateWrong = false)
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
            // Without snapshots, a restart may be a rebuild that is meant to repair the state, so the old hash must not bind it.
            bool hasThrown = machine.Typed.Memory.Failed is not null;
            bool keepsState = machine.Instance.SupportsSnapshots || !machine.Typed.CanDigest || hasThrown || machine.Calls.IsAbandoned;

            // Of all calls that may leave the object half changed, only a command that has thrown can be repeated.
            bool isComparable = (hasThrown || !machine.HasFailed) && !machine.Calls.IsAbandoned
                && last is { IsMemoryAhead: false, State: not (ApplyState.Loading or ApplyState.Rewinding or ApplyState.UndoingMigration) };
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
        OnEnded(machine.Mode);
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

    /// <summary>Compares the replay after a restart with the previous run. After a mismatch, the next restart is compared too.</summary>
    private void CheckRestart(PreviousRun had)
    {
        (LogIndex index, OutcomeTrail replay) = (machine.Applied, machine.Typed!.Memory.Trail);
        if (IsOn && had.Trail.Last == index && had.Trail.Contradicts(replay))
        {
            Stop(Differs(index, OtherOutcomes));
        }
        else if (IsOn && !machine.Mode.IsMemoryAhead && had.Mark?.Index == index
            && had.Mark.Trail.HasCommandsOf(replay) && Mark.IsMissed(had.Mark))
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

    /// <summary>Brings a new object into the initial state. Returns why the member has to stop at once, or null.</summary>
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
