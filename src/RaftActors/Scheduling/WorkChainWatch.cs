using System.Collections.Concurrent;
using RaftActors.Threads;

namespace RaftActors.Internal.Scheduling;

/// <summary>
/// Looks every few milliseconds at the threads of consensus that run user code, and at executors that have run out of threads. On a
/// thread of its own: code that blocks may have taken all others.
/// </summary>
internal static class WorkChainWatch
{
    /// <summary>Nothing waits behind user code for longer than two of them.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(5);

    // Somebody who writes now and then must not start and stop the watch each time.
    private const int MaxIdleChecks = 20;

    private static readonly ConcurrentQueue<IWatched> New = new();
    private static readonly IdleThreads Idle = new();
    private static int _isStarted;

    public static void Add(IWatched chain)
    {
        New.Enqueue(chain);
        if (Idle.Any)
        {
            Idle.WakeOne();
        }
        else if (Volatile.Read(ref _isStarted) == 0 && Interlocked.Exchange(ref _isStarted, 1) == 0)
        {
            new Thread(Watch) { IsBackground = true, Name = "raft-actors-watch" }.UnsafeStart();
        }
    }

    private static void Watch()
    {
        List<(IWatched Chain, int IdleLooks)> chains = [];
        ThreadSignal self = new();
        while (true)
        {
            while (New.TryDequeue(out IWatched? added))
            {
                chains.Add((added, 0));
            }

            for (int i = chains.Count - 1; i >= 0; i--)
            {
                (IWatched chain, int idle) = chains[i];
                idle = chain.Look() ? 0 : idle + 1;
                chains[i] = (chain, idle);
                if (idle > MaxIdleChecks && chain.TryForget())
                {
                    chains.RemoveAt(i);
                }
            }

            if (chains.Count == 0)
            {
                Idle.Sleep(self, static () => !New.IsEmpty);
            }
            else
            {
                self.Wait(Interval);
            }
        }
    }
}
