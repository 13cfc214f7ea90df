using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Internal.Client.Sessions;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Host;
using RaftActors.Internal.Members.Node.Jobs;
using RaftActors.Transport;

namespace RaftActors.Hosting.Health;

/// <summary>What a load balancer or an orchestrator may act on. docs/reference/health.md classifies every state.</summary>
internal static class RaftHealth
{
    // The description is logged at each probe, and a thousand tenants may have the same problem.
    private const int MaxReasons = 20;

    /// <summary>Fails when only a restart of the process cures a stream.</summary>
    public static async Task<HealthCheckResult> IsLiveAsync(ActorSystem system, ActorRegistry registry, CancellationToken cancellationToken)
    {
        RaftStreams streams = RaftStreams.Get(system);
        IReadOnlyList<StreamStatus> all = await ProbeAsync(streams, cancellationToken).ConfigureAwait(false);
        string[] faults = [.. streams.Liveness.Faults, .. all.Where(s => s.NeedsRestart && !IsPlaced(streams, s)).Select(Describe)];
        return faults.Length > 0
            ? HealthCheckResult.Unhealthy($"restart the process: {Join(faults)}", data: DataOf(all))
            : HealthCheckResult.Healthy($"{all.Count} streams answer", DataOf(all));
    }

    /// <summary>Fails while a stream cannot serve here, and is degraded while it or a certificate needs an operator.</summary>
    public static async Task<HealthCheckResult> IsReadyAsync(
        ActorSystem system, ActorRegistry registry, CancellationToken cancellationToken)
    {
        RaftStreams streams = RaftStreams.Get(system);
        if (streams.IsShuttingDown)
        {
            return HealthCheckResult.Unhealthy("the node is shutting down");
        }

        IReadOnlyList<StreamStatus> all = await ProbeAsync(streams, cancellationToken).ConfigureAwait(false);

        // Streams of a catalog come and go, and other nodes route around a replica that cannot serve. They can only degrade a node,
        // unless its build is too old for them: that concerns all of them, and has to stop a rollback that comes too late.
        // A stream that waits for its deployment only degrades it too, or that deployment would never reach the next node.
        // So does a short election, which would take all nodes out at once.
        // But any replay that is wrong, or not yet checked, has to stop a rollout.
        bool TakesNodeOut(StreamStatus s) => !s.IsReady && (s.HoldsNode
            || (!s.AwaitsRollout && !s.IsChangingLeader && (!IsPlaced(streams, s) || s.Health == StreamHealth.NeedsUpgrade)));
        StreamStatus[] troubled =
        [
            .. all.Where(s => !s.IsReady || s.Health != StreamHealth.Healthy)
                .Where(s => !IsPlaced(streams, s) || !IsInTransit(s) || s.HoldsNode || IsStuck(streams, s))
                .OrderByDescending(TakesNodeOut),
        ];

        // Even an expired certificate only degrades: open connections go on serving, and all nodes' certificates may expire together.
        string[] reasons =
        [
            .. RaftTransport.GetCertificateWarnings(system), .. troubled.Select(Describe), .. WatchedClients.Problems(system),
            .. JobsWithoutStream(system, streams),
        ];

        // A stream whose actor has crashed has no status any more.
        string[] faults = [.. streams.Liveness.Faults, .. OutdatedCatalogs(streams)];
        HealthStatus status = faults.Length > 0 || troubled.Any(TakesNodeOut) ? HealthStatus.Unhealthy
            : reasons.Length > 0 ? HealthStatus.Degraded
            : HealthStatus.Healthy;
        string description = status == HealthStatus.Healthy
            ? $"{all.Count} streams are ready"
            : Join([.. faults.Union(reasons, StringComparer.Ordinal)]);
        return new HealthCheckResult(status, description, data: DataOf(all));
    }

    /// <summary>Never fails: the other instances of the application would reach the stream no better.</summary>
    public static Task<HealthCheckResult> AreClientsServedAsync(ActorSystem system, ActorRegistry registry, CancellationToken token) =>
        Task.FromResult(WatchedClients.Problems(system).ToArray() is [_, ..] problems
            ? HealthCheckResult.Degraded(Join(problems))
            : HealthCheckResult.Healthy("no client's calls are failing"));

    private static Task<StreamStatus[]> ProbeAsync(RaftStreams streams, CancellationToken cancellationToken) =>
        StatusSurvey.AskAsync(streams.Ordered, computesHash: false, isUrgent: true).WaitAsync(cancellationToken);

    private static IEnumerable<string> JobsWithoutStream(ActorSystem system, RaftStreams streams) =>
        from job in LeaderJobs.Of(system).All
        where job.IsOffered && !streams.IsCopy && !streams.All.Any(stream => stream.Definition.Name == job.StreamName)
        select $"{job.Name} cannot run: this node has no stream or catalog named '{job.StreamName}'";

    private static bool IsPlaced(RaftStreams streams, StreamStatus status) =>
        streams.Environment.Catalogs.OwnerOf(status.Stream) is not null;

    // A replica may never finish starting or catching up.
    private static bool IsStuck(RaftStreams streams, StreamStatus status) => streams.TryGetStream(status.Stream, out RaftStream? stream)
        && (stream.Link.CurrentCall?.Duration >= StallCheck.DefaultLimit || stream.Link.Gate.Outcomes?.WhyFailing(default) is not null);

    private static string Join(string[] reasons) =>
        string.Join("; ", reasons.Take(MaxReasons)) + (reasons.Length > MaxReasons ? $"; and {reasons.Length - MaxReasons} more" : "");

    private static IEnumerable<string> OutdatedCatalogs(RaftStreams node) =>
        from catalog in node.Environment.Catalogs.All
        let finalized = node.Builds.OfTenants(catalog.Key.Name)?.Build
        let unfit = finalized is null ? null : catalog.WhyUnfit(finalized)
        where unfit is not null || finalized?.Version > catalog.Build.Version
        select unfit is not null
            ? $"catalog {catalog.Key.Name}: {unfit}"
            : $"catalog {catalog.Key.Name} has finalized state machine version {finalized!.Version}; this node has {catalog.Build.Version}";

    private static bool IsInTransit(StreamStatus status) =>
        status.Health is StreamHealth.Starting or StreamHealth.CatchingUp or StreamHealth.Removed or StreamHealth.Stopped
            or StreamHealth.Healthy
        || status is { Health: StreamHealth.NoLeader, LastEntry.Index.Value: 0 };

    private static string NameOf(StreamStatus status) => status.Name ?? status.Stream.ToString();

    private static string Describe(StreamStatus status) =>
        $"stream {NameOf(status)}: {status.HealthReason ?? status.FailureReason ?? StateOf(status)}";

    private static string StateOf(StreamStatus status) =>
        status is { Health: StreamHealth.Healthy, Role: Role.Leader } ? "its leadership is changing" : status.Health.ToString();

    // One process may run several members of a stream.
    private static Dictionary<string, object> DataOf(IEnumerable<StreamStatus> all) =>
        all.GroupBy(NameOf, StringComparer.Ordinal).ToDictionary(
            members => members.Key,
            members => (object)string.Join(
                "; ", members.Select(s => $"{s.Role} in term {s.Term}, applied {s.AppliedIndex} of {s.CommitIndex}")),
            StringComparer.Ordinal);
}
