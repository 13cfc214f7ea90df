using System.Text.Json;
using Akka.Actor;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Administration;
using RaftActors.Persistence.Client;
using RaftActors.Persistence.Plugins;

namespace RaftActors.Persistence;

/// <summary>
/// The health check <c>raft-journal</c> of a node that is no voter. It reads from the journal, so it also fails on an idle node.
/// Thread-safe.
/// </summary>
internal sealed class JournalReadiness(ActorSystem system, JournalClient client, StreamId stream, VoterRole role)
{
    public const string Name = "raft-journal";

    // Only the check that meets an outage first waits to see whether it is an election.
    private static readonly TimeSpan WaitWhileFailing = TimeSpan.FromMilliseconds(400);

    private static readonly TimeSpan StatusWithin = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private Task _probe = Task.CompletedTask;
    private volatile string? _problem = "The journal's voters have not answered yet.";
    private volatile bool _awaitsRollout;
    private bool _hasAnswered;

    public async Task<HealthCheckResult> CheckAsync(CancellationToken cancellation)
    {
        if (role.IsVoter)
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
        return _problem is not { } problem ? HealthCheckResult.Healthy("the journal answers")
            : _awaitsRollout ? HealthCheckResult.Degraded("The journal does not exist yet: the deployment has not reached all its voters.")
            : HealthCheckResult.Unhealthy(problem);
    }

    private async Task ProbeAsync()
    {
        _problem = (await PluginHealth.AskAsync(client, CancellationToken.None).ConfigureAwait(false)).Problem;
        _hasAnswered |= _problem is null;

        // Voters of the same application get the journal with this deployment, which must not stop here. Others should have it already.
        _awaitsRollout = !_hasAnswered && (_awaitsRollout || (await Task.WhenAll(role.Voters
            .Where(voter => !voter.Contains('@') || voter.Contains($"//{system.Name}@", StringComparison.Ordinal))
            .Select(RunsOnlyOtherStreamsAsync)).ConfigureAwait(false)).Contains(true));
    }

    private async Task<bool> RunsOnlyOtherStreamsAsync(string voter)
    {
        try
        {
            IReadOnlyList<string> members =
                await new RaftAdmin(system).GetStatusAsync(voter, system.Name, StatusWithin, CancellationToken.None)
                    .ConfigureAwait(false);
            return members.Count > 0
                && members.All(member => JsonElement.Parse(member).GetProperty("stream_id").GetUInt32() != stream.Value);
        }
        catch (RaftActorsException)
        {
            return false;
        }
    }
}
