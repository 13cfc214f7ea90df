using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.LifeCycle.Tests.Application;
using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>Deployments whose migration fails or is slow in every stream that has data. They need automatic finalization.</summary>
internal sealed class Migrations(Cluster cluster, Deployments deployments, Clients clients, MachineFaults faults)
{
    private const string Error = "The data does not fit.";

    /// <summary>The migration throws, at once or after seconds, or kills its process.</summary>
    public async Task FailAsync(bool isDeadly)
    {
        cluster.Incidents.HasFatalCommand |= isDeadly;
        TimeSpan untilFailure = TimeSpan.FromSeconds(isDeadly ? 0 : cluster.OneOf(0, 3));
        await DeployAsync(stalls =>
        {
            stalls.Block(untilFailure);
            if (isDeadly)
            {
                stalls.KillProcess();
            }

            throw new InvalidOperationException(Error);
        });
        await AwaitReasonAsync(isDeadly ? "died repeatedly" : Error);
        await Task.WhenAll(cluster.Model.Streams.Select(stream => clients.WriteAsync(stream.Name)));
        await deployments.RollBackAsync(1);
    }

    public async Task DelayAsync()
    {
        // The book on disk opens its store itself, so no second instance can answer a query that uses its fields. A member at which
        // such a query waits is rightly not ready.
        IQuery<int> usual = clients.Query;
        clients.Query = cluster.IsOnDisk ? new RowCount() : usual;
        bool isSlow = true;
        Build next = await DeployAsync(
            stalls => stalls.Block(TimeSpan.FromSeconds(!isSlow ? 0 : cluster.Turmoil is null ? 20 : UnequalTime())));
        await (cluster.Turmoil is { } turmoil ? Task.WhenAll(turmoil, EventLoop.DelayAsync(5)) : WitnessAsync());
        await ReadBehindRaiseAsync(next);
        (isSlow, clients.Query) = (false, usual);
        await Cluster.UntilAsync("the migration does not end", async () =>
            await OrdersAsync(cluster.Nodes[0]) is var orders && orders.EffectiveVersion < next.Version ? orders.HealthReason ?? "" : null);
        deployments.OnRestored(next);

        // One member may still migrate when the others have gone on.
        double UnequalTime() => cluster.OneOf(0, 1, 3, 6);
    }

    public static async Task<StreamStatus> OrdersAsync(ServiceNode node) =>
        (await node.StatusAsync()).Single(status => status.Name == IAppClient.Orders);

    private async Task WitnessAsync()
    {
        await AwaitReasonAsync("has been running for");
        for (int second = 0; second < 12; second++)
        {
            await Task.WhenAll(cluster.Nodes.Select(ReadAsync).Append(EventLoop.DelayAsync(1)));
        }
    }

    /// <summary>A follower with a slow disk learns of the raise late. Its state from before the migration must then answer no read.</summary>
    private async Task ReadBehindRaiseAsync(Build next)
    {
        (ServiceNode Node, StreamStatus Status)[] members = await cluster.MembersAsync(IAppClient.Orders);
        if (members.Length < 3 || members.Any(member => member.Status.EffectiveVersion == next.Version))
        {
            return;
        }

        ServiceNode[] nodes = [.. members.OrderBy(member => member.Status.Role == Role.Leader).Select(member => member.Node)];
        Task slowness = faults.ImpairAsync(Disturbance.SlowDisk, nodes[..1], seconds: 10);
        while (!slowness.IsCompleted)
        {
            await Cluster.TryAsync(async () =>
            {
                await clients.ProposeAsync(nodes[^1], IAppClient.Orders, CommandKind.Plain);
                await clients.CallOnceAsync(nodes[0], IAppClient.Orders, kind: null);
            });
            await EventLoop.DelayAsync(0.1);
        }
    }

    private async Task ReadAsync(ServiceNode node)
    {
        (IAppStream? orders, int least) = (await node.Client.FindAsync(IAppClient.Orders), cluster.Model.Orders.MinCount);
        cluster.Model.Orders.Read(await orders!.QueryAsync(clients.Query).WaitAsync(TimeSpan.FromSeconds(1)), least);
        (HealthStatus readiness, bool isLive, string reason) = await Callers.HealthOfAsync(node);
        bool isAsExpected = readiness == HealthStatus.Degraded || Callers.IsFetchingAnotherStream(reason, IAppClient.Orders);
        ThrowUnless(isLive && isAsExpected, "wrong health during a migration", () => $"{node}: {reason}");
    }

    private async Task<Build> DeployAsync(Action<Stalls> migration)
    {
        // A stream's status gives one reason, and that of a reader which waits for its broker would hide the migration's.
        cluster.Broker.IsAway = false;
        await deployments.RollBackAsync(1);
        Build next = deployments.Finalized with { Version = deployments.Finalized.Version + 1 };
        next = next with { Migration = (next.Version, migration) };
        foreach (ServiceNode node in cluster.Nodes)
        {
            await node.RestartAsync(kill: false, next: next);
            await Cluster.UntilAsync("the rollout stalls", async () =>
                await Callers.HealthOfAsync(node) is (HealthStatus.Unhealthy, _, var reason) ? $"{node}: {reason}" : null);
        }

        return next;
    }

    private Task AwaitReasonAsync(string text) => Task.WhenAll(cluster.Nodes.Select(node => Cluster.UntilAsync(
        "the status does not show the migration",
        async () => await OrdersAsync(node) is var orders && orders is { Health: StreamHealth.Degraded, IsRollbackPossible: true }
            && orders.HealthReason!.Contains(text, StringComparison.Ordinal) ? null : $"{node}: {orders.Health} {orders.HealthReason}")));
}
