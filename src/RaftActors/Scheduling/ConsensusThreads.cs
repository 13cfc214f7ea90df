using System.Diagnostics;
using Akka.Dispatch;
using RaftActors.Dispatch;
using RaftActors.Internal.Dispatch;

namespace RaftActors.Internal.Scheduling;

/// <summary>
/// The threads of a <see cref="ConsensusExecutor"/>. Each runs a chain: a mailbox, then those that it gave work to, and so on. What comes from elsewhere goes to a
/// thread of its own.
/// </summary>
/// <remarks>
/// Quick user code is a link of a chain like others (<see cref="UserCodeThreads"/>). When it takes its time, the rest of the chain goes
/// to other threads, and while it runs there may be one thread more.
/// </remarks>
internal sealed class ConsensusThreads(string id, int maxThreads, TimeSpan turn) : WorkerThreads(id)
{
    /// <summary>How long a chain goes on usually before what is left of it gets in line behind other work.</summary>
    public static readonly TimeSpan UsualTurn = TimeSpan.FromMicroseconds(250);

    /// <summary>Threads that take no work for so long are stuck, not busy. Node heartbeats then stop, so that others take over.</summary>
    private static readonly TimeSpan StuckAfter = TimeSpan.FromSeconds(10);

    [ThreadStatic]
    private static WorkChain? _here;

    private readonly long _turnTicks = (long)(turn.TotalSeconds * Stopwatch.Frequency);
    private readonly PlainThreads _urgent = new($"{id}-urgent", 1);
    private long _tookWorkAt = Stopwatch.GetTimestamp();
    private int _inUserCode;

    protected override int ThreadLimit => maxThreads + Volatile.Read(ref _inUserCode);

    private bool IsStuck => AnyWaits && Stopwatch.GetElapsedTime(Volatile.Read(ref _tookWorkAt)) > StuckAfter;

    /// <summary>The chain of the calling thread; null if that is no consensus thread.</summary>
    public static WorkChain? Current => _here;

    /// <summary>Has work done behind all that waits for the threads of consensus. False when this is none of them.</summary>
    public static bool TryDefer(IRunnable work)
    {
        if (_here is not { } chain)
        {
            return false;
        }

        if (chain.Owner.AnyWaits || !chain.TryDefer(work))
        {
            chain.Owner.Queue(work);
        }

        return true;
    }

    public override void Execute(IRunnable run)
    {
        if (run is Mailbox { MessageQueue: UrgentMailbox.UrgentQueue } && !IsStuck)
        {
            _urgent.Execute(run);
        }
        else if (_here?.Owner != this || !_here.TryAdd(run))
        {
            Queue(run);
        }
    }

    public override void Shutdown()
    {
        base.Shutdown();
        _urgent.Shutdown();
    }

    protected override void Run(IRunnable work)
    {
        WorkChain chain = _here ??= new WorkChain(this, Queue);
        chain.Open();
        try
        {
            long end = Stopwatch.GetTimestamp();
            Volatile.Write(ref _tookWorkAt, end);
            end += _turnTicks;
            for (IRunnable? next = work; next is not null; next = MayGoOn(ref end) ? chain.Take() : null)
            {
                if (next is IGuest userCode)
                {
                    RunUserCode(userCode, chain);
                }
                else
                {
                    next.Run();
                }
            }
        }
        finally
        {
            chain.Close();
        }
    }

    private bool MayGoOn(ref long end)
    {
        long now = Stopwatch.GetTimestamp();
        if (now < end)
        {
            return true;
        }

        end = now + _turnTicks;
        return !AnyWaits;
    }

    private void RunUserCode(IGuest userCode, WorkChain chain)
    {
        if (Interlocked.Increment(ref _inUserCode) > maxThreads + Stuck)
        {
            Interlocked.Decrement(ref _inUserCode);
            userCode.Offload();
            Watch();
            return;
        }

        try
        {
            EnterUserCode();
            chain.Run(userCode);
        }
        finally
        {
            Interlocked.Decrement(ref _inUserCode);
            LeaveUserCode();
        }
    }
}
