using RaftActors;
using RaftActors.Protocol;
using RaftActors.TestKit;
using Xunit;

namespace RaftApp.Tests;

/// <summary>Whole clusters in virtual time: a failure names its seed, and the same seed fails again.</summary>
public sealed class StockSpec
{
    // Add each new command and query here.
    private static readonly IStockCommand[] Commands =
        [new Change("nails", 100), new Change("screws", 5), new Change("screws", -6), new Discontinue("screws")];

    private static readonly object[] Queries = [new CountOf("nails"), new CountOf("screws")];

    [Fact]
    public void Stock_must_never_be_below_zero()
    {
        Stock stock = new();
        Assert.Equal(5, stock.Apply(new Change("nails", 5)));
        Assert.Throws<CommandRejectedException>(() => stock.Apply(new Change("nails", -6)));
        Assert.Equal(5, stock.Answer(new CountOf("nails")));
    }

    // Commit the files that appear in Samples. They record each release: the check fails if this build could not read its data, or would
    // refuse commands or lose events while it is deployed over it.
    [Fact]
    public Task Stock_must_be_deterministic_and_survive_restarts_and_upgrades() =>
        StateMachineCheck.RunStrictAsync(() => new Stock(), Commands, Queries, samples: "Samples");

    // Each run draws other crashes, partitions, snapshots and undone commands. A failure lists the few steps that cause it.
    [Fact]
    public Task Stock_must_survive_random_faults() => StateMachineCheck.RunWithFaultsAsync(() => new Stock(), Commands, Queries);

    [Fact]
    public void Stock_must_survive_the_crash_of_the_leader()
    {
        using LocalCluster cluster = new(members: 3, () => new Stock());
        NodeId leader = cluster.WaitForLeader();
        Assert.Equal(100, cluster.Propose(leader, new Change("nails", 100)));

        cluster.Crash(leader);

        Assert.Equal(70, cluster.Propose(cluster.WaitForLeader(), new Change("nails", -30)));
        cluster.Restart(leader);
        cluster.AssertAllAppliedEqual();
        Assert.Equal(70, cluster.Query(leader, new CountOf("nails")));
    }

    [Fact]
    public void A_leader_that_is_cut_off_must_not_sell()
    {
        using LocalCluster cluster = new(members: 3, () => new Stock());
        NodeId old = cluster.WaitForLeader();
        cluster.Propose(old, new Change("nails", 1));

        cluster.Isolate(old);
        ClusterCall<ProposalAnswer> doomed = cluster.BeginPropose(old, new Change("nails", -1));
        Assert.Equal(0, cluster.Propose(cluster.WaitForLeader(), new Change("nails", -1)));
        Assert.IsNotType<ProposalCommitted>(cluster.Wait(doomed));

        cluster.Heal();
        cluster.AssertAllAppliedEqual();
    }
}
