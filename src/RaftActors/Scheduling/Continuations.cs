using RaftActors.Threads;

namespace RaftActors.Internal.Scheduling;

/// <summary>
/// Continues the application's code after a wait: on the thread pool, or on spare threads while the pool takes nothing. The pool's threads
/// may all be blocked on a lock or a result that only such a continuation can release. Thread-safe.
/// </summary>
/// <param name="queueToPool">Has the thread pool execute an item.</param>
/// <param name="maxSpares">Beyond this number, continuations wait for a spare thread or for the pool.</param>
/// <param name="maxIdle">A spare thread ends after this time without work.</param>
internal sealed class Continuations(Action<IThreadPoolWorkItem> queueToPool, int maxSpares, TimeSpan maxIdle)
    : IWatched, IThreadPoolWorkItem
{
    private readonly Lock _gate = new();

    // The open waits that have a time limit. The watchdog ends them, because .NET's timers need the pool.
    private readonly HashSet<ClientWait> _timed = [];

    // The waits that are over and need a thread, and those that are put aside for their caller until the watchdog's next look.
    private readonly Queue<ClientWait> _ready = new();
    private readonly List<ClientWait> _putAside = [];
    private readonly List<SpareThread> _spares = [];
    private readonly List<SpareThread> _idle = [];
    private ClientWait? _headAtLastLook;

    // How often this object is in the pool's queue. Unless the pool is starved, that is at least once for each ready wait.
    private int _offers;

    // Set when the pool has taken no offer between two looks. It then gets no more until it has taken them all.
    private bool _isStarved;
    private bool _isWatched;

    public static Continuations Shared { get; } =
        new(static item => ThreadPool.UnsafeQueueUserWorkItem(item, preferLocal: false), maxSpares: 1000, TimeSpan.FromSeconds(10));

    private bool HasWaits => _timed.Count + _ready.Count + _putAside.Count > 0;

    /// <inheritdoc cref="WorkScheduler.WaitAsync"/>
    public Task WaitAsync(Task task, TimeSpan limit, CancellationToken token)
    {
        ClientWait wait = new(limit);
        if (limit != Timeout.InfiniteTimeSpan || token.CanBeCanceled)
        {
            return WaitLimitedAsync(wait, task, limit, token);
        }

        _ = InlineScheduler.After(task, _ => End(wait), CancellationToken.None);
        return wait.Ended;
    }

    /// <summary>The pool takes an offer.</summary>
    public void Execute()
    {
        ClientWait? wait;
        int offers = 0;
        lock (_gate)
        {
            wait = Take();
            if (--_offers == 0 && _isStarved)
            {
                _isStarved = false;
                _offers = offers = _ready.Count;
            }
        }

        for (; offers > 0; offers--)
        {
            queueToPool(this);
        }

        wait?.Continue();
    }

    public bool Look()
    {
        ClientWait[] overdue;
        ClientWait[] putAside;
        bool needsThread;
        lock (_gate)
        {
            _ready.TryPeek(out ClientWait? head);
            _isStarved |= head is not null && head == _headAtLastLook;
            _headAtLastLook = head;
            if (!HasWaits)
            {
                return false;
            }

            needsThread = _isStarved && head is not null;
            overdue = [.. _timed.Where(static wait => wait.IsOverdue)];
            putAside = [.. _putAside];
            _putAside.Clear();
        }

        Array.ForEach(overdue, End);
        Array.ForEach(putAside, Dispatch);
        if (needsThread)
        {
            EmploySpare();
        }

        return true;
    }

    public bool TryForget()
    {
        lock (_gate)
        {
            _isWatched = HasWaits;
            return !_isWatched;
        }
    }

    private async Task WaitLimitedAsync(ClientWait wait, Task task, TimeSpan limit, CancellationToken token)
    {
        if (limit != Timeout.InfiniteTimeSpan)
        {
            lock (_gate)
            {
                _timed.Add(wait);
                Watch();
            }
        }

        // The task and the token may live much longer than this wait, so it detaches itself from both.
        using CancellationTokenSource detach = new();
        CancellationTokenRegistration registration = token.UnsafeRegister(_ => End(wait), null);
        _ = InlineScheduler.After(task, _ => End(wait), detach.Token);
        await wait.Ended.ConfigureAwait(false);
        registration.Unregister();
#pragma warning disable MA0042 // CancelAsync needs the thread pool.
        detach.Cancel();
#pragma warning restore MA0042
    }

    private void End(ClientWait wait)
    {
        if (wait.TryEnd())
        {
            Dispatch(wait);
        }
    }

    private void Dispatch(ClientWait wait)
    {
        lock (_gate)
        {
            _timed.Remove(wait);
            _ready.Enqueue(wait);
            Watch();
            if (_isStarved)
            {
                TryWakeSpare();
                return;
            }

            _offers++;
        }

        queueToPool(this);
    }

    private void Watch()
    {
        if (!_isWatched)
        {
            _isWatched = true;
            WorkChainWatch.Add(this);
        }
    }

    private ClientWait? Take()
    {
        while (_ready.TryDequeue(out ClientWait? wait))
        {
            if (!wait.MustWaitForCaller())
            {
                return wait;
            }

            _putAside.Add(wait);
        }

        return null;
    }

    // The thread that slept last is woken first, so that surplus ones reach their idle limit.
    private bool TryWakeSpare()
    {
        if (_idle is not [.., var spare])
        {
            return false;
        }

        _idle.RemoveAt(_idle.Count - 1);
        spare.Signal.Set();
        return true;
    }

    /// <summary>Wakes a spare thread, or starts one unless the processors are busy with the others.</summary>
    private void EmploySpare()
    {
        SpareThread spare;
        lock (_gate)
        {
            if (TryWakeSpare() || _spares.Count >= maxSpares || _spares.Count(static s => !s.IsBlocked) >= Environment.ProcessorCount)
            {
                return;
            }

            spare = new(Work);
            _spares.Add(spare);
        }

        try
        {
            spare.Start();
        }
        catch (OutOfMemoryException)
        {
            // The next look tries again.
            lock (_gate)
            {
                _spares.Remove(spare);
            }
        }
    }

    private void Work(SpareThread self)
    {
        while (Next(self) is { } wait)
        {
            self.Run(wait);
        }
    }

    /// <summary>Blocks until there is work for this spare thread. Null if it is to end.</summary>
    private ClientWait? Next(SpareThread self)
    {
        for (bool mayStay = true; ; mayStay = self.Signal.Wait(maxIdle))
        {
            lock (_gate)
            {
                _idle.Remove(self);
                if (_isStarved && Take() is { } wait)
                {
                    return wait;
                }

                if (!mayStay)
                {
                    _spares.Remove(self);
                    return null;
                }

                _idle.Add(self);
            }
        }
    }
}
