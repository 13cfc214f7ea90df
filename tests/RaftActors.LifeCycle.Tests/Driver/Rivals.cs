using Akka.Actor;
using Akka.Coordination;
using RaftActors.Coordination;
using RaftActors.LifeCycle.Tests.Model;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>Rivals for one lock in a <see cref="Storm"/>. They wait for it, try it, or take it as an Akka lease.</summary>
internal sealed class Rivals(Cluster cluster)
{
    public const string Name = "contended";

    private readonly List<Func<bool>> _holders = [];
    private int _owners;

    public Task ContendAsync() => Task.WhenAll(Enumerable.Range(0, 3).Select(_ => Cluster.TryAsync(() =>
    {
        ServiceNode node = cluster.AnyNode();
        return node.CallAsync(_ => cluster.Random.Next(4) == 0 ? LeaseAsync(node, node.Machine!) : LockAsync(node, node.Machine!));
    })));

    private async Task<bool> LockAsync(ServiceNode node, Machine machine)
    {
        RaftLocks locks = node.Get<RaftLocks>();
        using CancellationTokenSource limit = new(TimeSpan.FromSeconds(cluster.OneOf(0.005, 3, 8, 15)));
        await using RaftLock? held =
            cluster.Random.Next(4) == 0 ? await locks.TryAcquireAsync(Name, limit.Token) : await locks.AcquireAsync(Name, limit.Token);
        return held is not null && await HoldAsync(node, () => held.IsHeld && !machine.IsKilled, held.FencingToken);
    }

    private async Task<bool> LeaseAsync(ServiceNode node, Machine machine)
    {
        RaftLease lease = (RaftLease)LeaseProvider.Get(node.Get<ActorSystem>()).GetLease(Name, RaftLease.Option.ConfigPath, $"{++_owners}");
        try
        {
            // The second call finds the lease held.
            return await lease.Acquire() && await lease.Acquire()
                && await HoldAsync(node, () => lease.CheckLease() && !machine.IsKilled, lease.FencingToken ?? 0);
        }
        finally
        {
            await lease.Release();
        }
    }

    private async Task<bool> HoldAsync(ServiceNode node, Func<bool> isHeld, long token)
    {
        if (!isHeld())
        {
            return false;
        }

        cluster.Trace.Note($"  {node} has the lock with token {token}");
        ViolationException.ThrowUnless(!_holders.Exists(other => other()), "a lock has two holders", () => $"one is {node}");
        cluster.Resource.Lock(token);
        _holders.Add(isHeld);
        await EventLoop.DelayAsync(cluster.UpTo(cluster.OneOf(6, 6, 6, 25)));
        return true;
    }
}
