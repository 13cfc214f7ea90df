using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;
using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>What a team does that knows only one rule: replace a node, and wait for its readiness.</summary>
internal sealed class Additions(Cluster cluster, Tool tool, Deployments deployments, NodeChanges nodes, Clients clients)
{
    /// <summary>The stream stays for the rest of the life.</summary>
    public async Task AddStreamAsync()
    {
        await deployments.RollBackAsync(1);
        Build next = deployments.Finalized with { HasReturns = true };
        foreach (ServiceNode node in cluster.Nodes)
        {
            await node.RestartAsync(kill: false, next: next);
            await Cluster.UntilAsync("the rollout stalls", async () =>
                await Callers.HealthOfAsync(node) is (HealthStatus.Unhealthy, _, var reason) ? $"{node}: {reason}" : null);
            await clients.WriteAsync(IAppClient.Orders);
        }

        deployments.OnRestored(next);
    }

    /// <summary>The added stream has room for over 200 of these keys. They arrive faster than they expire.</summary>
    public async Task FillKeysAsync(bool hasOlderKeys)
    {
        if (!deployments.Finalized.HasReturns)
        {
            await AddStreamAsync();
            await nodes.GrowAndSettleAsync(1);
        }

        ServiceNode node = cluster.AnyNode();
        if (hasOlderKeys)
        {
            // These expire, so the table grows while its first slots are free. The pause lowers the rate, so the warning comes later.
            await SendKeysAsync(node, count: 1 + cluster.Random.Next(7));
            await EventLoop.DelayAsync(AppHost.ReturnsRetentionSeconds + 1);
        }

        await SendKeysAsync(node, count: hasOlderKeys ? 195 : 130);

        // With tiny windows a follower may catch up from a snapshot, and not see the keys arrive. Then the leader must warn.
        foreach (ServiceNode other in cluster.Nodes.Where(_ => cluster.Plan.Setup.HasFlag(Setup.Tiny)))
        {
            node = (await other.StatusAsync()).Any(status => status is { Name: IAppClient.Returns, Role: Role.Leader }) ? other : node;
        }

        (HealthStatus health, _, string reason) = await Callers.HealthOfAsync(node);
        ThrowUnless(
            health == HealthStatus.Degraded && reason.Contains("shorten idempotency-key-retention", StringComparison.Ordinal),
            "no warning of a full table of keys",
            () => $"{node} is {health}: {reason}");
        await EventLoop.DelayAsync(AppHost.ReturnsRetentionSeconds - 3);
        await SendKeysAsync(node, count: 3);
    }

    /// <summary>The rollout has to stop at the first node, and end with its rollback. Only for a state in memory.</summary>
    public async Task DeployOtherResultsAsync(bool isKilled)
    {
        await deployments.RollBackAsync(1);
        await clients.WriteAsync(IAppClient.Orders);
        ServiceNode first = cluster.Nodes[0];
        StreamStatus[] before = await first.StatusAsync();
        await first.RestartAsync(isKilled, next: deployments.Finalized with { Surcharge = 1 });

        // The comparison with the other members then takes long enough for probes to meet it.
        first.Machine!.LinkDelay = TimeSpan.FromSeconds(0.15);
        for (int probe = 0; probe < 20; probe++)
        {
            (HealthStatus health, _, string? reason) = await Callers.HealthOfAsync(first);
            ThrowUnless(health == HealthStatus.Unhealthy, "a changed replay is ready", () => $"{first}: {reason}");
            await EventLoop.DelayAsync(0.02 * probe);
        }

        await deployments.RollBackAsync(1);

        // A member that had no command to replay goes on with new ones. If it saves their results before the next comparison, the
        // guarantees ask for a rebuild.
        foreach (StreamStatus now in (await first.StatusAsync()).Where(status => status.Health == StreamHealth.Diverged))
        {
            if (before.Any(earlier => earlier.Stream == now.Stream && earlier.AppliedIndex < now.SnapshotIndex))
            {
                await tool.DoAsync($"rebuild --node {first.Address} --stream {now.Name}");
            }
        }
    }

