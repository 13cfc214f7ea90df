using Akka.Actor;
using Akka.Cluster;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Coordination.Holder;
using RaftActors.Internal.Network.Adapter;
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
    private readonly string _role = AkkaSettings.RoleOf(props) ?? "";
    private readonly Lock _gate = new();
    private Task _probe = Task.CompletedTask;
    private HealthCheckResult? _last;
    private bool _wasReady;
    private TimeSpan? _failingSince;

    private string Unreached => $"the shard region '{_type}' reaches no coordinator on the oldest node with its role";

    private int MinRegions =>
        _role.Length == 0 ? cluster.Settings.MinNrOfMembers : cluster.Settings.MinNrOfMembersOfRole.GetValueOrDefault(_role, 1);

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
        HealthCheckResult? ready = await CountRegionsAsync().ConfigureAwait(false) switch
        {
            0 when await AwaitsRolloutAsync().ConfigureAwait(false) =>
                HealthCheckResult.Degraded($"{Unreached}, which does not have this region yet"),
            0 => null,
            int count when count < MinRegions => HealthCheckResult.Degraded(
                $"'{_type}' has {count} shard regions, and a coordinator that starts places no shard with fewer than min-nr-of-members"),
            _ => HealthCheckResult.Healthy(),
        };
        lock (_gate)
        {
            TimeSpan now = MonotonicClock.Read();
            (_wasReady, _failingSince) = ready is null ? (_wasReady, _failingSince ?? now) : (true, (TimeSpan?)null);
            _last = ready ?? new(_wasReady && now - _failingSince < failover ? HealthStatus.Degraded : HealthStatus.Unhealthy, Unreached);
        }
    }

    /// <summary>Without a coordinator, the region itself answers with none. A sharding that cannot be asked counts as complete.</summary>
    private async Task<int> CountRegionsAsync() => _question is null ? int.MaxValue
        : await Attempt.OrNullAsync(region.Ask(_question, AnswerWithin)).ConfigureAwait(false) is not { } answer ? 0
        : (answer.GetType().GetField("Regions")?.GetValue(answer) as IReadOnlyCollection<Address>)?.Count ?? int.MaxValue;

    /// <summary>The coordinator runs on the oldest node, which a deployment with a new type of entities may reach last.</summary>
    /// <remarks>If that node has only a proxy, the regions lack a role, and waiting does not help.</remarks>
    private async Task<bool> AwaitsRolloutAsync()
    {
        ClusterMember? oldest = cluster.State.Members
            .Where(member => member.Status == MemberStatus.Up && (_role.Length == 0 || member.HasRole(_role)))
            .Min(ClusterMember.AgeOrdering);
        string path = $"system/{region.Path.Parent!.Name}/{Uri.EscapeDataString(_type)}";
        PeerProbe probe = new(cluster.System, over => Task.Delay(AnswerWithin, over));
        return oldest is null || await Task.WhenAll(HasAsync("Coordinator"), HasAsync("Proxy")).ConfigureAwait(false) is [false, false];

        Task<bool?> HasAsync(string suffix) => probe.HasAsync($"{oldest.Address}", path + suffix);
    }
}
