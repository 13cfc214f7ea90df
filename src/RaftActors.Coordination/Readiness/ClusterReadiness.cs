using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Cluster;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Coordination.Joining;

namespace RaftActors.Coordination.Readiness;

/// <summary>
/// The health check <c>raft-cluster</c>: this node is up in the one cluster, and its shard regions reach their coordinators. What only
/// the start of further nodes can cure is degraded, or a rollout would never get to them. Thread-safe.
/// </summary>
internal sealed class ClusterReadiness(Cluster cluster, ClusterNode node, TimeSpan leaseTimeout)
{
    public const string Name = "raft-cluster";

    private readonly ConditionalWeakTable<IActorRef, RegionProbe> _probes = [];

    // More than a coordinator needs to move away from a dead node.
    private readonly TimeSpan _failover = (2 * leaseTimeout) + cluster.DowningProvider.DownRemovalMargin
        + cluster.System.Settings.Config.GetTimeSpan("akka.cluster.split-brain-resolver.stable-after");

    private volatile bool _wasHealthy;

    public static Task<HealthCheckResult> Unchecked { get; } =
        Task.FromResult(HealthCheckResult.Healthy("RaftActors does not look after this node's Akka.Cluster"));

    public async Task<HealthCheckResult> CheckAsync(CancellationToken cancellation)
    {
        // It stops the rollout of such a build, but does not take nodes out that serve already.
        if (node.Actors.Refusal is { } early && !_wasHealthy)
        {
            return HealthCheckResult.Unhealthy(early.Message);
        }

        HealthCheckResult[] results = CheckMembership() is { } membership
            ? [membership]
            : await Task.WhenAll(node.Actors.Regions.Select(region => _probes
                .GetValue(region.Actor, _ => new RegionProbe(cluster, region.Actor, region.Props, _failover))
                .CheckAsync(cancellation))).ConfigureAwait(false);
        if (Array.FindAll(results, result => result.Status != HealthStatus.Healthy) is [_, ..] problems)
        {
            return new HealthCheckResult(problems.Min(p => p.Status), string.Join("; ", problems.Select(p => p.Description)));
        }

        _wasHealthy = true;
        return node.Actors.Refusal is { } late ? HealthCheckResult.Degraded(late.Message)
            : node.Standing?.Unreachable is [_, ..] lost ? HealthCheckResult.Degraded($"unreachable members: {string.Join(", ", lost)}")
            : HealthCheckResult.Healthy($"this node is up in the cluster, and {results.Length} shard regions reach their coordinators");
    }

    private HealthCheckResult? CheckMembership()
    {
        if (node.Standing is { IsConfirmed: false } standing)
        {
            return new HealthCheckResult(
                standing.AwaitsRollout ? HealthStatus.Degraded : HealthStatus.Unhealthy,
                $"this node is not known to be in the Akka.Cluster: {standing.Reason}");
        }

        return (cluster.IsTerminated ? MemberStatus.Removed : cluster.SelfMember.Status) switch
        {
            MemberStatus.Up => null,
            MemberStatus.Joining when LacksMembers() => HealthCheckResult.Degraded("the Akka.Cluster waits for its min-nr-of-members"),
            var status => HealthCheckResult.Unhealthy($"this node is {status} in the Akka.Cluster"),
        };
    }

    private bool LacksMembers() => cluster.State.Members.Count < cluster.Settings.MinNrOfMembers
        || cluster.Settings.MinNrOfMembersOfRole.Any(role => cluster.State.Members.Count(m => m.HasRole(role.Key)) < role.Value);
}