    /// <summary>After a finalization, one node gets the previous build. It must say so, and serve again with the new one.</summary>
    public async Task RollBackTooLateAsync(int pick)
    {
        await deployments.RollBackAsync(1);
        await nodes.GrowAndSettleAsync(3);
        Build previous = deployments.Finalized;
        await (pick / 2 % 2 == 0 ? deployments.DeployAsync(Procedure.DeployLogicOnly, pick: 0) : Task.CompletedTask);
        await deployments.FinishAsync();
        await deployments.CheckAsync();

        // The node then finds the new version in a snapshot, and not in its log.
        await (pick / 4 % 3 > 0 ? deployments.SnapshotAsync() : Task.CompletedTask);
        ServiceNode node = cluster.Nodes[pick % cluster.Nodes.Count];
        node.IsOutdated = true;
        await node.RestartAsync(kill: pick >= 60, next: previous);
        await Cluster.UntilAsync("an outdated build does not say so", async () =>
            await Migrations.OrdersAsync(node) is { Health: not StreamHealth.NeedsUpgrade } other
                ? $"{node} is {other.Health}: {other.HealthReason}"
                : null);
        await EventLoop.DelayAsync(cluster.UpTo(5));
        await node.RestartAsync(kill: false, next: deployments.Finalized);
        node.IsOutdated = false;
    }

    /// <summary>One node gets a class on disk without <c>IMovedFrom</c>. It must apply nothing, and serve again after a rollback.</summary>
    public async Task DeployWrongClassAsync(int pick)
    {
        await deployments.RollBackAsync(1);
        await clients.WriteAsync(IAppClient.Orders);
        ServiceNode node = cluster.Nodes[pick % cluster.Nodes.Count];
        Build wrong = deployments.Finalized with { Version = deployments.Finalized.Version + 1, HasWrongClass = true };
        await node.RestartAsync(kill: false, next: wrong);
        await Cluster.UntilAsync("a wrong class is not refused", async () =>
            await Migrations.OrdersAsync(node) is var orders
            && orders.HealthReason?.Contains("IMovedFrom", StringComparison.Ordinal) == true
                ? null
                : $"{node} is {orders.Health}: {orders.HealthReason}");
        await deployments.RollBackAsync(1);
    }

    /// <summary>The last node is forgotten, and then down for a while.</summary>
    public async Task BlockFinalizationAsync()
    {
        await deployments.RollBackAsync(1);
        await nodes.GrowAndSettleAsync(3);
        await deployments.DeployAsync(Procedure.Deploy, cluster.Nodes.Count - 2);
        await EventLoop.DelayAsync(35);
        NodeId last = new(cluster.Nodes[^1].Id);
        StreamStatus orders = await Migrations.OrdersAsync(cluster.Nodes[0]);
        ThrowUnless(
            orders is { Health: StreamHealth.Degraded, BlockingNodes: [var blocking] } && blocking == last,
            "a blocked deployment is not reported",
            () => $"{orders.Health} ({orders.HealthReason}), blocked by [{string.Join(", ", orders.BlockingNodes)}]");
        await cluster.Nodes[^1].StopAsync(kill: true);
        await deployments.CheckNewTypesAsync();
        await EventLoop.DelayAsync(5);
        await cluster.Nodes[^1].StartAsync();
    }

    /// <summary>The broker is away when the tenant gets its last command.</summary>
    public async Task DeleteTenantAsync()
    {
        if (cluster.Model.Tenants.FirstOrDefault() is not { } tenant)
        {
            return;
        }

        StreamId id = (await cluster.AnyNode().Client.FindAsync(tenant.Name))!.Id;
        cluster.Broker.IsAway = true;
        await clients.WriteAsync(tenant.Name);
        int acknowledged = tenant.MinCount;
        cluster.Model.Changing(tenant.Name);
        Task deletion = cluster.AnyNode().Client.DeleteAsync(tenant.Name);
        await EventLoop.DelayAsync(3);
        cluster.Broker.IsAway = false;
        await deletion;
        cluster.Model.Deleted(tenant.Name);
        int published = cluster.Broker.HighestOf(id);
        ThrowUnless(published >= acknowledged, "an event is not published", () => $"{published} of {acknowledged} in {tenant.Name}");
    }

    /// <summary>Twenty a second. Then the first and the last are repeated, and must get their results again.</summary>
    private async Task SendKeysAsync(ServiceNode node, int count)
    {
        List<(long Number, int Place)> sent = [];
        while (sent.Count < count)
        {
            (long number, Task pause) = (clients.NextNumber(), EventLoop.DelayAsync(0.05));
            sent.Add((number, await SendAsync(number)));
            await pause;
        }

        foreach ((long number, int place) in new[] { sent[0], sent[^1] })
        {
            int again = await SendAsync(number);
            ThrowUnless(again == place, "applied twice", () => $"key {number} got {place}, then {again}");
        }

        Task<int> SendAsync(long number) => node.Client.ReturnAsync(number, $"{number:d200}");
    }
}
