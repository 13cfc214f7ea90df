using RaftActors.LifeCycle.Tests.Model;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>Nodes of the Akka.Cluster fail. No others may be downed, and the actors must be back when the guarantees say.</summary>
internal sealed class ShardFailover(Cluster cluster, NodeChanges nodes, Shards shards, MachineFaults faults)
{
    private const double BackWithin = 15;
    private const double Duration = 22;

    public async Task InjectAsync(int pick)
    {
        await nodes.GrowAndSettleAsync(3);
        await shards.CheckAsync();
        await (pick % 5 == 4 ? SeparateAllAsync() : FailOneAsync(pick));
    }

    private async Task FailOneAsync(int pick)
    {
        ServiceNode victim = cluster.Nodes[pick / 5 % cluster.Nodes.Count];
        ServiceNode[] others = [.. cluster.Nodes.Where(node => node != victim)];

        // Either end of a broken link may be downed.
        bool isLink = pick % 5 == 3;
        cluster.Incidents.Innocent.UnionWith(others.Skip(isLink ? 1 : 0).Select(node => node.Machine!));
        Task fault = (pick % 5) switch
        {
            0 => victim.RestartAsync(kill: true, Duration),
            1 => faults.ImpairAsync(Disturbance.Partition, [victim], Duration),
            2 => faults.ImpairAsync(Disturbance.Freeze, [victim], Duration),
            _ => Task.WhenAll(faults.CutAsync(victim, others[0], Duration), faults.CutAsync(others[0], victim, Duration)),
        };
        await EventLoop.DelayAsync(isLink ? Duration - 2 : BackWithin);
        Exception? failure = await Record.ExceptionAsync(() => shards.DepositToAllAsync(others[^1]));
        ViolationException.ThrowUnless(failure is null, "actors do not fail over", () => failure!.Message);
        await fault;
    }

    /// <summary>All leases are lost, and the actors restart where they were.</summary>
    private async Task SeparateAllAsync()
    {
        await faults.ImpairAsync(Disturbance.Partition, [.. cluster.Nodes], Duration);
        await Task.WhenAll(cluster.Nodes.Select(node => Cluster.RetryAsync("actors do not return", () => shards.DepositToAllAsync(node))));
    }
}
