using System.Diagnostics;

namespace RaftActors.Internal.Scheduling;

/// <summary>One of the <see cref="WorkerThreads"/>, and whether user code keeps it.</summary>
internal sealed class Worker
{
    private const long Free = 0;
    private const long Stuck = -1;

    // Code that computes gets longer than code that waits: more threads would only slow it down, and then call for still more.
    private static readonly TimeSpan BusyLimit = TimeSpan.FromMilliseconds(500);

    private readonly Thread _thread = Thread.CurrentThread;
    private long _since;

    /// <summary>It has come back after it was replaced. Only for its own thread.</summary>
    public bool WasReplaced { get; set; }

    public void Enter() => Volatile.Write(ref _since, Stopwatch.GetTimestamp());

    /// <summary>True if it was marked as stuck meanwhile.</summary>
    public bool Leave() => Interlocked.Exchange(ref _since, Free) == Stuck;

    /// <summary>True at most once for each run of user code.</summary>
    public bool TryMarkStuck()
    {
        long since = Volatile.Read(ref _since);
        TimeSpan limit = _thread.ThreadState.HasFlag(System.Threading.ThreadState.WaitSleepJoin) ? Pace.Blocked : BusyLimit;
        return since > Free && Stopwatch.GetElapsedTime(since) > limit && Interlocked.CompareExchange(ref _since, Stuck, since) == since;
    }
}
