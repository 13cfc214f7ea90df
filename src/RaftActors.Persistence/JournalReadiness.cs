using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Persistence.Client;
using RaftActors.Persistence.Plugins;

namespace RaftActors.Persistence;

/// <summary>
/// The health check <c>raft-journal</c> of a node that is no voter. It reads from the journal, so it also fails on an idle node.
/// Thread-safe.
/// </summary>
internal sealed class JournalReadiness(JournalClient client, bool isVoter)
{
    public const string Name = "raft-journal";

    // Only the check that meets an outage first waits to see whether it is an election.
    private static readonly TimeSpan WaitWhileFailing = TimeSpan.FromMilliseconds(400);

    private readonly Lock _gate = new();
    private Task _probe = Task.CompletedTask;
    private volatile string? _problem = "The journal's voters have not answered yet.";

    public async Task<HealthCheckResult> CheckAsync(CancellationToken cancellation)
    {
        if (isVoter)
        {
            return HealthCheckResult.Healthy("this node is a voter, and as ready as its member");
        }

        Task probe;
        lock (_gate)
        {
            probe = _probe = _probe.IsCompleted ? ProbeAsync() : _probe;
        }

        await (_problem is null ? probe : Task.WhenAny(probe, client.Connection.DelayAsync(WaitWhileFailing, cancellation)))
            .WaitAsync(cancellation).ConfigureAwait(false);
        return _problem is { } problem ? HealthCheckResult.Unhealthy(problem) : HealthCheckResult.Healthy("the journal answers");
    }

    private async Task ProbeAsync() =>
        _problem = (await PluginHealth.AskAsync(client, CancellationToken.None).ConfigureAwait(false)).Problem;
}
