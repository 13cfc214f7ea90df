using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.LifeCycle.Tests.Model;
using RaftActors.Protocol;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>The new nodes start on their empty disks before the operator has restored them, as they do under an orchestrator.</summary>
internal sealed class EmptyStart(Cluster cluster)
{
    /// <summary>Leaves the nodes stopped. It does nothing if none would see the backups, or a fault may yet hide them.</summary>
    public async Task RunAsync()
    {
        if (cluster.Turmoil is { IsCompleted: false } || !cluster.Nodes.Exists(cluster.Folder!.HasBackupsFor))
        {
            return;
        }

        cluster.Trace.Note("  the nodes start before their restore");
        await Task.WhenAll(cluster.Nodes.Select(node => node.StartAsync()));
        await EventLoop.DelayAsync(4);
        await Task.WhenAll(cluster.Nodes.Select(CheckAsync));
        await Task.WhenAll(cluster.Nodes.Select(node => node.StopAsync(kill: cluster.OneOf(true, false))));
    }

    private static async Task CheckAsync(ServiceNode node)
    {
        foreach (StreamStatus status in await node.StatusAsync())
        {
            ViolationException.ThrowUnless(
                status.Term == Term.Zero, "an empty stream is founded beside its backups", () => $"{status.Name} on {node}");
        }

        HealthReportEntry ready = (await node.Get<HealthCheckService>().CheckHealthAsync()).Entries["raft-ready"];
        ViolationException.ThrowUnless(
            ready.Status == HealthStatus.Unhealthy && ready.Description!.Contains("raftactors restore", StringComparison.Ordinal),
            "an empty node does not ask for its restore",
            () => $"{node} is {ready.Status}: {ready.Description}");
    }
}
