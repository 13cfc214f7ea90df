using System.Diagnostics;
using Akka.Cluster.Hosting;
using Akka.Coordination;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Tests.Shared;
using Xunit.Abstractions;

namespace RaftActors.Coordination.Tests.Guarded;

public sealed class OutageSpec(ITestOutputHelper output)
{
    [Theory]
    [InlineData("akka.remote.retry-gate-closed-for")]
    [InlineData("akka.cluster.singleton.lease-retry-interval")]
    [InlineData("akka.cluster.sharding.lease-retry-interval")]
    public void Pause_that_the_application_appends_must_be_kept(string path)
    {
        AkkaConfigurationBuilder akka = new AkkaConfigurationBuilder(new ServiceCollection(), "shop")
            .WithRaftLease(options => options.Voters = ["voter:4291"])
            .AddHocon($"{path} = 7s", HoconAddMode.Append);

        Assert.Equal(TimeSpan.FromSeconds(7), akka.Configuration.Value.GetTimeSpan(path));
    }

    [Fact]
    public async Task Singletons_shards_and_daemons_must_stop_without_voters_and_return_before_their_old_session_expires()
    {
        await using HostCluster cluster = new(1) { Name = "outage" };
        GuardedActors actors = new(cluster, leaseTimeout: "00:00:10");
        HostedNode voter = await HostedNode.StartVoterAsync(cluster);
        ClusterDaemonOptions daemon = new() { KeepAliveInterval = TimeSpan.FromMilliseconds(200) };
        HostedNode node = await actors.StartAsync("web", akka => actors.AddShard(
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

        // Other callers give up meanwhile. The guarded actors do not, because Akka would pause before it asks again.
        await Assert.ThrowsAsync<LeaseTimeoutException>(() => node.Lease("direct").Acquire());

        await HostedNode.StartVoterAsync(cluster);
        long restarted = Stopwatch.GetTimestamp();
        Dictionary<string, long> after = await actors.UntilRunningAsync("singleton", "entity", "daemon");

        output.WriteLine($"back after {Stopwatch.GetElapsedTime(restarted)}");
        Assert.False(cluster.HasLogged("has stopped renewing its session"));
        Assert.False(cluster.HasLogged("Failed to get lease"));
        Assert.All(after, actor => Assert.True(actor.Value > before[actor.Key]));
    }
}
