using RaftActors.LifeCycle.Tests.Model;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>One node of the Akka.Cluster fails. No other may be downed, and its actors must be back when the guarantees say.</summary>
internal sealed class ShardFailover(Cluster cluster, NodeChanges nodes, Shards shards, MachineFaults faults)
{
    private const double BackWithin = 15;
    private const double Duration = 22;

    public async Task InjectAsync(int pick)
    {
        await nodes.GrowAndSettleAsync(3);
        await shards.CheckAsync();
        ServiceNode victim = cluster.Nodes[pick / 4 % cluster.Nodes.Count];
        ServiceNode[] others = [.. cluster.Nodes.Where(node => node != victim)];

        // Either end of a broken link may be downed.
        bool isLink = pick % 4 == 3;
        cluster.Incidents.Innocent.UnionWith(others.Skip(isLink ? 1 : 0).Select(node => node.Machine!));
        Task fault = (pick % 4) switch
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
}
