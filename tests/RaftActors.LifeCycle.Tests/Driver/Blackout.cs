using RaftActors.Coordination;
using RaftActors.LifeCycle.Tests.Model;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>
/// The network fails for longer than every timeout, while all processes go on and the clients rest. Those who wait without a deadline
/// must get their result afterwards: a live query that starts meanwhile, and a waiter for a lock whose session has expired.
/// </summary>
internal sealed class Blackout(Cluster cluster, Clients clients)
{
    private const string Lock = "awaited through a blackout";

    /// <summary>Longer than the sessions of locks, and than the timeout of the journal.</summary>
    private const double Seconds = 24;

    /// <summary>Ends when all who have waited have their results.</summary>
    public Task Waiters { get; private set; } = Task.CompletedTask;

    /// <summary>Returns when the network is back.</summary>
    /// <param name="isTotal">No node reaches any other. Otherwise only the waiter's node is cut off.</param>
    public async Task InjectAsync(bool isTotal)
    {
        ServiceNode[] nodes = cluster.Shuffled(cluster.Nodes);
        RaftLock first = await nodes[0].Get<RaftLocks>().AcquireAsync(Lock);
        Task<RaftLock> second = nodes[1].Get<RaftLocks>().AcquireAsync(Lock);
        await EventLoop.DelayAsync(0.05);

        Task cuts = cluster.Turmoil = Task.WhenAll(
            from sender in nodes
            from receiver in nodes
            where sender != receiver && (isTotal || sender == nodes[1] || receiver == nodes[1])
            select sender.CutOffFromAsync(receiver, Seconds));

        // Their timers are due while nobody leads.
        await Task.WhenAll(nodes.Where(_ => isTotal).Select(
            node => Cluster.TryAsync(() => Chores.OnStreamsAsync(node, node.Streams.Streams, member => member.StepDownAsync()))));
        clients.Archivists.FollowAnew();
        await cuts;
        Waiters = AwaitResultsAsync(first, second);
    }

    private async Task AwaitResultsAsync(RaftLock first, Task<RaftLock> second)
    {
        await EventLoop.DelayAsync(cluster.OneOf(0, 5));
        await Cluster.TryAsync(() => first.DisposeAsync().AsTask());
        await Task.WhenAny(second, EventLoop.DelayAsync(Seconds + 10));
        ViolationException.ThrowUnless(second.IsCompleted, "no lock", () => "a waiter has not got it after a blackout");
        await (await second).DisposeAsync();
        await (cluster.Plan.HasJournal ? clients.Archivists.CheckAsync() : Task.CompletedTask);
    }
}
