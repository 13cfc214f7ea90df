using Akka.Actor;
using RaftActors.Tests.Support;
using static System.TimeSpan;

namespace RaftActors.Tests.Members.Election;

/// <summary>How soon a crashed or frozen leader is replaced, with the default timeouts.</summary>
[Trait("Tier", "Quick")]
public sealed class FailoverSpec
{
    [Theory]
    [Trait("Tier", "Full")]
    [InlineData(3, 1, false)]
    [InlineData(3, 20, false)]
    [InlineData(3, 20, true)]
    [InlineData(5, 20, true)]
    public void Crashed_leader_is_replaced_at_once_in_one_term(int members, int count, bool quiesced)
    {
        using VirtualCluster cluster = new(quiesced ? "" : "quiesce-after = 0s", members: members);
        VirtualStreams streams = new(cluster, count);
        (VirtualNode leader, VirtualNode[] followers) = Roles(cluster);
        cluster.Advance(FromSeconds(7));
        StreamStatus[] before = streams.Statuses(followers[0]);

        cluster.Local.Crash(leader.Id);
        Array.ForEach(followers, follower => ReportDown(follower, leader));

        Assert.InRange(streams.UntilReplaced(leader, followers[0]), Zero, FromMilliseconds(30));
        Assert.Equal(before.Select(s => s.Leader == leader.Id ? s.Term.Next : s.Term), streams.Terms(followers[0]));
        followers[0].Write("after");
    }

    public static TheoryData<int, int, int> Orders
    {
        get
        {
            TheoryData<int, int, int> data = [];
            for (int i = 0; i < 8; i++)
            {
                data.Add(i & 1, (i >> 1) & 1, i < 4 ? 5 : 120);
            }

            return data;
        }
    }

    [Theory]
    [MemberData(nameof(Orders))]
    public void Followers_that_notice_one_after_the_other_elect_the_longer_log(int first, int behind, int apartMs)
    {
        using VirtualCluster cluster = new();
        (VirtualNode leader, VirtualNode[] followers) = Roles(cluster);
        cluster.Local.CutOneWay(leader.Id, followers[behind].Id);
        leader.Write("acknowledged");
        cluster.Local.Crash(leader.Id);

        ReportDown(followers[first], leader);
        cluster.Advance(FromMilliseconds(apartMs));
        ReportDown(followers[1 - first], leader);

        Assert.InRange(TimeOf(cluster, () => followers[behind].Write("after")), Zero, FromMilliseconds(150));
        Assert.Equal(["acknowledged", "after"], followers[1 - behind].Machine.Applied);
    }

    [Theory]
    [InlineData("", 0)]
    [InlineData("", 7)]
    [InlineData("pre-vote = off", 0)]
    [InlineData("check-quorum = off", 0)]
    public void False_evidence_at_one_follower_deposes_nobody(string settings, int idleSeconds)
    {
        using VirtualCluster cluster = new(settings);
        (VirtualNode leader, VirtualNode[] followers) = Roles(cluster);
        Term term = leader.Status().Term;
        foreach (VirtualNode follower in followers)
        {
            cluster.Advance(FromSeconds(idleSeconds));
            cluster.Local.CutOneWay(leader.Id, follower.Id);
            cluster.Local.CutOneWay(follower.Id, leader.Id);
            ReportDown(follower, leader);

            // With these options, a link that stays broken deposes the leader even without evidence.
            cluster.Advance(FromSeconds(settings.Length == 0 ? 10 : 0.5));
            cluster.Heal();
            follower.Write("through the healed link");
        }

        Assert.All(cluster.Nodes.Select(n => n.Status()), s => Assert.Equal((term, leader.Id), (s.Term, s.Leader)));
    }

    [Fact]
    public void Nobody_is_elected_while_a_leader_that_looks_dead_serves_lease_reads()
    {
        using VirtualCluster cluster = new("lease-reads.enabled = on");
        (VirtualNode leader, VirtualNode[] followers) = Roles(cluster);
        Term term = leader.Status().Term;
        cluster.Isolate(leader.Id);
        Array.ForEach(followers, follower => ReportDown(follower, leader));

        cluster.Advance(FromMilliseconds(850));

        Assert.Equal("0", leader.Read("count", ReadConsistency.Lease));
        Assert.All(followers, follower => Assert.Equal(term, follower.Status().Term));
        Assert.InRange(TimeOf(cluster, () => followers[0].Write("after the lease")), FromMilliseconds(50), FromMilliseconds(250));
    }

    [Theory]
    [Trait("Tier", "Full")]
    [InlineData(3, 1, false, 1150)]
    [InlineData(5, 1, false, 1150)]
    [InlineData(3, 20, false, 1150)]
    [InlineData(3, 20, true, 1500)]
    public void Frozen_leader_is_replaced_soon_after_the_minimum_timeout(int members, int count, bool quiesced, int limitMs)
    {
        using VirtualCluster cluster = new(quiesced ? "" : "quiesce-after = 0s", members: members);
        VirtualStreams streams = new(cluster, count);
        (VirtualNode leader, VirtualNode[] followers) = Roles(cluster);
        cluster.Advance(FromSeconds(7));

        cluster.Local.Pause(leader.Id);

        Assert.InRange(streams.UntilReplaced(leader, followers[0]), FromMilliseconds(750), FromMilliseconds(limitMs));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(20)]
    public void Pauses_below_the_minimum_timeout_start_no_election(int count)
    {
        using VirtualCluster cluster = new("quiesce-after = 0s", "raft-actors.balance-leaders = off");
        VirtualStreams streams = new(cluster, count);
        VirtualNode observer = cluster.Nodes.First();
        Term[] terms = streams.Terms(observer);
        foreach (VirtualNode node in cluster.Nodes.Concat(cluster.Nodes))
        {
            cluster.Advance(FromMilliseconds(1130));
            cluster.Local.Pause(node.Id);
            cluster.Advance(FromMilliseconds(700));
            cluster.Local.Resume(node.Id);
        }

        Assert.Equal(terms, streams.Terms(observer));
    }

    private static (VirtualNode Leader, VirtualNode[] Followers) Roles(VirtualCluster cluster)
    {
        VirtualNode leader = cluster.Leader();
        cluster.Converged();
        return (leader, [.. cluster.Nodes.Where(n => n != leader)]);
    }

    /// <summary>As each channel does when the transport reports a crash.</summary>
    private static void ReportDown(VirtualNode at, VirtualNode peer)
    {
        foreach (StreamId stream in at.Streams.Streams)
        {
            at.System.ActorSelection($"/user/raft/stream-{stream}/node").Tell(new RaftInput.PeerUnreachable(peer.Id) { IsDown = true });
        }
    }

    private static TimeSpan TimeOf(VirtualCluster cluster, Action action)
    {
        TimeSpan began = cluster.Local.Now;
        cluster.Advance(Zero);
        action();
        return cluster.Local.Now - began;
    }
}
