using Akka.Actor;
using Akka.Cluster;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Coordination.Holder;
using RaftActors.Internal.Network;
using ClusterMember = Akka.Cluster.Member;

namespace RaftActors.Coordination.Readiness;

/// <summary>Asks a shard region or its proxy a question that only their coordinator can answer. Thread-safe.</summary>
/// <param name="cluster">This node's cluster.</param>
/// <param name="region">The region.</param>
/// <param name="props">What it was created with.</param>
/// <param name="failover">
/// How long a region that has served is only degraded. It still reaches the shards that it knows, and all nodes would fail at once.
/// </param>
internal sealed class RegionProbe(Cluster cluster, IActorRef region, Props props, TimeSpan failover)
{
    private static readonly TimeSpan AnswerWithin = TimeSpan.FromSeconds(2);

    // After that, a check takes the last result.
    private static readonly TimeSpan CheckWaits = TimeSpan.FromMilliseconds(400);

    // By name, because this package does not depend on sharding.
    private readonly object? _question =
        props.Type.Assembly.GetType("Akka.Cluster.Sharding.GetCurrentRegions")?.GetField("Instance")?.GetValue(null);

    private readonly string _type = props.Arguments.OfType<string>().First();
    private readonly Lock _gate = new();
    private Task _probe = Task.CompletedTask;
    private HealthCheckResult? _last;
    private bool _wasReady;
    private TimeSpan? _failingSince;

    private string Unreached => $"the shard region '{_type}' reaches no coordinator";

    public async Task<HealthCheckResult> CheckAsync(CancellationToken cancellation)
    {
        Task probe;
        lock (_gate)
        {
            probe = _probe = _probe.IsCompleted ? ProbeAsync() : _probe;
        }

        await probe.WaitAsync(CheckWaits, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_gate)
        {
            return _last ?? HealthCheckResult.Unhealthy(Unreached);
        }
    }

    private async Task ProbeAsync()
    {
        HealthCheckResult? ready = await IsReachedAsync().ConfigureAwait(false) ? HealthCheckResult.Healthy()
            : await AwaitsRolloutAsync().ConfigureAwait(false)
                ? HealthCheckResult.Degraded($"{Unreached}: the oldest node with its role must have this region too")
                : null;
        lock (_gate)
        {
            TimeSpan now = MonotonicClock.Read();
            (_wasReady, _failingSince) = ready is null ? (_wasReady, _failingSince ?? now) : (true, (TimeSpan?)null);
            _last = ready ?? new(_wasReady && now - _failingSince < failover ? HealthStatus.Degraded : HealthStatus.Unhealthy, Unreached);
        }
    }

    // Without a coordinator, the region itself answers with an empty list.
    private async Task<bool> IsReachedAsync() => _question is null
        || (await Attempt.OrNullAsync(region.Ask(_question, AnswerWithin)).ConfigureAwait(false) is { } answer
            && answer.GetType().GetField("Regions")?.GetValue(answer) is not IReadOnlyCollection<Address> { Count: 0 });

    /// <summary>The coordinator runs on the oldest node, which a deployment with a new type of entities may reach last.</summary>
    private async Task<bool> AwaitsRolloutAsync()
    {
        string? role = AkkaSettings.RoleOf(props);
        ClusterMember? oldest = cluster.State.Members
            .Where(member => member.Status == MemberStatus.Up && (string.IsNullOrEmpty(role) || member.HasRole(role)))
            .Min(ClusterMember.AgeOrdering);
        string manager = $"system/{region.Path.Parent!.Name}/{Uri.EscapeDataString(_type)}Coordinator";
        PeerProbe probe = new(cluster.System, over => Task.Delay(AnswerWithin, over));
        return oldest is null || await probe.HasAsync($"{oldest.Address}", manager).ConfigureAwait(false) == false;
    }
}
