using RaftActors.Protocol;

namespace RaftActors.TestKit.Tests.Local;

/// <summary>A busy leader sends at once only to a quorum. What that costs a client when a member of that quorum stalls.</summary>
public sealed class StalledFollowerSpec
{
    private static readonly TimeSpan Hop = TimeSpan.FromMilliseconds(0.1);
    private static readonly TimeSpan SpareAppendsFor = TimeSpan.FromMilliseconds(5);

    [Theory]
    [InlineData("process")]
    [InlineData("journal")]
    public void Write_must_wait_no_longer_than_the_other_follower_is_spared(string stalls)
    {
        TimeSpan[] waits = [LongestWait(0, stalls), LongestWait(1, stalls)];

        // One of the two is spared, and nobody waits for it.
        Assert.InRange(waits.Min(), Hop, 5 * Hop);
        Assert.InRange(waits.Max(), 5 * Hop, SpareAppendsFor + (5 * Hop));
    }

    private static TimeSpan LongestWait(int follower, string stalls)
    {
        using LocalCluster cluster = new(new LocalClusterOptions
        {
            Seed = 1,
            StateMachine = _ => new ListStateMachine(),
            Network = new LocalNetworkOptions { MinDelay = Hop, MaxDelay = Hop },
            Journal = new LocalJournalOptions { MinDelay = Hop, MaxDelay = Hop },
        });
        NodeId leader = cluster.WaitForLeader();
        LongestOfWrites(cluster, leader);

        NodeId stalled = cluster.Members.Where(m => m != leader).ElementAt(follower);
        if (stalls == "process")
        {
            cluster.Pause(stalled);
        }
        else
        {
            cluster.FailJournal(stalled, JournalFault.Stall);
        }

        return LongestOfWrites(cluster, leader);
    }

    private static TimeSpan LongestOfWrites(LocalCluster cluster, NodeId leader) => Enumerable.Range(0, 1000).Max(i =>
    {
        TimeSpan begin = cluster.Now;
        Assert.IsType<ProposalCommitted>(cluster.Propose(leader, $"{i}"));
        return cluster.Now - begin;
    });
}
