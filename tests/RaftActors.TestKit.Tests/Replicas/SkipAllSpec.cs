using RaftActors.Protocol;
using RaftActors.TestKit.Tests.Tables;
using static RaftActors.TestKit.Tests.Replicas.Clusters;
using static RaftActors.TestKit.Tests.Tables.Diaries;

namespace RaftActors.TestKit.Tests.Replicas;

/// <summary>One decision skips the entries and timers that fail alike, and no others.</summary>
[Trait("Tier", "Quick")]
public sealed class SkipAllSpec
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Failing_timers_must_go_and_healthy_ones_fire_once_whenever_they_became_due(bool restarts)
    {
        using LocalCluster cluster = Open(1, StopOnException);
        for (int i = 0; i < 5; i++)
        {
            cluster.Do(new Remind($"bad {i}", new Write("poison"), Seconds(2 + i)));
            cluster.Remind($"good {i}", 2.5 + i);
        }

        cluster.Remind("later", 200);
        LogIndex entry = cluster.Status(cluster.Serving()).LastEntry.Index.Next;
        cluster.UntilAll(s => s.Health == StreamHealth.Failed);
        cluster.Pass(10);

        RepairAnswer shown = SkipAll(cluster, entry, $"skip entry {entry + 1}");
        Assert.Equal(RepairOutcome.Unconfirmed, shown.Outcome);
        Assert.StartsWith($"skip 5 entries from {entry} to ", shown.Confirmation);
        Assert.All(shown.Entry!.Split('\n').Index(), line => Assert.EndsWith($"(fired by the timer 'bad {line.Index}')", line.Item));
        cluster.Redeploy(restarts ? cluster.Members : []);
        Assert.Equal(RepairOutcome.Done, SkipAll(cluster, entry, shown.Confirmation!).Outcome);

        cluster.UntilAll(s => s.IsReady);
        cluster.Pass(200);
        Assert.IsType<MembershipCommitted>(cluster.AddMember(cluster.StartNode(), at: cluster.Serving()));
        cluster.AssertLines("good 0", "good 1", "good 2", "good 3", "good 4", "later");
        Assert.Equal(RepairOutcome.Done, SkipAll(cluster, entry, shown.Confirmation!).Outcome);
    }

    [Fact]
    public void Thousands_of_timers_must_take_one_decision()
    {
        using LocalCluster cluster = Open(2, StopOnException, members: 1);
        NodeId leader = cluster.Serving();
        for (int i = 0; i < 2500; i++)
        {
            cluster.BeginPropose(leader, new Remind($"t{i}", new Write(i == 2000 ? "healthy" : "poison"), Seconds(5)));
        }

        cluster.Pass(2);
        LogIndex entry = cluster.Status(leader).LastEntry.Index.Next;
        cluster.Pass(10);

        RepairAnswer shown = SkipAll(cluster, entry, string.Empty);
        Assert.Contains("and 2479 more: ", shown.Entry);
        Assert.Equal(RepairOutcome.Done, SkipAll(cluster, entry, shown.Confirmation!).Outcome);
        cluster.Pass(3);
        cluster.UntilAll(s => s.IsReady);
        cluster.AssertLines("healthy");
    }

    [Fact]
    public void Commands_in_the_log_must_be_skipped_by_fixed_code_too_unless_a_member_has_applied_them()
    {
        HashSet<NodeId> repaired = [];
        using LocalCluster cluster = Start(3, id => new SavedLedger { IgnoresZero = repaired.Contains(id) }, StopOnException);
        cluster.Send(new Deposit(100));
        NodeId leader = cluster.Serving();
        LogIndex entry = cluster.Status(leader).LastEntry.Index.Next;
        LedgerCommand[] commands = [new Divide(0), new Deposit(5), new Divide(0), new Divide(5), new Divide(0), new Deposit(2)];
        Array.ForEach(commands, command => cluster.BeginPropose(leader, command));
        cluster.UntilAll(s => s.Health == StreamHealth.Failed);
        cluster.Pass(5);
        string words = $"skip 3 entries from {entry} to {entry + 4}";
        Assert.Equal(words, SkipAll(cluster, entry, $"skip 2 entries from {entry} to {entry + 4}").Confirmation);

        repaired.Add(Three);
        cluster.Redeploy(Three);
        Assert.Contains("member 3 has applied it", SkipAll(cluster, entry, words).Reason);
        repaired.Clear();
        cluster.Redeploy(Three);
        Assert.Equal(RepairOutcome.Done, SkipAll(cluster, entry, words).Outcome);

        cluster.AssertBalance(23);
        repaired.UnionWith(cluster.Members);
        cluster.Redeploy(cluster.Members);
        cluster.AssertBalance(23);
    }

    [Fact]
    public void Local_cluster_must_find_the_leader_again_after_a_skip()
    {
        using LocalCluster cluster = Start(4, _ => new SavedLedger(), StopOnException);
        cluster.Send(new Deposit(100));
        LogIndex entry = cluster.Status(cluster.Serving()).LastEntry.Index.Next;
        cluster.BeginPropose(cluster.Serving(), new Divide(0));
        cluster.UntilAll(s => s.Health == StreamHealth.Failed);
        cluster.Pass(5);
        Assert.Null(cluster.Leader);

        Assert.Equal(RepairOutcome.Done, cluster.Skip(entry).Outcome);

        cluster.AssertBalance(100);
        Assert.Equal(105, cluster.Propose<long>(cluster.WaitForLeader(), new Deposit(5)));
    }
}
