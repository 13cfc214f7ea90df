using RaftActors.Coordination;
using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Driver.Locks;

/// <summary>
/// Callers line up for a new lock, and one of them gives up. Without a fault, the others get it at once and in their order of arrival.
/// </summary>
internal sealed class LockQueue(Cluster cluster, Calm calm, LockWatch watch, LockCalls calls, string name)
{
    private const int Waiters = 3;

    // Below the time between renewals, which would make up for a lost wake-up.
    private static readonly TimeSpan Handover = TimeSpan.FromSeconds(0.8);

    private readonly TimeSpan _began = EventLoop.Current.Now;
    private readonly List<int> _served = [];
    private TimeSpan _releasedAt;

    public async Task RunAsync()
    {
        using CancellationTokenSource limit = new(TimeSpan.FromSeconds(20));
        using CancellationTokenSource impatient = CancellationTokenSource.CreateLinkedTokenSource(limit.Token);
        int quitter = cluster.Random.Next(Waiters + 1);
        List<Task> waiters = [];
        RaftLock? first = await cluster.AnyNode().Get<RaftLocks>().TryAcquireAsync(name, limit.Token);
        Expect(first is not null, "a free lock is refused");
        await using (first)
        {
            for (int place = 0; place < Waiters; place++)
            {
                waiters.Add(WaitAsync(place, place == quitter ? impatient.Token : limit.Token));
                await UntilQueuedAsync(place + 1);
            }

            await impatient.CancelAsync();
            _releasedAt = EventLoop.Current.Now;
        }

        // The lock is free for a moment between its holders, but those who wait come first.
        await using (RaftLock? late = await cluster.AnyNode().Get<RaftLocks>().TryAcquireAsync(name, limit.Token))
        {
            Expect(late is null || _served.Count >= Waiters - (quitter < Waiters ? 1 : 0), "a waiter is overtaken");
        }

        await Task.WhenAll(waiters);
        Expect(_served.SequenceEqual(Enumerable.Range(0, Waiters).Where(place => place != quitter)), "a waiter is overtaken");
    }

    private Task WaitAsync(int place, CancellationToken token) => Cluster.TryAsync(async () =>
    {
        NodeProcess host = NodeProcess.Of(cluster.AnyNode());
        RaftLock held = await RaftLocks.Get(host.System).AcquireAsync(name, token);
        Expect(EventLoop.Current.Now - _releasedAt < Handover, "a lock is handed over late");
        _served.Add(place);
        double seconds = cluster.UpTo(0.2);
        _releasedAt = EventLoop.Current.Now + TimeSpan.FromSeconds(seconds);
        await calls.KeepAsync(host, held, seconds);
    });

    private async Task UntilQueuedAsync(int waiters)
    {
        for (int look = 0; look < 20 && watch.WaitersOf(name) < waiters; look++)
        {
            await EventLoop.DelayAsync(0.05);
        }

        Expect(watch.WaitersOf(name) >= waiters, "a waiter has no place");
    }

    private void Expect(bool holds, string rule) =>
        ThrowUnless(holds || !calm.HasLastedSince(_began), rule, () => $"'{name}' has served [{string.Join(", ", _served)}]");
}
