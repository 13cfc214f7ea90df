using Akka.Actor;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Host.Restores;
using RaftActors.Internal.Members;

namespace RaftActors;

// Finalizing a deployment.
public sealed partial class RaftStreams
{
    internal static readonly TimeSpan FinalizeTimeout = TimeSpan.FromSeconds(30);

    internal LocalBuilds Builds { get; }

    internal IEnumerable<StreamLink> Links => _members.Select(member => member.Value.Link);

    /// <summary>
    /// Finalizes the build that the nodes run, for the whole cluster, although <c>raft-actors.finalize</c> is <c>manual</c>. After that,
    /// the previous build can no longer take over. It has no effect on later deployments, and is safe to repeat. If this node waits
    /// because its build would repeat a migration that a restore has undone, it lets the node do so.
    /// </summary>
    /// <param name="timeout">How long to wait for nodes that are silent or catching up; null for 30 seconds.</param>
    /// <param name="cancellationToken">Stops waiting, not the attempt.</param>
    /// <returns>
    /// <see cref="RepairOutcome.Done"/> if the cluster is finalized or has nothing to finalize. Otherwise, the reason names the nodes and
    /// streams that block it.
    /// </returns>
    /// <exception cref="RaftActorsException">This node has shut down.</exception>
    public async Task<RepairAnswer> FinalizeDeploymentAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (await MigrationHolds.Of(_system).ReleaseAwaitedAsync(Environment.StateDirectory).ConfigureAwait(false) is [_, ..] names)
        {
            return new RepairAnswer(RepairOutcome.Done, $"this node now repeats the migration {string.Join(", ", names)}");
        }

        Task<RepairAnswer> answer = RequestFinalization(timeout ?? FinalizeTimeout);
        await EndedOr(answer, cancellationToken).ConfigureAwait(false);
        return await answer.ConfigureAwait(false);
    }

    internal Task<RepairAnswer> RequestFinalization(TimeSpan timeout)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(timeout.Ticks, nameof(timeout));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(timeout, TimeSpan.FromMilliseconds(int.MaxValue));
        FinalizeRequest request = new(timeout, new(TaskCreationOptions.RunContinuationsAsynchronously));
        Supervisor.Tell(request, ActorRefs.NoSender);
        return request.Answer.Task;
    }
}
