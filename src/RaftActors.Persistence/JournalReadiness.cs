using Akka.Actor;
using Microsoft.Extensions.Diagnostics.HealthChecks;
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

        // A journal that no voter has may be misnamed, and then the deployment has to stop here.
        _awaitsRollout = !_hasAnswered && (_awaitsRollout
            || (await Task.WhenAll(role.Voters.Select(RunsJournalAsync)).ConfigureAwait(false) is var answers
                && answers.Contains(true) && answers.Contains(false)));
    }

    /// <summary>Null if the voter does not answer. A client's certificate allows no question about its status.</summary>
    private async Task<bool?> RunsJournalAsync(string voter)
    {
        Address own = ((ExtendedActorSystem)system).Provider.DefaultAddress;
        string node = voter.Contains("://", StringComparison.Ordinal) ? voter : $"{own.Protocol}://{own.System}@{voter}";

        // Akka also denies an actor on a node that it cannot reach.
        return await ExistsAsync($"{node}/user/raft/stream-{stream}").ConfigureAwait(false) ? true
            : await ExistsAsync($"{node}/user/raft").ConfigureAwait(false) ? false
            : await ExistsAsync($"{node}/user").ConfigureAwait(false) ? false
            : null;
    }

    private async Task<bool> ExistsAsync(string path)
    {
        using CancellationTokenSource over = new();
        Task<ActorIdentity> identity = system.ActorSelection(path).Ask<ActorIdentity>(new Identify(0), null, over.Token);
        await Task.WhenAny(identity, client.Connection.DelayAsync(IdentifyWithin, over.Token)).ConfigureAwait(false);
        await over.CancelAsync().ConfigureAwait(false);
        return identity.IsCompletedSuccessfully && await identity.ConfigureAwait(false) is { Subject: not null };
    }
}
