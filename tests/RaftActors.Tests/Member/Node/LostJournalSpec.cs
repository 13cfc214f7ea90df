using RaftActors.Tests.Support;

namespace RaftActors.Tests.Members.Node;

/// <summary>A node comes back with an empty journal under its old configuration.</summary>
[Trait("Tier", "Quick")]
public sealed class LostJournalSpec
{
    [Fact]
    public void Node_that_lost_its_journal_must_take_no_part_until_it_is_removed_and_added_again()
    {
        using VirtualCluster cluster = new("catch-up-timeout = 10s, heal-empty-disks = off");
        VirtualNode leader = cluster.Leader();
        leader.Write("one");
        cluster.Converged();
        Assert.All(cluster.Nodes, n => n.Until(s => s.Incarnation != 0 && s.AppliedIndex > LogIndex.Zero));
        Member lost = cluster.Members.First(m => m.Id != leader.Id);

        ulong before = cluster[lost.Id].Status().Incarnation;
        cluster.Stop(lost.Id);
        cluster.Local.Wipe(lost.Id);

        // It starts as a founding member again, not as a node that waits to be added.
        cluster.Local.MemberOf(lost.Id).Joins = false;
        cluster.Start(lost.Id);
        StreamStatus told = cluster[lost.Id].Until(s => s.HasLostJournal);
        Assert.NotEqual(before, told.Incarnation);
        Assert.Equal((StreamHealth.Failed, false), (told.Health, told.IsReady));
        Assert.Contains("lost its journal", told.FailureReason, StringComparison.Ordinal);
        cluster.Leader().Until(s => s.Peers.Any(p => p.Node == lost.Id && p.State == "AnotherIncarnation"));
        cluster.Leader().Write("two");
        Assert.Equal(LogIndex.Zero, cluster[lost.Id].Status().AppliedIndex);

        Assert.IsType<MembershipCommitted>(cluster.Wait(cluster.Leader().Stream.RemoveMemberAsync(lost.Id)));
        Assert.IsType<MembershipCommitted>(cluster.Wait(cluster.Leader().Stream.AddMemberAsync(lost)));
        cluster.Converged();
        Assert.False(cluster[lost.Id].Status().HasLostJournal);
        Assert.Equal(["one", "two"], cluster[lost.Id].Machine.Applied);
    }
}
