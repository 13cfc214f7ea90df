using RaftActors.Protocol;
using RaftActors.TestKit.Tests.Replicas;
using static RaftActors.TestKit.Tests.Replicas.Clusters;
using static RaftActors.TestKit.Tests.Tables.Diaries;

namespace RaftActors.TestKit.Tests.Tables;

/// <summary>The replicated time never goes back, and one wrong clock moves it by a second at most.</summary>
[Trait("Tier", "Quick")]
public sealed class ClockSpec
{
    private const double Year = 365 * 24 * 3600;

    [Theory]
    [InlineData(Year)]
    [InlineData(-Year)]
    [InlineData(4)]
    [InlineData(-4)]
    [InlineData(-0.9)]
    public void Wrong_clock_of_the_leader_must_not_count_from_the_first_command_on(double offset)
    {
        using LocalCluster cluster = Open(1);
        cluster.SetClockOffset(cluster.Serving(), Seconds(offset));
        DateTimeOffset due = cluster.Date + Seconds(30);
        cluster.Remind("alarm", 30);
        for (int i = 0; i < 5; i++, cluster.Pass(5))
        {
            AssertOnTime(cluster);
        }

        cluster.RunUntil(() => cluster.Diary(One).Written.Count == 1);
        Assert.InRange(cluster.Date, due - Seconds(1), due + Seconds(1));
    }

    [Theory]
    [InlineData(Year, true)]
    [InlineData(Year, false)]
    [InlineData(-Year, true)]
    [InlineData(-Year, false)]
    public void Clock_that_jumps_must_not_count_while_a_third_member_is_down(double offset, bool onLeader)
    {
        using LocalCluster cluster = Open(2);
        DateTimeOffset due = cluster.Remind("alarm", 40);
        cluster.AssertAllAppliedEqual();
        cluster.Crash(cluster.Serving());
        NodeId leader = cluster.Serving();
        cluster.SetClockOffset(onLeader ? leader : cluster.Follower(), Seconds(offset));
        for (int i = 0; i < 3; i++, cluster.Pass(11))
        {
            AssertOnTime(cluster);
        }

        cluster.RunUntil(() => cluster.Diary(leader).Written.Count == 1);
        Assert.InRange(cluster.Date, due, due + Seconds(1));
    }

    [Fact]
    public void Leader_that_is_cut_off_must_not_write_its_own_date()
    {
        using LocalCluster cluster = Open(3);
        NodeId leader = cluster.Serving();
        cluster.Isolate(leader);
        cluster.SetClockOffset(leader, Seconds(Year));
        ClusterCall<ProposalAnswer> call = cluster.BeginPropose(leader, new Write("held"));
        cluster.Pass(0.7);
        cluster.HealNetwork();

        Assert.IsType<ProposalCommitted>(cluster.Wait(call));
        Assert.InRange(cluster.Diary(leader).Written[0].Time, cluster.Date - Seconds(1), cluster.Date);
        Assert.Matches($"the clock of member {leader} is \\d+ s ahead of", cluster.Trace.Tail(100));
    }

    [Fact]
    public void Time_must_follow_all_clocks_forward_and_continue_at_the_normal_rate_when_they_go_back()
    {
        using LocalCluster cluster = Open(4);
        cluster.Remind("overtaken", 3000);
        cluster.Pass(1);
        cluster.Members.ToList().ForEach(m => cluster.SetClockOffset(m, Seconds(3600)));
        cluster.Pass(61);
        cluster.AssertLines("overtaken");

        DateTimeOffset previous = cluster.Do(new Forget("nothing"));
        cluster.Members.ToList().ForEach(m => cluster.SetClockOffset(m, default));
        foreach (NodeId leader in cluster.Members)
        {
            cluster.TransferLeadership(leader);
            cluster.Pass(2);
            DateTimeOffset now = cluster.Do(new Forget("nothing"));
            Assert.InRange(now - previous, Seconds(1.8), Seconds(4));
            previous = now;
        }

        Assert.Contains("ahead of the voters' clocks", cluster.Trace.Tail(200));
        cluster.RestartAll();
        Assert.True(cluster.Remind("later", 5) >= previous + Seconds(5));
        cluster.Pass(4.5);
        cluster.AssertLines("overtaken");
        cluster.Pass(1);
        cluster.AssertLines("overtaken", "later");
    }

    private static void AssertOnTime(LocalCluster cluster)
    {
        DateTimeOffset now = cluster.Do(new Forget("nothing"));
        Assert.InRange(now, cluster.Date - Seconds(1), cluster.Date);
    }
}
