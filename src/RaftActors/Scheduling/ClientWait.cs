using System.Diagnostics;
using ThreadState = System.Threading.ThreadState;

namespace RaftActors.Internal.Scheduling;

/// <summary>One asynchronous wait of the application, in <see cref="Continuations"/>. It is created on the caller's thread.</summary>
internal sealed class ClientWait(TimeSpan limit)
{
    // A caller that still computes after this time is taken to do other work.
    private static readonly TimeSpan MaxUnwinding = TimeSpan.FromMilliseconds(250);

    private readonly TaskCompletionSource _ended = new();
    private readonly long _start = Stopwatch.GetTimestamp();
    private readonly Thread? _caller = Thread.CurrentThread.IsThreadPoolThread ? null : Thread.CurrentThread;
    private readonly SpareThread? _spare = SpareThread.Current;
    private readonly long? _spareRun = SpareThread.Current?.RunningSince;
    private bool _isOver;

    public Task Ended => _ended.Task;

    public bool IsOverdue => Stopwatch.GetElapsedTime(_start) >= limit;

    /// <summary>The task, the time limit and the token may each end the wait. True for the first of them.</summary>
    public bool TryEnd() => !Interlocked.Exchange(ref _isOver, true);

    /// <summary>
    /// Whether the caller's asynchronous methods may still be registering their continuations. If a task completes at that moment, .NET
    /// queues the continuation to the thread pool. That is harmless if the caller is a thread of the pool, which takes it next, or if the
    /// pool has free threads, as it has when no spare thread is involved.
    /// </summary>
    public bool MustWaitForCaller()
    {
        if (_caller is null || (_spare ?? SpareThread.Current) is null || _spare?.RunningSince != _spareRun)
        {
            return false;
        }

        bool isComputing = (_caller.ThreadState & (ThreadState.WaitSleepJoin | ThreadState.Stopped)) == ThreadState.Running;
        return isComputing && Stopwatch.GetElapsedTime(_start) < MaxUnwinding;
    }

    /// <summary>Runs the application's code on this thread.</summary>
    public void Continue() => _ended.SetResult();
}
