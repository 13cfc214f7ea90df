using RaftActors;
using RaftActors.Protocol;
using RaftActors.TestKit;
using Xunit;

namespace Tickets.Tests;

public sealed class UpgradeSpec
{
    [Fact]
    public void A_customer_must_cancel_a_seat_to_book_a_third()
    {
        using LocalCluster cluster = new(members: 3, () => new BoxOffice());
        NodeId leader = cluster.WaitForLeader();
        cluster.Propose(leader, new Book("A1", "ann"));
        cluster.Propose(leader, new Book("A2", "ann"));

        Assert.Throws<CommandRejectedException>(() => cluster.Propose(leader, new Book("A3", "ann")));
        Assert.True(cluster.Propose(leader, new Cancel("A1", "ann")));
        Assert.Equal(2, cluster.Propose(leader, new Book("A3", "ann")));
    }
}
