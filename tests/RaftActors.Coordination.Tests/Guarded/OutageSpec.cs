using System.Diagnostics;
using Akka.Cluster.Hosting;
using RaftActors.Tests.Shared;
using Xunit.Abstractions;

namespace RaftActors.Coordination.Tests.Guarded;

[Trait("Tier", "Full")]
public sealed class OutageSpec(ITestOutputHelper output)
{
    [Fact]
    public async Task Singletons_shards_and_daemons_must_stop_without_voters_and_return_before_their_old_session_expires()
    {
        await using HostCluster cluster = new(1) { Name = "outage" };
        GuardedActors actors = new(cluster, leaseTimeout: "00:00:10");
        HostedNode voter = await HostedNode.StartVoterAsync(cluster);
        ClusterDaemonOptions daemon = new() { KeepAliveInterval = TimeSpan.FromMilliseconds(200) };
        await actors.StartAsync("web", akka => actors.AddShard(
            akka.WithSingleton<OutageSpec>("billing", actors.Actor("singleton"))
                .WithShardedDaemonProcess<GuardedActors>("mail", 1, (_, _, _) => _ => actors.Actor("daemon"), daemon),
            "entity",
            "orders",
            "1"));
        Dictionary<string, long> before = await actors.UntilRunningAsync("singleton", "entity", "daemon");

        await voter.StopAsync();
        await actors.UntilRunningAsync();

        // Each region has a coordinator too.
        Assert.Equal((0, 5), (HostedNode.Metric(cluster, "held"), HostedNode.Metric(cluster, "lost")));

        await HostedNode.StartVoterAsync(cluster);
        long restarted = Stopwatch.GetTimestamp();
        Dictionary<string, long> after = await actors.UntilRunningAsync("singleton", "entity", "daemon");

        output.WriteLine($"back after {Stopwatch.GetElapsedTime(restarted)}");
        Assert.False(cluster.HasLogged("has stopped renewing its session"));
        Assert.All(after, actor => Assert.True(actor.Value > before[actor.Key]));
    }
}
