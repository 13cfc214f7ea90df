using RaftActors.Protocol;
using static RaftActors.TestKit.Tests.Replicas.Clusters;

namespace RaftActors.TestKit.Tests.Replicas;

/// <summary>An entry that stops every member can be skipped, on all of them alike and for good.</summary>
[Trait("Tier", "Quick")]
public sealed class SkipSpec
{
    private readonly HashSet<NodeId> _fixed = [];

    [Theory]
    [InlineData(1UL, false, false)]
    [InlineData(2UL, true, false)]
    [InlineData(3UL, false, true)]
    [InlineData(4UL, true, true)]
    public void Entry_must_be_shown_and_then_skipped_by_every_member_and_every_later_version(ulong seed, bool snapshots, bool restarts)
    {
        using LocalCluster cluster = Filled(seed);
        if (snapshots)
        {
            Assert.All(cluster.Members, m => Assert.IsType<SnapshotCompleted>(cluster.TakeSnapshot(m)));
        }

        LogIndex entry = Poison(cluster, new Divide(0), new Deposit(5));
        cluster.Redeploy(restarts ? cluster.Members : []);
        cluster.UntilAll(s => s.HealthReason?.Contains($"entries {entry} to {entry}", StringComparison.Ordinal) == true);

        RepairAnswer shown = cluster.Skip(entry, confirm: false);
        Assert.Equal(RepairOutcome.Unconfirmed, shown.Outcome);
        Assert.EndsWith("""Divide {"By":0}""", shown.Entry, StringComparison.Ordinal);
        cluster.Pass(5);
        Assert.All(cluster.Members, m => Assert.Equal(StreamHealth.Failed, cluster.Status(m).Health));

        // The failed command had raised the balance before it threw.
        Assert.Equal(RepairOutcome.Done, cluster.Skip(entry).Outcome);
        cluster.AssertBalance(105);
        Assert.Contains("already skipped", cluster.Skip(entry).Reason, StringComparison.Ordinal);
        Assert.Equal(106, cluster.Send(new Deposit(1)));

        _fixed.UnionWith([.. cluster.Members, new NodeId(4)]);
        cluster.Redeploy(cluster.Members);
        Assert.IsType<MembershipCommitted>(cluster.AddMember(cluster.StartNode()));
        cluster.AssertBalance(106);
    }

