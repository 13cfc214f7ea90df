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
        await (pick >= 102 ? JoinInSecretAsync(joinerDies: pick >= 110) : pick % 5 == 4 ? SeparateAllAsync() : FailOneAsync(pick));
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
            _ => SeparateAsync(victim, others[0], Duration),
        };
        await EventLoop.DelayAsync(isLink ? Duration - 2 : BackWithin);
        Exception? failure = await Record.ExceptionAsync(() => shards.DepositToAllAsync(others[^1]));
        ViolationException.ThrowUnless(failure is null, "actors do not fail over", () => failure!.Message);
        await fault;
    }

    /// <summary>A node joins through a member that is cut off from the others, and one of the two dies.</summary>
    /// <param name="joinerDies">
    /// The joiner then joins through another member, and is a member twice. Otherwise its contact dies, and no other member knows of it.
    /// </param>
    private async Task JoinInSecretAsync(bool joinerDies)
    {
        (ServiceNode node, ServiceNode contact) = (cluster.Nodes[^1], cluster.Nodes[^2]);
        ServiceNode[] others = [.. cluster.Nodes.SkipLast(2)];
        await node.StopAsync(kill: false);
        await EventLoop.DelayAsync(3);

        // The guest would pass the news on.
        cluster.Guest.Kill();
        Task cut = Task.WhenAll(others.Select(other => SeparateAsync(contact, other, 3)));
        await node.StartAsync();
        await Task.WhenAll(others.Select(other => SeparateAsync(node, other, 0.9)).Append(KillAsync()));
        await Task.WhenAll(cut, joinerDies ? SeparateAsync(node, contact, 2) : Task.CompletedTask);

        async Task KillAsync()
        {
            await EventLoop.DelayAsync(0.8);
            await (joinerDies ? node : contact).RestartAsync(kill: true, downSeconds: 0.1);
        }
    }

    private Task SeparateAsync(ServiceNode one, ServiceNode other, double seconds) =>
        Task.WhenAll(one.CutOffFromAsync(other, seconds), other.CutOffFromAsync(one, seconds));

    /// <summary>All leases are lost, and the actors restart where they were.</summary>
    private async Task SeparateAllAsync()
    {
        await faults.ImpairAsync(Disturbance.Partition, [.. cluster.Nodes], Duration);
        await Task.WhenAll(cluster.Nodes.Select(node => Cluster.RetryAsync("actors do not return", () => shards.DepositToAllAsync(node))));
    }
}
