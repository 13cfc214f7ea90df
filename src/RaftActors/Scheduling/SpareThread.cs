using System.Diagnostics;
using RaftActors.Threads;

namespace RaftActors.Internal.Scheduling;

/// <summary>A thread that runs <see cref="Continuations"/> while the thread pool does not.</summary>
internal sealed class SpareThread
{
    // A thread that is blocked in native code looks as if it computed. After this time it counts as blocked.
    private static readonly TimeSpan BusyLimit = TimeSpan.FromMilliseconds(500);

    private readonly Thread _thread;
    private long _runningSince;

    public SpareThread(Action<SpareThread> work) => _thread = new(() => work(Current = this)) { IsBackground = true, Name = "raft-spare" };

    [field: ThreadStatic]
    public static SpareThread? Current { get; private set; }

    public ThreadSignal Signal { get; } = new();

    /// <summary>The timestamp at which its current continuation began; 0 between two.</summary>
    public long RunningSince => Volatile.Read(ref _runningSince);

    public bool IsBlocked => RunningSince is > 0 and var since
        && (_thread.ThreadState.HasFlag(System.Threading.ThreadState.WaitSleepJoin) || Stopwatch.GetElapsedTime(since) > BusyLimit);

    /// <exception cref="OutOfMemoryException">The process lacks memory or file descriptors.</exception>
    public void Start() => _thread.UnsafeStart();

    public void Run(ClientWait wait)
    {
        Volatile.Write(ref _runningSince, Stopwatch.GetTimestamp());
        wait.Continue();
        Volatile.Write(ref _runningSince, 0);
    }
}
