using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.LifeCycle.Tests.Model;
using RaftActors.Protocol;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>Nodes start on empty disks beside their backups, as they do under an orchestrator.</summary>
internal sealed class EmptyStart(Cluster cluster)
{
    /// <summary>Before their restore. Leaves them stopped. Does nothing if they might not see the backups.</summary>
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

    /// <summary>One node starts on an empty disk, and still has the setting that has restored it. Then it gets its own disk back.</summary>
    public async Task RunAfterRestoreAsync(Inspector inspector)
    {
        await Cluster.UntilAsync("the cluster does not settle", inspector.WhyUnsettledAsync);
        ServiceNode node = cluster.AnyNode();
        (MemoryDisk own, string? until) = (node.Disk, node.RestoreUntil);

        // The others must not see the empty disk, which they would report or heal.
        await node.StopAsync(kill: true);
        node.Disk = new MemoryDisk();
        (node.RestoreUntil, node.IsIsolated) = (until, true);
        await node.StartAsync();
        await EventLoop.DelayAsync(2);
        foreach (StreamStatus status in await node.StatusAsync())
        {
            ViolationException.ThrowUnless(status.LastEntry.Index == LogIndex.Zero, "a time is restored twice", () => $"on {node}");
        }

        await node.StopAsync(kill: true);
        node.Disk = own;
        (node.RestoreUntil, node.IsIsolated) = (until, false);
        await node.StartAsync();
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
            ready.Status == HealthStatus.Unhealthy && ready.Description!.Contains("Raft:RestoreUntil", StringComparison.Ordinal),
            "an empty node does not ask for its restore",
            () => $"{node} is {ready.Status}: {ready.Description}");
    }
}