    [Fact]
    public void Member_that_gets_a_snapshot_instead_of_the_decision_must_continue_too()
    {
        using LocalCluster cluster = Start(12, _ => new SavedLedger(), $"{Tables.Diaries.NoReserve}, {StopOnException}");
        cluster.Send(new Deposit(100));
        LogIndex entry = Poison(cluster, new Divide(0), new Deposit(5));
        NodeId leader = cluster.UntilAny(s => s.Role == Role.Leader).Node;
        NodeId late = cluster.Members.First(m => m != leader);

        // It still answers the leader's poll, but gets no more entries.
        cluster.Wait(cluster.Begin(leader, "pause", s => s.PauseReplicationAsync(late, TimeSpan.FromSeconds(10)), _ => null!));
        Assert.Equal(RepairOutcome.Done, cluster.Skip(entry).Outcome);
        cluster.Isolate(late);
        cluster.Pass(10);
        Assert.Equal(106, cluster.Send(new Deposit(1)));
        cluster.Pass(1);
        Assert.All(cluster.Members.Except([late]), m => Assert.IsType<SnapshotCompleted>(cluster.TakeSnapshot(m)));
        Assert.Equal(StreamHealth.Failed, cluster.Status(late).Health);

        cluster.HealNetwork();

        cluster.AssertBalance(106);
        Assert.True(cluster.Status(late).SnapshotIndex > entry);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Member_that_waits_for_a_rebuild_must_not_prevent_the_skip_that_it_needs(bool leads)
    {
        using LocalCluster cluster = Filled(13);
        (NodeId leader, NodeId odd) = (cluster.Serving(), cluster.Follower());
        cluster.Ledger(odd).Balance = 0;
        cluster.Send(new Deposit(5));
        cluster.Until(odd, StreamHealth.Diverged);
        cluster.Send(new Deposit(1));
        LogIndex good = cluster.Status(leader).LastEntry.Index;
        cluster.BeginPropose(leader, new Divide(0));
        cluster.UntilAll(s => s.Node == odd || s.Health == StreamHealth.Failed);
        cluster.Pass(5);
        for (int attempt = 0; leads && cluster.Status(odd).Role != Role.Leader; attempt++)
        {
            Assert.True(attempt < 30);
            cluster.Isolate(cluster.Members.MaxBy(member => cluster.Status(member).Role == Role.Leader));
            cluster.Pass(20);
            cluster.Heal();
            cluster.Pass(5);
        }

        Assert.Contains("has applied it", cluster.Skip(good).Reason, StringComparison.Ordinal);
        Assert.EndsWith("""Divide {"By":0}""", cluster.Skip(good.Next, confirm: false).Entry, StringComparison.Ordinal);
        Assert.Equal(RepairOutcome.Done, cluster.Skip(good.Next).Outcome);
        cluster.Pass(10);
        cluster.Rebuild(odd);
        cluster.AssertBalance(106);
    }

    [Fact]
    public void Command_that_its_client_has_repeated_must_be_skipped_each_time()
    {
        using LocalCluster cluster = Filled(5);
        LogIndex first = Poison(cluster, new Divide(0), new Deposit(5), new Divide(0), new Deposit(2));
        Assert.Contains("has stopped for another reason", cluster.Skip(first + 2).Reason, StringComparison.Ordinal);

        Assert.Equal(RepairOutcome.Done, cluster.Skip(first).Outcome);
        cluster.UntilAll(s => s.HealthReason?.Contains($"entries {first + 2} to", StringComparison.Ordinal) == true);
        Assert.Equal(RepairOutcome.Done, cluster.Skip(first + 2).Outcome);
        cluster.AssertBalance(107);
    }

    [Fact]
    public void Entry_that_a_member_has_applied_or_may_have_applied_must_not_be_skipped()
    {
        _fixed.Add(Three);
        using LocalCluster cluster = Filled(6);
        NodeId leader = cluster.Serving();
        LogIndex entry = cluster.Status(leader).LastEntry.Index.Next;
        cluster.BeginPropose(leader, new Divide(0));
        cluster.Until(One, StreamHealth.Failed);
        cluster.Until(Two, StreamHealth.Failed);
        cluster.Pass(10);

        AssertRefused(cluster.Skip(entry), "member 3 has applied it");
        AssertRefused(cluster.Skip(entry.Previous), "member 1 has applied it");
        cluster.Crash(Three);
        AssertRefused(cluster.Skip(entry), "member 3 does not answer");
        Assert.All(cluster.Running, m => Assert.Equal(StreamHealth.Failed, cluster.Status(m).Health));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Member_with_an_empty_disk_must_prevent_a_skip_only_if_it_is_not_going_to_be_healed(bool heals)
    {
        using LocalCluster cluster = Filled(7, $"heal-empty-disks = {(heals ? "on" : "off")}");
        LogIndex entry = Poison(cluster, new Divide(0));
        cluster.Crash(Three);
        cluster.Wipe(Three);
        cluster.Restart(Three);
        cluster.Pass(10);
        cluster.Crash(Three);
        cluster.Pass(10);

        // It may be about to return on its own disk.
        AssertRefused(cluster.Skip(entry), "member 3 does not answer");
        cluster.Restart(Three);
        cluster.Pass(10);
        if (heals)
        {
            Assert.Contains("member 3 has an empty disk", cluster.Skip(entry, confirm: false).Reason, StringComparison.Ordinal);
            Assert.Equal(RepairOutcome.Done, cluster.Skip(entry).Outcome);
            cluster.Pass(30);
            cluster.AssertBalance(100);
        }
        else
        {
            AssertRefused(cluster.Skip(entry), "and has lost its data: restart it on its disk, or remove it");
        }
    }

    [Fact]
    public void Skip_must_be_repeatable_after_the_leader_has_crashed_in_the_middle() => InterruptRepair(run =>
    {
        using LocalCluster cluster = Filled(100);
        LogIndex entry = Poison(cluster, new Divide(0), new Deposit(5));
        ClusterCall<RepairAnswer> skip = cluster.BeginSkip(entry);
        run(cluster, skip);
        cluster.Crash(skip.Member, loseUnconfirmed: true);
        cluster.Pass(6);
        cluster.Restart(skip.Member);
        cluster.Pass(6);

        Assert.Equal(RepairOutcome.Done, cluster.Skip(entry).Outcome);

        cluster.AssertBalance(105);
    });

    private static void AssertRefused(RepairAnswer answer, string reason)
    {
        Assert.Equal(RepairOutcome.Refused, answer.Outcome);
        Assert.Contains(reason, answer.Reason, StringComparison.Ordinal);
    }

    /// <summary>Commits the commands together, and returns the index of the first.</summary>
    private static LogIndex Poison(LocalCluster cluster, params LedgerCommand[] commands)
    {
        NodeId leader = cluster.Serving();
        LogIndex first = cluster.Status(leader).LastEntry.Index.Next;
        Array.ForEach(commands, command => cluster.BeginPropose(leader, command));
        cluster.UntilAll(s => s.Health == StreamHealth.Failed);
        cluster.Pass(5);
        return first;
    }

    private LocalCluster Filled(ulong seed, string settings = "")
    {
        LocalCluster cluster = Start(seed, id => new SavedLedger { IgnoresZero = _fixed.Contains(id) }, $"{StopOnException}\n{settings}");
        cluster.Send(new Deposit(100));
        cluster.AssertBalance(100);
        return cluster;
    }
}
