using Akka.Actor;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Internal.Network.Adapter;
using RaftActors.Persistence.Client;
using RaftActors.Persistence.Plugins;

namespace RaftActors.Persistence;

/// <summary>
/// The health check <c>raft-journal</c> of a node that is no voter. It reads from the journal, so it also fails on an idle node.
/// Thread-safe.
/// </summary>
internal sealed class JournalReadiness(ExtendedActorSystem system, JournalClient client, StreamId stream, VoterRole role)
{
    public const string Name = "raft-journal";

    // Only the check that meets an outage first waits to see whether it is an election.
    private static readonly TimeSpan WaitWhileFailing = TimeSpan.FromMilliseconds(400);

    private static readonly TimeSpan IdentifyWithin = TimeSpan.FromSeconds(1);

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
        _awaitsRollout = !_hasAnswered && (await IsNewAsync().ConfigureAwait(false) ?? _awaitsRollout);
    }

    /// <summary>Null if the voters' answers do not tell. A client's certificate allows no question about their status.</summary>
    private async Task<bool?> IsNewAsync()
    {
        bool?[] runsIt = await AskVotersAsync($"user/raft/stream-{stream}").ConfigureAwait(false);
        if (runsIt.Contains(true) || !runsIt.Contains(false))
        {
            return runsIt.Contains(false) ? true : null;
        }

        // If they have another journal, this one is misnamed, and the deployment has to stop here. Single voters may just be starting.
        bool?[] hasAny = await AskVotersAsync($"system/{Connection.ActorName}").ConfigureAwait(false);
        return MostSay(false) ? true : MostSay(true) ? false : null;

        bool MostSay(bool answer) => hasAny.Count(has => has == answer) > hasAny.Length / 2;
    }

    private Task<bool?[]> AskVotersAsync(string path)
    {
        PeerProbe probe = new(system, over => client.Connection.DelayAsync(IdentifyWithin, over));
        return Task.WhenAll(role.Voters.Select(voter => probe.HasAsync(voter, path)));
    }
}
