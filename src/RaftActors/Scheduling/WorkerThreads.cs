using System.Collections.Concurrent;
using Akka.Dispatch;
using RaftActors.Threads;

namespace RaftActors.Internal.Scheduling;

/// <summary>An executor with threads of its own, started when there is work for them. The one that slept last is woken first, because its caches are warm.</summary>
/// <remarks>Not the .NET thread pool: that wakes a second thread with every piece of work, to look for more, and yields the processor before it sleeps.</remarks>
internal abstract class WorkerThreads(string id) : ExecutorService(id), IWatched
{
    [ThreadStatic]
    private static Worker? _current;

    private readonly ConcurrentQueue<IRunnable> _intake = new();
    private readonly IdleThreads _idle = new();
    private readonly List<Worker> _workers = [];
    private int _started;
    private int _stuck;
    private bool _isWatched;
    private volatile bool _stopping;

    /// <summary>The calling thread belongs to one of these executors.</summary>
    public static bool IsCurrent => _current is not null;

    /// <summary>How many threads there may be at the moment.</summary>
    protected abstract int ThreadLimit { get; }

    /// <summary>The threads that user code has kept for so long that others take their place.</summary>
    protected int Stuck => Volatile.Read(ref _stuck);

    public bool Look()
    {
        int found;
        lock (_workers)
        {
            found = _workers.Count(static worker => worker.TryMarkStuck());
        }

        Interlocked.Add(ref _stuck, found);
        for (int i = 0; i <= found; i++)
        {
            ReplaceThread();
        }

        return AnyWaits;
    }

    public bool TryForget()
    {
        Interlocked.Exchange(ref _isWatched, false);
        return !AnyWaits || Interlocked.Exchange(ref _isWatched, true);
    }

    public override void Shutdown()
    {
        _stopping = true;
        _idle.WakeAll();
    }

    /// <summary>A thread is kept by user code: what was queued while there could be no other gets one now.</summary>
    public void ReplaceThread()
    {
        if (AnyWaits && !_idle.WakeOne())
        {
            StartOne();
        }
    }

    /// <summary>Work waits that no thread has taken yet.</summary>
    protected bool AnyWaits => !_intake.IsEmpty;

    /// <summary>Runs a piece of work, on one of the threads.</summary>
    protected abstract void Run(IRunnable work);

    /// <summary>Gives work to the thread that has time for it first.</summary>
    protected void Queue(IRunnable work)
    {
        _intake.Enqueue(work);
        bool anyIdle = _idle.Any;
        if (_stopping)
        {
            // The actor system ends, and the workers may be gone. Whatever is left is not lost, and nothing waits for its speed.
            while (_intake.TryDequeue(out IRunnable? left))
            {
                ThreadPool.UnsafeQueueUserWorkItem(static r => r.Run(), left, preferLocal: false);
            }
        }
        else if (!anyIdle || !_idle.WakeOne())
        {
            StartOne();
        }
    }

    /// <summary>Work has to wait, because no further thread may be started.</summary>
    protected virtual void OnExhausted()
    {
    }

    /// <summary>Has the threads that are stuck in user code found and replaced.</summary>
    protected void Watch()
    {
        if (!Volatile.Read(ref _isWatched) && !Interlocked.Exchange(ref _isWatched, true))
        {
            WorkChainWatch.Add(this);
        }
    }

    protected static void EnterUserCode() => _current!.Enter();

    protected void LeaveUserCode()
    {
        if (_current!.Leave())
        {
            Interlocked.Decrement(ref _stuck);
            _current.WasReplaced = true;
        }
    }

    private bool TryRetire(Worker worker)
    {
        worker.WasReplaced = false;
        for (int started; (started = Volatile.Read(ref _started)) > ThreadLimit;)
        {
            if (Interlocked.CompareExchange(ref _started, started - 1, started) == started)
            {
                lock (_workers)
                {
                    _workers.Remove(worker);
                }

                ReplaceThread();
                return true;
            }
        }

        return false;
    }

    private void StartOne()
    {
        if (Volatile.Read(ref _started) >= ThreadLimit)
        {
            OnExhausted();
            return;
        }

        int number = Interlocked.Increment(ref _started);
        if (number > ThreadLimit)
        {
            Interlocked.Decrement(ref _started);
            OnExhausted();
            return;
        }

        try
        {
            new Thread(Work) { IsBackground = true, Name = $"{Id}-{number}" }.UnsafeStart();
        }
        catch (OutOfMemoryException) when (number > 1)
        {
            // Starting a thread needs file descriptors. The running threads take the work, and a later call tries again.
            Interlocked.Decrement(ref _started);
        }
    }

    private void Work()
    {
        Worker worker = _current = new Worker();
        lock (_workers)
        {
            _workers.Add(worker);
        }

        ThreadSignal self = new();
        Func<bool> staysAwake = () => !_intake.IsEmpty || _stopping;
        while (true)
        {
            while (_intake.TryDequeue(out IRunnable? work))
            {
                Run(work);
                if (worker.WasReplaced && TryRetire(worker))
                {
                    return;
                }
            }

            if (_stopping && _intake.IsEmpty)
            {
                return;
            }

            _idle.Sleep(self, staysAwake);
        }
    }
}
