using RaftActors.Protocol;
using RaftActors.TestKit;
using Xunit;

namespace Counters.Tests;

public sealed class CounterSpec
{
    [Fact]
    public void A_write_must_survive_the_crash_of_the_leader()
    {
        using LocalCluster cluster = new(members: 3, () => new Counter());
        NodeId leader = cluster.WaitForLeader();
        cluster.Propose(leader, new Add(5));
        cluster.Crash(leader);
        Assert.Equal(5, cluster.Query(cluster.WaitForLeader(), new Total()));
    }

    [Fact]
    public Task The_counter_must_survive_random_faults() =>
        StateMachineCheck.RunWithFaultsAsync(() => new Counter(), [new Add(5), new Add(-2)], [new Total()]);
}
