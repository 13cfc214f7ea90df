using RaftActors;
using RaftActors.Protocol;
using RaftActors.TestKit;
using Xunit;

namespace Tickets.Tests;

public sealed class BoxOfficeSpec
{
    [Fact]
    public void A_booking_must_survive_the_crash_of_the_leader()
    {
        using LocalCluster cluster = new(members: 3, () => new BoxOffice());
        NodeId leader = cluster.WaitForLeader();
        cluster.Propose(leader, new Book("A1", "ann"));

        cluster.Crash(leader);

        NodeId next = cluster.WaitForLeader();
        Assert.Throws<CommandRejectedException>(() => cluster.Propose(next, new Book("A1", "bob")));
        Assert.Equal(["A1"], cluster.Query(next, new SeatsOf("ann")));
    }

    [Fact]
    public void A_partition_must_not_sell_a_seat_twice()
    {
        using LocalCluster cluster = new(members: 3, () => new BoxOffice());
        NodeId old = cluster.WaitForLeader();

        cluster.Isolate(old);
        Assert.Throws<ProposalFailedException>(() => cluster.Propose(old, new Book("A1", "ann")));
        cluster.Propose(cluster.WaitForLeader(), new Book("A1", "bob"));
        cluster.Heal();
        cluster.AssertAllAppliedEqual();

        Assert.Empty(cluster.Query(old, new SeatsOf("ann")));
        Assert.Equal(["A1"], cluster.Query(old, new SeatsOf("bob")));
    }
}
