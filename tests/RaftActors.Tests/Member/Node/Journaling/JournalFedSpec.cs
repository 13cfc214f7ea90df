using RaftActors.Tests.Support;

namespace RaftActors.Tests.Members.Node.Journaling;

/// <summary>With next to no log in memory: peers, state machines and readers of single entries are served from the journal.</summary>
[Trait("Tier", "Quick")]
public sealed class JournalFedSpec
{
    private const string SmallTail =
        "in-memory-tail-entries = 2, in-memory-tail-bytes = 200, max-append-bytes = 512, max-journal-reads = 1, max-unapplied-bytes = 256";

    [Fact]
    public void Restart_must_apply_the_whole_log_again_from_the_journal()
    {
        using VirtualCluster cluster = new(SmallTail, members: 1);
        VirtualNode node = cluster.Nodes.Single();
        WriteMany(cluster, node, 0, 300);
        CommittedEntryFound old = Assert.IsType<CommittedEntryFound>(cluster.Wait(node.Stream.ReadCommittedAsync(new LogIndex(3))));
        Assert.Equal(new LogIndex(3), old.Index);
        Assert.StartsWith("w", System.Text.Encoding.UTF8.GetString(old.Data.Span), StringComparison.Ordinal);

        VirtualNode again = cluster.Restart(node.Id);
        again.Until(s => s.IsReady && s.AppliedIndex == s.LastEntry.Index);
        Assert.Equal(Enumerable.Range(0, 300).Select(i => $"w{i}").Order(), again.Machine.Applied.Order());
    }

    [Fact]
    public void Peer_that_was_away_must_be_fed_from_the_journal_while_others_go_on()
    {
        using VirtualCluster cluster = new(SmallTail);
        VirtualNode follower = cluster.Follower();
        NodeId away = follower.Id;
        cluster.Stop(away);
        VirtualNode leader = cluster.Leader();
        WriteMany(cluster, leader, 0, 400);
        cluster.Start(away);
        WriteMany(cluster, leader, 400, 100);
        cluster.Converged();
        Assert.Equal(500, cluster[away].Machine.Applied.Count);
        Assert.DoesNotContain("load", cluster[away].Machine.Calls);
    }

    [Fact]
    public void Follower_whose_state_machine_hangs_must_be_held_back_alone_and_catch_up_when_it_goes_on()
    {
        using VirtualCluster cluster = new($"{SmallTail}, max-unapplied-entries = 20");
        VirtualNode stuck = cluster.Follower();
        VirtualNode leader = cluster.Leader();
        stuck.Until(s => s.AppliedIndex == s.CommitIndex && s.CommitIndex.Value > 0);
        stuck.BlockStateMachine();
        WriteMany(cluster, leader, 0, 400);
        Assert.InRange(stuck.Status().LastEntry.Index.Value, 1, 200);
        stuck.UnblockStateMachine();
        cluster.Converged();
        Assert.Equal(400, stuck.Machine.Applied.Count);
        Assert.Equal(leader.Id, leader.Status().Leader);
    }

    [Fact]
    public void Paused_member_must_get_nothing_until_it_is_resumed()
    {
        using VirtualCluster cluster = new(SmallTail);
        VirtualNode paused = cluster.Follower();
        VirtualNode leader = cluster.Leader();
        NodeId id = paused.Id;
        WriteMany(cluster, leader, 0, 20);
        cluster.Converged();
        Assert.Equal(
            new ReplicationPaused(id, TimeSpan.FromMinutes(1)),
            cluster.Wait(leader.Stream.PauseReplicationAsync(id, TimeSpan.FromMinutes(1))));
        LogIndex before = paused.Status().LastEntry.Index;
        WriteMany(cluster, leader, 20, 100);
        StreamStatus status = paused.Status();
        Assert.Equal((before, leader.Id), (status.LastEntry.Index, status.Leader));

        Assert.Equal(new ReplicationPaused(id, TimeSpan.Zero), cluster.Wait(leader.Stream.PauseReplicationAsync(id, TimeSpan.Zero)));
        cluster.Converged();
        Assert.Equal(120, paused.Machine.Applied.Count);

        ReplicationNotPaused refused = Assert.IsType<ReplicationNotPaused>(
            cluster.Wait(paused.Stream.PauseReplicationAsync(id, TimeSpan.FromSeconds(1))));
        Assert.Equal((PauseOutcome.NotLeader, leader.Id), (refused.Outcome, refused.Leader));
    }

    private static void WriteMany(VirtualCluster cluster, VirtualNode node, int first, int count)
    {
        foreach (string[] batch in Enumerable.Range(first, count).Select(i => $"w{i}").Chunk(20))
        {
            // The small limits above refuse writes while the state machine lags; those were not appended and are sent again.
            for (string[] open = batch; open.Length > 0;)
            {
                node.Until(s => s.IsReady && s.AppliedIndex == s.CommitIndex);
                ProposalAnswer[] answers = cluster.WaitAll(open.Select(text => node.BeginPropose(text)));
                Assert.All(answers.Where(a => a is not Overloaded), a => Assert.IsType<ProposalCommitted>(a));
                open = [.. open.Where((_, i) => answers[i] is Overloaded)];
            }
        }
    }
}
