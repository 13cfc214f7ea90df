using System.Collections.Concurrent;
using Akka.Dispatch;
using RaftActors.Internal.Scheduling;
using RaftActors.Tests.Shared;

namespace RaftActors.Tests.Scheduling;

public sealed class UserCodeThreadsSpec
{
    [Fact]
    public async Task Each_hung_call_must_cost_one_thread_until_it_returns()
    {
        UserCodeThreads threads = new("test", 2, TimeProvider.System);
        ConcurrentQueue<Thread> used = new();
        TaskCompletionSource gate = new();
        foreach (Task wait in Enumerable.Repeat(gate.Task, 6).Concat(Enumerable.Repeat(Task.CompletedTask, 100)))
        {
            threads.Execute(new ActionRunnable(() => Run(wait)));
        }

        await Poll.UntilAsync(() => used.Count == 106);

        // A pause of the process makes the two free threads look stuck, too.
        Assert.InRange(used.Distinct().Count(), 6 + 1, 6 + 2 + 2);
        gate.SetResult();
        await Poll.UntilAsync(() => used.Distinct().Count(thread => thread.IsAlive) <= 2);
        threads.Shutdown();

        void Run(Task wait)
        {
            used.Enqueue(Thread.CurrentThread);
            wait.Wait();
        }
    }
}
