using RaftActors.Protocol;
using RaftActors.Tests.Shared;

namespace RaftActors.TestKit.Tests.Local;

/// <summary>
/// A member whose disk is slow, silent, emptied or an old copy says so in status and log, in words for which the guide for operators has a
/// way out.
/// </summary>
[Trait("Tier", "Quick")]
public sealed class DiskStatesSpec
{
    private static readonly string Guide = File.ReadAllText(Path.Combine(Repository.Root, "docs/operations/troubleshooting.md"));

    [Fact]
    public void A_slow_disk_must_be_told_and_one_that_does_not_answer_must_not_be_ready()
    {
        using LocalCluster cluster = Running(71, out NodeId leader, out NodeId slow);
        cluster.DelayJournal(slow, TimeSpan.FromSeconds(2));
        StreamStatus status = Until(cluster, slow, s => s is { Health: StreamHealth.SlowDisk, IsReady: true });
        Tells(cluster, status, "the disk is slow");
        Assert.Contains("\"health\":\"slow-disk\"", StreamStatusJson.Write(status), StringComparison.Ordinal);

        cluster.HealJournal(slow);
        cluster.FailJournal(slow, JournalFault.Stall);
        status = Until(cluster, slow, s => s is { Health: StreamHealth.SlowDisk, IsReady: false });
        Tells(cluster, status, "the disk does not answer");
        Assert.True(cluster.Status(leader).IsReady);

        cluster.HealJournal(slow);
        Until(cluster, slow, s => s is { Health: StreamHealth.Healthy, IsReady: true, HealthReason: null });
    }

    [Fact]
    public void An_emptied_disk_must_keep_the_member_out_until_it_is_removed_and_added_again()
    {
        using LocalCluster cluster = New(72);
        DiskCopy[] empty = [.. cluster.Members.Select(cluster.CopyDisk)];
        Write(cluster, 5);
        NodeId emptied = cluster.Members.First(m => m != cluster.WaitForLeader());
        cluster.PutBackDisk(empty.Single(d => d.Member == emptied));
        cluster.Restart(emptied);
        StreamStatus status = Until(cluster, emptied, s => s.Health == StreamHealth.Failed);
        Assert.False(status.IsReady);
        Tells(cluster, status, "lost its journal");
        ComesBack(cluster, emptied);
    }

    [Fact]
    public void An_old_copy_of_a_disk_must_be_reported_and_filled_by_the_same_leader()
    {
        using LocalCluster cluster = Running(73, out NodeId leader, out NodeId old);
        DiskCopy copy = cluster.CopyDisk(old);
        Write(cluster, 20);
        cluster.AssertAllAppliedEqual();
        cluster.PutBackDisk(copy);
        cluster.Restart(old);
        Until(cluster, old, s => s.IsReady);
        Assert.Contains(cluster.Trace.Lines, line => line.Contains("restored from an old copy of its disk", StringComparison.Ordinal));
        Assert.Equal(leader, cluster.WaitForLeader());
        cluster.AssertAllAppliedEqual();
        cluster.AssertNoAcknowledgedWriteLost();
    }

    private static LocalCluster New(ulong seed) => new(new LocalClusterOptions { Seed = seed, StateMachine = _ => new ListStateMachine() });

    private static LocalCluster Running(ulong seed, out NodeId leader, out NodeId other)
    {
        LocalCluster cluster = New(seed);
        leader = cluster.WaitForLeader();
        NodeId leads = leader;
        other = cluster.Members.First(m => m != leads);
        Write(cluster, 5);
        return cluster;
    }

    private static void Write(LocalCluster cluster, int count)
    {
        for (int i = 0; i < count; i++)
        {
            Assert.IsType<ProposalCommitted>(cluster.Propose(cluster.WaitForLeader(), $"item {i}"));
        }
    }

    /// <summary>Clients go on to write meanwhile: a disk that has nothing to do says nothing.</summary>
    private static StreamStatus Until(LocalCluster cluster, NodeId member, Func<StreamStatus, bool> holds)
    {
        for (int i = 0; i < 200; i++)
        {
            StreamStatus status = cluster.Status(member);
            if (holds(status))
            {
                return status;
            }

            Write(cluster, 1);
            cluster.Advance(TimeSpan.FromMilliseconds(250));
        }

        Assert.Fail($"not in time: {cluster.Status(member)}");
        return null!;
    }

    /// <summary>Status, log and guide have the same words.</summary>
    private static void Tells(LocalCluster cluster, StreamStatus status, string words)
    {
        Assert.Contains(words, status.HealthReason, StringComparison.Ordinal);
        Assert.Contains(words, Guide, StringComparison.Ordinal);
        Until(cluster, status.Node, _ => cluster.Trace.Lines.Any(IsWarning));

        bool IsWarning(string line) => line.Contains("Warning", StringComparison.Ordinal) && line.Contains(words, StringComparison.Ordinal);
    }

    /// <summary>The way out that the guide names.</summary>
    private static void ComesBack(LocalCluster cluster, NodeId member)
    {
        Assert.IsType<MembershipCommitted>(cluster.RemoveMember(member));
        cluster.Wipe(member);
        cluster.Restart(member);
        Assert.IsType<MembershipCommitted>(cluster.AddMember(member));
        cluster.AssertAllAppliedEqual();
        cluster.AssertNoAcknowledgedWriteLost();
        Assert.True(cluster.Status(member).IsReady);
    }
}
