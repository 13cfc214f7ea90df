using Akka.Hosting;
using RaftActors.Coordination;
using RaftActors.Coordination.Downing;

namespace RaftActors.Clustering;

/// <summary>
/// The defaults of <c>WithRaftCluster</c>. Akka waits long before it moves an actor, in the hope that the old one has stopped by then.
/// Here a lease ensures that, so the waits only have to outlast a pause of 5 s. docs/reference/cluster.md lists them.
/// </summary>
internal static class ClusterTimings
{
    /// <summary>A node keeps its leases through a pause of seven tenths of this, less the time to reconnect.</summary>
    public static readonly TimeSpan LeaseTimeout = TimeSpan.FromSeconds(11);

    public static void AddTo(AkkaConfigurationBuilder builder)
    {
        LateDefault.Add(
            builder,
            [
                Always("gossip-interval", "200ms"),
                Always("leader-actions-interval", "200ms"),
                Always("unreachable-nodes-reaper-interval", "200ms"),
                Always("failure-detector.heartbeat-interval", "500ms"),
                WithOurResolver("split-brain-resolver.stable-after", "6s", otherwise: "20s"),

                // While no voter is a member, Akka's resolver decides. By majority, the survivor of two nodes could down itself.
                WithOurResolver("split-brain-resolver.active-strategy", "lease-majority", otherwise: "keep-majority"),
                Always("split-brain-resolver.lease-majority.lease-implementation", RaftLease.Option.ConfigPath),
                WithOurResolver("split-brain-resolver.lease-majority.release-after", "12s", otherwise: "40s"),
                WithOurResolver("split-brain-resolver.down-all-when-unstable", "off", otherwise: "on"),

                // Akka reads 0 as "as long as stable-after".
                WithOurResolver("down-removal-margin", "1ms", otherwise: "off"),
                Always("singleton.lease-retry-interval", "100ms", akkaDefault: "5s"),
                Always("singleton-proxy.singleton-identification-interval", "500ms", akkaDefault: "1s"),
                .. Sharding("sharding"),
                .. Sharding("sharded-daemon-process.sharding"),
            ]);

        LateDefault[] Sharding(string section) =>
        [
            Always($"{section}.lease-retry-interval", "100ms", akkaDefault: "5s"),
            Always($"{section}.retry-interval", "250ms", akkaDefault: "2s"),
            Always($"{section}.coordinator-failure-backoff", "1s", akkaDefault: "5 s"),
            Always($"{section}.shard-failure-backoff", "2s", akkaDefault: "10s"),
        ];

        LateDefault Always(string key, string value, string? akkaDefault = null) =>
            new(builder, $"akka.cluster.{key}", akkaDefault, _ => value);

        LateDefault WithOurResolver(string key, string value, string otherwise) =>
            new(builder, $"akka.cluster.{key}", akkaDefault: null, config => DowningProvider.IsChosen(config) ? value : otherwise);
    }
}
