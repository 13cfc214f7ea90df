using RaftActors.Threads;

namespace RaftActors.Determinism.Scheduling;

/// <summary>
/// Lets the threads of a run take turns, so that exactly one runs at any time. Workers run the steps of the loop. A thread that blocks
/// passes the turn to an idle worker, and gets it back in a later step.
/// </summary>
internal sealed class ThreadTurns(EventLoop loop)
{
    private const int StackBytes = 8 << 20;

    private static readonly TimeSpan StuckAfter = TimeSpan.FromMinutes(3);

    [ThreadStatic]
    private static Turn? _own;

    private readonly Stack<Turn> _idleWorkers = new();
    private readonly TaskCompletionSource _ended = new();

    /// <summary>False on the finalizer thread, and outside of a run.</summary>
    public static bool IsScheduled => _own is not null;

    public bool IsCallersTurn => _own?.Owner == this;

    public bool HasEnded => _ended.Task.IsCompleted;

    public void RunToEnd()
    {
        PassToWorker();
        for (long steps = -1; !_ended.Task.Wait(StuckAfter); steps = loop.Steps)
        {
            if (steps == loop.Steps && !System.Diagnostics.Debugger.IsAttached)
            {
                throw loop.Fail($"Step {steps} has run for {StuckAfter.TotalMinutes} minutes. It spins, or blocks without a substitute.");
            }
        }
    }

    /// <summary>Blocks in virtual time. Returns false after the timeout, of which a negative one is infinite.</summary>
    /// <remarks>Other threads evaluate the condition, until it first returns true.</remarks>
    public bool Block(Func<bool> condition, TimeSpan timeout)
    {
        (bool holds, bool isLate) = (condition(), false);
        if (holds || timeout == TimeSpan.Zero)
        {
            return holds;
        }

        Turn own = IsCallersTurn ? _own! : throw loop.Fail($"A thread that is not scheduled waits.\n{Environment.StackTrace}");
        if (timeout > TimeSpan.Zero)
        {
            loop.After(timeout, () => isLate = true);
        }

        loop.When(() => (holds = condition()) || isLate, () => PassTo(own));
        PassToWorker();
        own.Await();
        return holds;
    }

    /// <summary>Returns the body for a new thread, and the step in which that thread gets its first turn.</summary>
    public (ThreadStart Body, Action FirstStep) Adopt(ThreadStart body)
    {
        Turn turn = new(this);
        return (Run, () => PassTo(turn));

        void Run()
        {
            (_own = turn).Await();
            try
            {
                body();
            }
            catch (Exception e)
            {
                loop.Fail($"An unhandled exception on thread '{Thread.CurrentThread.Name}' would have ended the process: {e.Message}", e);
            }

            PassToWorker();
        }
    }

    private void PassTo(Turn blocked)
    {
        _idleWorkers.Push(_own!);
        blocked.Give();
        _own!.Await();
    }

    private void PassToWorker()
    {
        if (_idleWorkers.TryPop(out Turn? idle))
        {
            idle.Give();
        }
        else
        {
            new Thread(Work, StackBytes) { IsBackground = true, Name = "simulation" }.UnsafeStart();
        }
    }

    // The workers end with the run, one after the other, and take their thread-local values with them.
    private void Work()
    {
        _own = new Turn(this);
        while (loop.Step())
        {
        }

        if (_idleWorkers.TryPop(out Turn? next))
        {
            next.Give();
        }
        else
        {
            _ended.SetResult();
        }
    }

    private sealed class Turn(ThreadTurns owner)
    {
        private readonly ThreadSignal _given = new();

        public ThreadTurns Owner => owner;

        public void Give() => _given.Set();

        public void Await() => _given.Wait();
    }
}
