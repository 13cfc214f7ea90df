using System.Text.RegularExpressions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>
/// The witnesses of a mistake. Every second they read and write through every node, and probe its health. Unlike <see cref="Clients"/>,
/// they neither retry nor wait for earlier answers, so a stream that hangs cannot keep them from the others.
/// </summary>
internal sealed partial class Callers(Cluster cluster, Clients clients)
{
    // A little more than client-timeout. A catalog would retry for half a minute, which no user takes for a success.
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(6);

    private const double RecoverySeconds = 45;

    // A failed whole backup is retried after ten times its duration, and health rightly names it until then.
    private const double BackupRetrySeconds = 300;

    private double Now => cluster.Trace.Elapsed.TotalSeconds;

    public static async Task<(HealthStatus Readiness, bool IsLive, string Reason)> HealthOfAsync(ServiceNode node)
    {
        HealthReportEntry[] checks = [.. (await node.CallAsync(_ => node.Get<HealthCheckService>().CheckHealthAsync())).Entries.Values];
        string reason = string.Join("; ", checks.Select(check => check.Description));
        IEnumerable<StreamStatus?> probed = node.IsRunning ? node.Streams.Links.Select(l => l.Status.Last) : [];
        StreamStatus?[] unwell = [.. probed.Where(status => status?.Health != StreamHealth.Healthy)];

        // A deployment that a plan has left unfinished says nothing about the mistake or failure at hand.
        // Neither do the timers of an earlier step that throw in every build.
        bool isOnlyBlocked = unwell.Any(IsOnlyBlocked) && unwell.All(s => IsOnlyBlocked(s) || NamesFailedTimers(s?.HealthReason));
        bool hasOnlyFailedTimers = checks.Where(check => check.Status != HealthStatus.Healthy)
            .SelectMany(check => (check.Description ?? string.Empty).Split("; "))
            .All(part => NamesFailedTimers(part) || part.StartsWith("and ", StringComparison.Ordinal));
        bool isUnrelated = Worst("ready") == HealthStatus.Degraded && (isOnlyBlocked || hasOnlyFailedTimers);
        return (isUnrelated ? HealthStatus.Healthy : Worst("ready"), Worst("live") != HealthStatus.Unhealthy, reason);

        HealthStatus Worst(string tag) => checks.Where(check => check.Tags.Contains(tag)).Min(check => check.Status);
    }

    public static bool IsOnlyBlocked(StreamStatus? status) =>
        status?.HealthReason?.StartsWith("the deployment has not been finalized", StringComparison.Ordinal) == true;

    public static bool NamesFailedTimers(string? reason) => reason?.Contains("timers have thrown", StringComparison.Ordinal) == true;

    /// <summary>Without a reserve of entries, a member that lags at all needs a snapshot. Its node is rightly unready meanwhile.</summary>
    public static bool IsFetchingAnotherStream(string healthReason, params string[] streams) =>
        Receiving().Matches(healthReason).Select(match => match.Groups["stream"].Value).Except(streams.Select(IAppClient.FullNameOf)).Any();

    /// <summary>Opening a session is a second write, which counts when all disks or links are slow.</summary>
    public static TimeSpan TimeoutFor(Damage damage) => damage.SlowsAll ? 2 * Timeout : Timeout;

    /// <summary>Calls the declared stream, the first tenant and the last one for as long as the mistake lasts.</summary>
    public async Task WitnessAsync(Damage damage, Func<Task> mistake)
    {
        (CallerModel model, TimeSpan timeout) = (new(damage), TimeoutFor(damage));
        string[] names = [.. cluster.Model.Streams.Take(2).Append(cluster.Model.Streams.Last()).Select(s => s.Name).Distinct()];
        Task lasting = mistake();
        List<Task> open = [lasting];
        while (!lasting.IsCompleted)
        {
            foreach (ServiceNode node in cluster.Nodes.Where(n => n.IsRunning && !damage.IsGone(n.Id)))
            {
                open.AddRange(names.Select(name => CallAsync(model, node, new Route(node.Id, name, IsWrite: true), timeout)));
                open.AddRange(names.Select(name => CallAsync(model, node, new Route(node.Id, name, IsWrite: false), timeout)));
                open.Add(ProbeAsync(model, node, names));
            }

            await EventLoop.DelayAsync(1);
            await (open.Find(task => task.IsFaulted) ?? Task.CompletedTask);
            open.RemoveAll(task => task.IsCompleted);
        }

        await Task.WhenAll(open);
    }

    /// <summary>The durable readers may be in a backoff, which would degrade their nodes during the next mistake.</summary>
    public async Task ReturnBrokerAsync()
    {
        if (cluster.Broker.IsAway)
        {
            cluster.Broker.IsAway = false;
            await Cluster.UntilAsync("a reader stays away", () => Task.FromResult(cluster.Broker.WhatIsMissing(cluster.Model.Streams)));
        }
    }

    /// <summary>Once a cause is gone, every node must soon say so.</summary>
    public Task AwaitHealthAsync()
    {
        double start = Now;
        return Task.WhenAll(cluster.Nodes.Select(async node =>
        {
            while (await HealthOfAsync(node) is var health
                && (health.Readiness != HealthStatus.Healthy || cluster.Incidents.HasUnreportedFailure))
            {
                bool awaitsBackup = health.Readiness == HealthStatus.Degraded
                    && health.Reason.Contains("has failed, and is retried", StringComparison.Ordinal);
                double deadline = start + (awaitsBackup ? BackupRetrySeconds : RecoverySeconds);
                ViolationException.ThrowUnless(Now < deadline, CallerModel.TooBad, () => $"{node} does not recover: {health.Reason}");
                await EventLoop.DelayAsync(1);
            }
        }));
    }

    [GeneratedRegex(@"stream (?<stream>\S+): this member is receiving or loading the leader's state")]
    private static partial Regex Receiving();

    private async Task CallAsync(CallerModel model, ServiceNode node, Route route, TimeSpan timeout)
    {
        await EventLoop.DelayAsync(cluster.Random.Next(4) * 0.25);
        try
        {
            await clients.CallOnceAsync(node, route.Stream, route.IsWrite ? CommandKind.Plain : null)
                .WaitAsync(timeout);
            model.Succeeded(route, Now);
        }
        catch (Exception e) when (Cluster.IsOrdinary(e))
        {
            cluster.Trace.Note($"    {route} fails: {e.Message}");
            model.Failed(route, Now, e.Message);
        }
    }

    private async Task ProbeAsync(CallerModel model, ServiceNode node, string[] called)
    {
        (HealthStatus readiness, bool isLive, string reason) = await HealthOfAsync(node);
        model.VerifyHealth(node.Id, Now, readiness, isLive, reason, IsFetchingAnotherStream(reason, called));
    }
}
