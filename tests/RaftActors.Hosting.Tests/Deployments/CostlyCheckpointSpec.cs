using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Deployments;

/// <summary>A state that takes two seconds to hash.</summary>
[Collection(VirtualTime.Name)]
public sealed class CostlyCheckpointSpec
{
    [Fact]
    public async Task Restart_must_only_be_compared_and_a_deployment_must_be_checked_against_the_checkpoint()
    {
        Build build = new(Version: 0, Fee: 0);
        await using VirtualHosts cluster = new(
            3,
            host => host.Services.AddSingleton(new Build(build.Version, build.Fee)).AddHealthChecks(),
            akka => akka.WithRaftStream<Till>("till"))
        {
            Timeouts = HostCluster.ProductDefaults,
        };
        await cluster.StartAllAsync();
        await cluster.System(1).GetRaftStream<Deposit>("till").ProposeAsync(new Deposit(5));
        await EventLoop.DelayAsync(20);
        int follower = (await StatusAsync(1)).Role == Role.Leader ? 2 : 1;

        await cluster.StopAsync(follower);
        await cluster.System(3 - follower).GetRaftStream<Deposit>("till").ProposeAsync(new Deposit(2));
        await cluster.StartAsync(follower);
        await Poll.UntilAsync(() => StatusAsync(follower), status => status.IsReady);
        Assert.Equal([7], cluster[follower].GetRequiredService<Build>().Hashed);

        await EventLoop.DelayAsync(5);
        await cluster.StopAsync(follower);
        build = new(Version: 1, Fee: 1);
        await cluster.StartAsync(follower);
        StreamStatus stopped = await Poll.UntilAsync(() => StatusAsync(follower), status => status.Health == StreamHealth.Diverged);
        Assert.Contains("has not led to the state", stopped.HealthReason, StringComparison.Ordinal);

        Task<StreamStatus> StatusAsync(int node) => cluster.System(node).GetRaftStream("till").ProbeAsync(CancellationToken.None);
    }

    private sealed record Build(int Version, int Fee)
    {
        public HashSet<long> Hashed { get; } = [];
    }

    private sealed class Till(Build build) : IStateMachine<Deposit, long>
    {
        private long _balance;

        public int StateMachineVersion => build.Version;

        public long Apply(Deposit command) => _balance += command.Amount - build.Fee;

        public ulong StateHash()
        {
            build.Hashed.Add(_balance);
            Thread.Sleep(TimeSpan.FromSeconds(2));
            return (ulong)_balance;
        }
    }
}
