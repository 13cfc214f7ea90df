using Akka.Dispatch;

namespace RaftActors.Internal.Scheduling;

/// <summary>
/// What a thread of consensus has to do: first come, first served, and actors that call user code last. While it runs user code
/// <see cref="WorkChainWatch"/> looks after it, so that nothing waits long behind code that blocks.
/// </summary>
/// <param name="owner">Whose thread it is.</param>
/// <param name="elsewhere">Gives work to other threads.</param>
internal sealed class WorkChain(ConsensusThreads owner, Action<IRunnable> elsewhere) : IWatched
{
    private static readonly int LooksUntilBlocked = (int)(Pace.Blocked / WorkChainWatch.Interval);

    private readonly Lock _guard = new();
    private readonly Queue<IRunnable> _next = new();
    private readonly Queue<IRunnable> _last = new();
    private readonly Queue<IRunnable> _deferred = new();
    private IGuest? _guest;
    private bool _isOpen;
    private bool _isWatched;
    private bool _hadGuest;
    private int _looks;

    public ConsensusThreads Owner => owner;

    /// <summary>The thread takes work.</summary>
    public bool IsOpen
    {
        get
        {
            lock (_guard)
            {
                return _isOpen;
            }
        }
    }

    /// <summary>Adds work; false when the thread runs something else, or user code that takes its time.</summary>
    /// <param name="work">What to do.</param>
    /// <param name="last">After everything that consensus has to do.</param>
    public bool TryAdd(IRunnable work, bool last = false)
    {
        lock (_guard)
        {
            if (_isOpen)
            {
                (last ? _last : _next).Enqueue(work);
            }

            return _isOpen;
        }
    }

    /// <summary>The same for work that waits until the chain has nothing else to do.</summary>
    public bool TryDefer(IRunnable work)
    {
        lock (_guard)
        {
            if (_isOpen)
            {
                _deferred.Enqueue(work);
            }

            return _isOpen;
        }
    }

    /// <summary>The thread begins.</summary>
    public void Open()
    {
        lock (_guard)
        {
            _isOpen = true;
        }
    }

    /// <summary>The thread does something else next: what is left goes elsewhere.</summary>
    public void Close()
    {
        lock (_guard)
        {
            _isOpen = false;
        }

        GiveAway();
    }

    /// <summary>What the thread does next; null when there is nothing left.</summary>
    public IRunnable? Take()
    {
        lock (_guard)
        {
            return _next.TryDequeue(out IRunnable? next) || _last.TryDequeue(out next) || _deferred.TryDequeue(out next) ? next : null;
        }
    }

    /// <summary>Runs user code.</summary>
    public void Run(IGuest guest)
    {
        if (Enter(guest))
        {
            WorkChainWatch.Add(this);
        }

        try
        {
            TimeSpan allowance = guest.Allowance;
            long begin = guest.Pace.Begin();
            guest.Run();
            guest.Pace.End(begin, allowance > Pace.Long ? allowance : Pace.Long);
        }
        finally
        {
            lock (_guard)
            {
                _guest = null;
                _isOpen = true;
            }
        }
    }

    /// <summary>User code that was there at the last look already keeps nobody waiting any more.</summary>
    /// <returns>False when there has been none since the last look.</returns>
    public bool Look()
    {
        IGuest guest;
        int looks;
        lock (_guard)
        {
            bool hadGuest = _hadGuest;
            _hadGuest = false;
            if (_guest is null)
            {
                return hadGuest;
            }

            guest = _guest;
            looks = ++_looks;
            _isOpen &= looks < 2;
        }

        if (looks == 2)
        {
            GiveAway();
            owner.ReplaceThread();
            guest.OffloadRemaining();
        }
        else if (looks == LooksUntilBlocked)
        {
            guest.Pace.BackOff();
        }

        return looks <= LooksUntilBlocked;
    }

    /// <summary>Nobody looks any more. False when there has been user code since the last look.</summary>
    public bool TryForget()
    {
        lock (_guard)
        {
            _isWatched = _hadGuest;
            return !_hadGuest;
        }
    }

    /// <summary>Other threads do what waits.</summary>
    private void GiveAway()
    {
        while (Take() is { } work)
        {
            elsewhere(work);
        }
    }

    /// <summary>True when nobody looks yet.</summary>
    private bool Enter(IGuest guest)
    {
        lock (_guard)
        {
            bool isWatched = _isWatched;
            _isWatched = true;
            _guest = guest;
            _hadGuest = true;
            _looks = 0;
            return !isWatched;
        }
    }
}
