using RaftActors.Internal.Client.Requests;
using RaftActors.TestKit;
using RaftActors.Tests.Support;
using static System.TimeSpan;

namespace RaftActors.Tests.Members.Node.Journaling;

/// <summary>Leadership leaves a disk that is clearly slower than the others, and only such a disk.</summary>
public sealed class SlowDiskSpec
{
    private static readonly TimeSpan Fast = FromMilliseconds(20);

    [Theory]
    [InlineData(50)]
    [InlineData(100)]
    [InlineData(300)]
    [InlineData(800)]
    public void Slow_leader_transfers_without_a_failed_write_and_says_why(int syncMs)
    {
        using VirtualCluster cluster = new();
        (VirtualNode slow, VirtualNode other) = (cluster.Leader(), cluster.Follower());
        Term term = slow.Status().Term;
        cluster.Local.DelayJournal(slow.Id, FromMilliseconds(syncMs));

        WriteFor(cluster, other, FromSeconds(5));

        Assert.InRange(WriteFor(cluster, other, FromSeconds(15)), Zero, Fast);
        Assert.Equal(term.Next, other.Status().Term);
        StreamStatus status = slow.Status();
        Assert.Equal((Role.Follower, StreamHealth.SlowDisk), (status.Role, status.Health));
        Assert.Contains("the disk is slow", status.HealthReason, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1, 1150)]
    [InlineData(20, 1250)]
    public void Leader_whose_disk_hangs_is_replaced_like_a_frozen_one_in_all_its_streams(int count, int limitMs)
    {
        using VirtualCluster cluster = new();
        VirtualStreams streams = new(cluster, count);
        (VirtualNode hung, VirtualNode other) = (cluster.Leader(), cluster.Follower());
        cluster.Advance(FromSeconds(7));
        other.Write("wakes one stream");
        cluster.Advance(FromMilliseconds(330));
        cluster.Local.FailJournal(hung.Id, JournalFault.Stall);

        _ = other.BeginPropose("hangs");

        Assert.InRange(streams.UntilReplaced(hung, other), FromSeconds(1), FromMilliseconds(limitMs));
        other.Write("served");
    }

