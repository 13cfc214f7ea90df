using Akka;
using Akka.Actor;

namespace RaftActors.Coordination.Downing;

/// <summary>Stops the shard coordinators that have not been handed over, before this node's Akka.Cluster shuts down.</summary>
/// <remarks>
/// All other members look removed from then on. A coordinator that is still starting would record that their regions have ended, and its
/// successor would allocate shards that still run. Any other coordinator would hang, and keep its lease.
/// </remarks>
internal static class CoordinatorExit
{
    /// <summary>A phase of its own, because the tasks of one phase run concurrently.</summary>
    public const string Hocon = $$"""
        akka.coordinated-shutdown.phases {
          {{Phase}}.depends-on = [cluster-exiting]
          cluster-exiting-done.depends-on = [{{Phase}}]
        }
        """;

    private const string Phase = "raft-stop-coordinators";

    public static void AddTo(ActorSystem system, ClusterActors actors) => CoordinatedShutdown.Get(system).AddTask(Phase, Phase, async () =>
    {
        IActorRef[] coordinators = [.. actors.Coordinators];
        Array.ForEach(coordinators, system.Stop);
        await Task.WhenAll(coordinators.Select(coordinator => coordinator.WatchAsync(CancellationToken.None))).ConfigureAwait(false);
        return Done.Instance;
    });
}
