using RaftActors.TestKit.Local;

namespace RaftActors.TestKit;

// The loop: one turn of one actor at a time, in an order that the seed decides; when nobody has anything to do, time moves to what is planned next.
public sealed partial class LocalCluster
{
    private long _steps;
    private long _foreign;
    private int _loopThread;
    private bool _turning;
    private string? _violation;

    /// <summary>The number of actor turns so far.</summary>
    public long Steps => _steps;

    /// <summary>
    /// How often something outside the loop (a thread or task that user code started, or the platform) activated an actor. While it is 0,
    /// the run is repeatable, with the same build. After a failed journal or a crashed actor, the order in which Akka stops actors may
    /// differ between processes.
    /// </summary>
    public long ForeignWork => Volatile.Read(ref _foreign);

    /// <summary>The date on a correct clock: the start of the year 2000 in UTC, plus <see cref="Now"/>.</summary>
    public DateTimeOffset Date => new DateTimeOffset(2000, 1, 1, 0, 0, 0, TimeSpan.Zero) + Now;

    /// <summary>Skews a member's wall clock, or resets it; the offset survives restarts. Its timeouts are not affected.</summary>
    /// <param name="member">The member.</param>
    /// <param name="offset">How far its date is ahead of <see cref="Date"/> from now on; negative for behind.</param>
    public void SetClockOffset(NodeId member, TimeSpan offset)
    {
        MemberOf(member).ClockOffset = offset;
        Note(member, $"clock offset {offset}");
    }

    /// <summary>Advances time.</summary>
    /// <param name="time">How much.</param>
    public void Advance(TimeSpan time)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(time, TimeSpan.Zero);
        using Entered entered = Enter();
        TimeSpan until = Now + time;
        while (Step(until))
        {
        }

        Timeline.MoveTo(until);
    }

    /// <summary>Advances time until a condition holds. The condition is checked after each actor turn.</summary>
    /// <param name="condition">What has to hold. It may look at anything, and must not change the cluster.</param>
    /// <param name="limit">How much virtual time may pass; null for a minute.</param>
    /// <param name="what">What is waited for, for the message of a failure.</param>
    /// <exception cref="LocalClusterException">It does not hold within the limit.</exception>
    public void RunUntil(Func<bool> condition, TimeSpan? limit = null, string? what = null)
    {
        ArgumentNullException.ThrowIfNull(condition);
        TimeSpan allowed = limit ?? DefaultLimit;
        if (!TryRunUntil(condition, allowed))
        {
            throw Error($"{what ?? "the condition"} did not come true within {allowed.TotalSeconds:0.###}s");
        }
    }

    /// <summary>Like <see cref="RunUntil"/>, but returns whether the condition came true instead of throwing.</summary>
    /// <param name="condition">What has to hold.</param>
    /// <param name="limit">How much virtual time may pass.</param>
    public bool TryRunUntil(Func<bool> condition, TimeSpan limit)
    {
        ArgumentNullException.ThrowIfNull(condition);
        using Entered entered = Enter();
        TimeSpan until = Now + limit;
        while (!condition())
        {
            if (!Step(until))
            {
                Timeline.MoveTo(until);
                return condition();
            }
        }

        return true;
    }

    /// <summary>Called when actors are set going or timers planned: on the loop's thread all is well.</summary>
    internal void NoteThread()
    {
        if (Environment.CurrentManagedThreadId != Volatile.Read(ref _loopThread))
        {
            Interlocked.Increment(ref _foreign);
        }
    }

    /// <summary>Something that must always hold does not; said by the next step, outside the actors.</summary>
    internal void Violate(string what) => _violation ??= what;

    /// <summary>Makes the calling thread the loop's thread until the result is disposed.</summary>
    internal Entered Enter()
    {
        ObjectDisposedException.ThrowIf(_disposed, this);
        if (_turning)
        {
            throw new InvalidOperationException("The cluster cannot be run from within an actor or state machine of it.");
        }

        return new Entered(this);
    }

    private bool Step(TimeSpan until)
    {
        if (_violation is { } violation)
        {
            throw Error(violation);
        }

        if (!TurnOne())
        {
            _instantSteps = 0;
            if (!Timeline.TryTake(until, out Timeline.Plan? plan))
            {
                return false;
            }

            Happen(plan!);
        }

        _calls.RemoveAll(c => c.Poll());
        return true;
    }

    private bool TurnOne()
    {
        int ready = 0;
        foreach (LocalMember member in _members.Values)
        {
            ready += member is { Run: { } run, Paused: false } ? run.Ready : 0;
        }

        if (ready == 0)
        {
            return false;
        }

        if (++_instantSteps > _options.MaxStepsPerInstant)
        {
            throw Error($"{_options.MaxStepsPerInstant} turns without time advancing: the actors never become idle");
        }

        int pick = _schedule.Below(ready);
        foreach (LocalMember member in _members.Values)
        {
            int own = member is { Run: { } run, Paused: false } ? run.Ready : 0;
            if (pick < own)
            {
                _steps++;
                Turn(member.Run!.Take(pick).Run);
                return true;
            }

            pick -= own;
        }

        return true;
    }

    private void Happen(Timeline.Plan plan)
    {
        if (plan.Owner is { Member: { Paused: true } paused })
        {
            paused.Held.Add(plan);
            return;
        }

        Turn(plan.Action);
        if (plan.Every is { } every && !plan.IsVoid)
        {
            Timeline.Add(plan, Now + every);
        }
    }

    private void Turn(Action action)
    {
        _turning = true;
        try
        {
            action();
        }
        catch (Exception e)
        {
            throw Error($"an actor's turn threw: {e.Message}", e);
        }
        finally
        {
            _turning = false;
        }
    }

    private long _instantSteps;

    // Continuations of tasks that the loop completes must run in the loop and not where the test framework likes them to run.
    internal readonly struct Entered : IDisposable
    {
        private readonly LocalCluster _cluster;
        private readonly SynchronizationContext? _context;
        private readonly int _thread;

        public Entered(LocalCluster cluster)
        {
            _cluster = cluster;
            _context = SynchronizationContext.Current;
            _thread = cluster._loopThread;
            SynchronizationContext.SetSynchronizationContext(null);
            Volatile.Write(ref cluster._loopThread, Environment.CurrentManagedThreadId);
        }

        public void Dispose()
        {
            Volatile.Write(ref _cluster._loopThread, _thread);
            SynchronizationContext.SetSynchronizationContext(_context);
        }
    }
}