    [Fact]
    public void Quiesced_streams_leave_a_slow_disk_too_and_balancing_brings_them_back_only_when_it_has_recovered()
    {
        using VirtualCluster cluster = new();
        VirtualStreams streams = new(cluster, 20);
        (VirtualNode slow, VirtualNode other) = (cluster.Leader(), cluster.Follower());
        cluster.Advance(FromSeconds(7));
        cluster.Local.DelayJournal(slow.Id, FromMilliseconds(100));

        WriteFor(cluster, other, FromSeconds(3));
        Assert.DoesNotContain(streams.Statuses(other), s => s.Leader == slow.Id);
        WriteFor(cluster, other, FromSeconds(30));
        Assert.DoesNotContain(streams.Statuses(other), s => s.Leader == slow.Id);

        cluster.Local.HealJournal(slow.Id);
        WriteFor(cluster, other, FromSeconds(25));
        Assert.Contains(streams.Statuses(other), s => s.Leader == slow.Id);
        Assert.Equal(StreamHealth.Healthy, slow.Status().Health);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Priority_brings_leadership_to_a_slow_disk_only_when_it_has_recovered(bool hasLed)
    {
        using VirtualCluster cluster = new();
        (VirtualNode leader, VirtualNode follower) = (cluster.Leader(), cluster.Follower());
        (VirtualNode slow, VirtualNode other) = hasLed ? (leader, follower) : (follower, leader);
        MembershipChange.Replace preferred = new([.. cluster.Members.Select(m => m with { Priority = m.Id == slow.Id ? 5 : 0 })]);
        Assert.IsType<MembershipCommitted>(cluster.Wait(leader.Stream.ChangeMembershipAsync(preferred)));
        cluster.Local.DelayJournal(slow.Id, FromMilliseconds(100));
        WriteFor(cluster, other, FromSeconds(4));
        Term term = other.Status().Term;

        // With pauses, in which it has caught up.
        Assert.InRange(WriteFor(cluster, other, FromSeconds(40), pause: FromSeconds(1)), Zero, Fast);
        Assert.Equal(term, other.Status().Term);

        cluster.Local.HealJournal(slow.Id);
        WriteFor(cluster, other, FromSeconds(25));
        Assert.Equal(slow.Id, other.Status().Leader);
    }

    [Theory]
    [InlineData(100, 100, 100)]
    [InlineData(800, 800, 800)]
    [InlineData(1500, 1500, 1500)]
    [InlineData(800, 400, 400)]
    [InlineData(800, 800, 0)]
    [InlineData(0, 800, 0)]
    [InlineData(15, 0, 0)]
    public void Leader_stays_if_no_quorum_is_clearly_faster_without_it(int leaderMs, int firstMs, int secondMs)
    {
        using VirtualCluster cluster = new();
        VirtualNode leader = cluster.Leader();
        Term term = leader.Status().Term;
        cluster.Converged();
        foreach ((VirtualNode node, int ms) in cluster.Nodes.OrderBy(n => n != leader).Zip([leaderMs, firstMs, secondMs]))
        {
            cluster.Local.DelayJournal(node.Id, FromMilliseconds(ms));
        }

        Assert.InRange(WriteFor(cluster, leader, FromSeconds(20)), Zero, FromMilliseconds(leaderMs) + Fast);
        Assert.All(cluster.Nodes, node => Assert.Equal(term, node.Status().Term));
    }

    // A node remembers its slow disk for 10 s, and offers its leadership every 6 s. The disks slow down long before or just at an offer.
    [Theory]
    [InlineData(3000, 800)]
    [InlineData(300, 800)]
    [InlineData(0, 800)]
    [InlineData(300, 0)]
    [InlineData(3000, 2500)]
    public void Leader_whose_disk_was_the_slowest_stays_while_the_others_are_too_slow_for_an_election(int msBeforeOffer, int leaderMs)
    {
        using VirtualCluster cluster = new();
        (VirtualNode leader, VirtualNode other) = (cluster.Leader(), cluster.Follower());
        cluster.Local.DelayJournal(leader.Id, FromMilliseconds(100));
        cluster.Until(() => other.Write("write"), _ => other.Status().Leader != leader.Id);

        TimeSpan nextOffer = cluster.Local.Now + FromSeconds(6);
        cluster.Local.HealJournal(leader.Id);
        Assert.IsType<LeadershipTransferred>(cluster.Wait(cluster.Leader().Stream.TransferLeadershipAsync(leader.Id)));
        Term term = leader.Until(s => s.Role == Role.Leader).Term;
        cluster.Advance(nextOffer - FromMilliseconds(msBeforeOffer) - cluster.Local.Now);

        cluster.Nodes.ToList().ForEach(node => cluster.Local.DelayJournal(node.Id, FromMilliseconds(node == leader ? leaderMs : 800)));
        WriteFor(cluster, leader, FromSeconds(20));
        Assert.All(cluster.Nodes, node => Assert.Equal(term, node.Status().Term));

        cluster.Nodes.ToList().ForEach(node => cluster.Local.DelayJournal(node.Id, FromMilliseconds(node == leader ? 800 : 0)));
        WriteFor(cluster, other, FromSeconds(8));
        Assert.InRange(WriteFor(cluster, other, FromSeconds(5)), Zero, Fast);
    }

    [Theory]
    [InlineData(200, true)]
    [InlineData(600, false)]
    public void Balancing_moves_a_stream_in_use_only_if_the_disks_are_fast_enough_for_an_election(int syncMs, bool moves)
    {
        using VirtualCluster cluster = new();
        (VirtualNode leader, VirtualNode other) = (cluster.Leader(), cluster.Follower());
        cluster.Nodes.ToList().ForEach(node => cluster.Local.DelayJournal(node.Id, FromMilliseconds(syncMs)));
        leader.Write("in use");

        PendingTransferRequest balancing = new(other.Id, FromSeconds(1)) { IsOptional = true, Deadline = MaxValue };
        leader.Stream.Link.Gate.Submit(balancing);

        Assert.Equal(moves, cluster.Wait(balancing.Task) is LeadershipTransferred);
        Assert.Equal(moves ? other : leader, cluster.Leader());
    }

    [Fact]
    public void Leader_stays_while_all_disks_hang()
    {
        using VirtualCluster cluster = new();
        VirtualNode leader = cluster.Leader();
        Term term = leader.Status().Term;
        cluster.Converged();
        cluster.Nodes.ToList().ForEach(node => cluster.Local.FailJournal(node.Id, JournalFault.Stall));

        Assert.IsType<OutcomeUnknown>(leader.Propose("hangs"));
        cluster.Advance(FromSeconds(10));

        Assert.Equal((Role.Leader, term), (leader.Status().Role, leader.Status().Term));
    }

    [Fact]
    public void Hiccups_of_a_fast_disk_move_no_leader()
    {
        using VirtualCluster cluster = new();
        VirtualNode leader = cluster.Leader();
        Term term = leader.Status().Term;
        for (int i = 0; i < 10; i++)
        {
            cluster.Local.DelayJournal(leader.Id, FromMilliseconds(i == 5 ? 800 : 150));
            leader.Write("hiccup");
            cluster.Local.HealJournal(leader.Id);
            WriteFor(cluster, leader, FromSeconds(1));
        }

        Assert.Equal((term, StreamHealth.Healthy), (leader.Status().Term, leader.Status().Health));
    }

    [Fact]
    public void Leader_stays_if_all_disks_are_slow_and_one_of_its_writes_takes_several_syncs()
    {
        using VirtualCluster cluster = new();
        VirtualNode leader = cluster.Leader();
        Term term = leader.Status().Term;
        cluster.Converged();
        cluster.Nodes.ToList().ForEach(node => cluster.Local.DelayJournal(node.Id, FromMilliseconds(node == leader ? 1800 : 400)));

        leader.Write("begins a segment");
        cluster.Local.DelayJournal(leader.Id, FromMilliseconds(400));
        WriteFor(cluster, leader, FromSeconds(5));

        Assert.All(cluster.Nodes, node => Assert.Equal(term, node.Status().Term));
    }

    [Fact]
    public void Leader_that_an_operator_has_chosen_only_reports_its_slow_disk()
    {
        using VirtualCluster cluster = new("manual-election = on");
        VirtualNode leader = cluster.Nodes.First();
        cluster.Advance(FromSeconds(3));
        cluster.Wait(leader.Stream.TriggerElectionAsync());
        Term term = cluster.Leader().Status().Term;
        cluster.Local.DelayJournal(leader.Id, FromMilliseconds(800));

        WriteFor(cluster, leader, FromSeconds(15));

        StreamStatus status = leader.Status();
        Assert.Equal((Role.Leader, term, StreamHealth.SlowDisk, true), (status.Role, status.Term, status.Health, status.IsReady));
    }

    /// <summary>Every write must be committed. Returns the time of the slowest.</summary>
    private static TimeSpan WriteFor(VirtualCluster cluster, VirtualNode at, TimeSpan duration, TimeSpan? pause = null)
    {
        TimeSpan slowest = Zero;
        for (TimeSpan end = cluster.Local.Now + duration; cluster.Local.Now < end; cluster.Advance(pause ?? FromMilliseconds(50)))
        {
            TimeSpan sent = cluster.Local.Now;
            at.Write("write");
            slowest = cluster.Local.Now - sent > slowest ? cluster.Local.Now - sent : slowest;
        }

        return slowest;
    }
}
