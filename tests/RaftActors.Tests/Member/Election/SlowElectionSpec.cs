using RaftActors.Internal.Network.Frames;
using RaftActors.Remoting;
using RaftActors.TestKit;
using RaftActors.Tests.Support;
using static System.TimeSpan;

namespace RaftActors.Tests.Members.Election;

/// <summary>An election allows for the speed that the disks have at that moment, and so needs one term.</summary>
public sealed class SlowElectionSpec
{
    public static TheoryData<int, int> SlowDisks => new() { { 3, 800 }, { 3, 2000 }, { 3, 5000 }, { 5, 800 }, { 5, 2000 }, { 5, 5000 } };

    [Theory]
    [MemberData(nameof(SlowDisks))]
    public void A_transfer_needs_one_term_if_all_disks_become_slow_as_it_begins(int members, int syncMs)
    {
        using VirtualCluster cluster = Settled(members);
        (VirtualNode leader, VirtualNode target) = (cluster.Leader(), cluster.Follower());
        Term term = leader.Status().Term;

        SlowAllDisks(cluster, syncMs);
        _ = leader.Stream.TransferLeadershipAsync(target.Id);
        cluster.Advance(FromMilliseconds(50));

        Assert.Equal(target, AssertOneElection(cluster, leader, term, FromMilliseconds((2 * syncMs) + 600)));
    }

    [Theory]
    [InlineData(800)]
    [InlineData(1500)]
    public void A_transfer_needs_one_term_if_slow_writes_have_used_up_most_of_its_time(int syncMs)
    {
        using VirtualCluster cluster = Settled(3);
        (VirtualNode leader, VirtualNode target) = (cluster.Leader(), cluster.Follower());
        Term term = leader.Status().Term;

        SlowAllDisks(cluster, syncMs);
        _ = leader.BeginPropose("first");
        cluster.Advance(FromMilliseconds(10));
        _ = leader.Stream.TransferLeadershipAsync(target.Id, FromMilliseconds(syncMs + 400));
        cluster.Advance(FromMilliseconds(50));

        Assert.Equal(target, AssertOneElection(cluster, leader, term, FromMilliseconds((3 * syncMs) + 200)));
    }

    [Theory]
    [MemberData(nameof(SlowDisks))]
    public void A_failover_needs_one_term_if_all_disks_become_slow_as_the_leader_fails(int members, int syncMs)
    {
        using VirtualCluster cluster = Settled(members);
        VirtualNode leader = cluster.Leader();
        Term term = leader.Status().Term;

        SlowAllDisks(cluster, syncMs);
        cluster.Isolate(leader.Id);

        AssertOneElection(cluster, leader, term, FromMilliseconds((2 * syncMs) + 2100));
    }

    [Fact]
    public void A_candidate_whose_disk_hangs_holds_up_no_failover()
    {
        using VirtualCluster cluster = Settled(5);
        VirtualNode leader = cluster.Leader();
        cluster.Isolate(leader.Id);
        VirtualNode[] others = [.. cluster.Nodes.Where(node => node != leader)];
        VirtualNode? first = null;
        cluster.Filter((from, _, frame) =>
        {
            if (first is null && from != leader.Id && IsVoteRequest(frame))
            {
                first = cluster[from];
                cluster.Local.FailJournal(from, JournalFault.Stall);
            }

            return true;
        });
        TimeSpan failedAt = cluster.Local.Now;

        cluster.Until(() => others.Select(node => node.Status().Role).ToArray(), roles => roles.Contains(Role.Leader));

        Assert.InRange(cluster.Local.Now - failedAt, Zero, FromSeconds(2.1));
        Assert.NotEqual(Role.Leader, first!.Status().Role);
    }

    [Fact]
    public void A_target_whose_disk_hangs_holds_up_writes_no_longer_than_the_transfer_may_take()
    {
        using VirtualCluster cluster = Settled(3);
        (VirtualNode leader, VirtualNode target) = (cluster.Leader(), cluster.Follower());
        Term term = leader.Status().Term;
        cluster.Local.FailJournal(target.Id, JournalFault.Stall);
        TimeSpan began = cluster.Local.Now;

        _ = leader.Stream.TransferLeadershipAsync(target.Id);
        cluster.Advance(FromMilliseconds(50));
        leader.Write("held");

        Assert.InRange(cluster.Local.Now - began, FromSeconds(2), FromSeconds(2.2));
        Assert.Equal(term, leader.Status().Term);
    }

    [Fact]
    public void A_slow_election_does_not_delay_the_next_one_on_fast_disks()
    {
        using VirtualCluster cluster = Settled(3);
        (VirtualNode leader, VirtualNode target) = (cluster.Leader(), cluster.Follower());
        SlowAllDisks(cluster, 3000);
        _ = leader.Stream.TransferLeadershipAsync(target.Id);
        target.Until(status => status.Role == Role.Leader);
        SlowAllDisks(cluster, 0);
        cluster.Advance(FromMilliseconds(200));
        Term term = target.Status().Term;

        cluster.Isolate(target.Id);
        TimeSpan failedAt = cluster.Local.Now;
        cluster.Until(() => cluster.Nodes.Max(node => node.Status().Term.Value), highest => highest > term.Value);

        Assert.InRange(cluster.Local.Now - failedAt, Zero, FromSeconds(3.1));
    }

    private static bool IsVoteRequest(PeerFrame frame) =>
        PeerFrameHeader.TryRead(frame.Bytes, out PeerFrameHeader header, out _, out _) && header.Type == PeerFrameType.RequestVote;

    private static VirtualCluster Settled(int members)
    {
        VirtualCluster cluster = new(members: members);
        cluster.Leader().Write("settled");
        cluster.Converged();

        // The followers store each other's incarnations within the first seconds.
        cluster.Advance(FromSeconds(3));
        return cluster;
    }

    private static void SlowAllDisks(VirtualCluster cluster, int syncMs) =>
        cluster.Nodes.ToList().ForEach(node => cluster.Local.DelayJournal(node.Id, FromMilliseconds(syncMs)));

    /// <summary>Another member must lead the next term in time, and keep it. A write that waits meanwhile must not upset that.</summary>
    private static VirtualNode AssertOneElection(VirtualCluster cluster, VirtualNode former, Term term, TimeSpan limit)
    {
        TimeSpan began = cluster.Local.Now;
        VirtualNode[] others = [.. cluster.Nodes.Where(node => node != former)];
        _ = former.BeginPropose("waits", new ProposeOptions { Timeout = FromSeconds(30) });

        VirtualNode next = cluster.Until(() => Array.Find(others, node => node.Status().Role == Role.Leader), node => node is not null)!;

        Assert.Equal(term.Next, next.Status().Term);
        Assert.InRange(cluster.Local.Now - began, Zero, limit);
        cluster.Advance(FromSeconds(25));
        Assert.All(others, node => Assert.Equal((term.Next, next.Id), (node.Status().Term, node.Status().Leader)));
        return next;
    }
}
