using RaftActors.Tests.Support;

namespace RaftActors.Tests.Members.Node.Health;

/// <summary>A member that takes no part says so in its status and to its clients.</summary>
[Trait("Tier", "Quick")]
public sealed class HealthSpec
{
    [Fact]
    public void Member_that_was_removed_is_not_ready_and_tells_its_clients_why()
    {
        using VirtualCluster cluster = new();
        VirtualNode leader = cluster.Leader();
        VirtualNode removed = cluster.Follower();
        removed.Until(s => s is { Health: StreamHealth.Healthy, IsReady: true, HealthReason: null });

        Assert.IsType<MembershipCommitted>(cluster.Wait(leader.Stream.RemoveMemberAsync(removed.Id)));

        StreamStatus status = removed.Until(s => s.Health == StreamHealth.Removed);
        Assert.False(status.IsReady);
        Assert.Contains("was removed", status.HealthReason, StringComparison.Ordinal);
        Assert.Null(status.FailureReason);
        Assert.Contains("\"health\":\"removed\"", StreamStatusJson.Write(status), StringComparison.Ordinal);
        Assert.Contains(
            "was removed", Assert.IsType<ReadFailed>(cluster.Wait(removed.Stream.ReadBarrierAsync())).Reason, StringComparison.Ordinal);
        removed.Until(s => s.Leader.IsNone);
        Assert.Contains("was removed", Assert.IsType<NotLeader>(removed.Propose("one")).Reason, StringComparison.Ordinal);
        Assert.True(leader.Status().IsReady);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Restarted_member_is_not_ready_before_it_has_applied_what_was_committed(int members)
    {
        using VirtualCluster cluster = new(members: members);
        LogIndex committed = cluster.Leader().Write("before").Index;
        cluster.Converged();
        NodeId[] all = [.. cluster.Nodes.Select(n => n.Id)];
        Array.ForEach(all, cluster.Stop);
        VirtualNode[] nodes = [.. all.Select(cluster.Start)];

        // Every step is looked at: the window was a few milliseconds wide on a short log.
        bool[] isReady = new bool[members];
        while (!isReady.All(ready => ready))
        {
            for (int i = 0; i < members; i++)
            {
                StreamStatus status = nodes[i].Status();
                isReady[i] = status.IsReady;
                Assert.False(status.IsReady && status.AppliedIndex < committed, $"ready at {status.AppliedIndex} of {committed}");
            }

            Assert.InRange(cluster.Local.Now, TimeSpan.Zero, TimeSpan.FromSeconds(30));
            cluster.Advance(TimeSpan.FromMilliseconds(nodes.Any(n => n.Status().Role != Role.Follower) ? 0.1 : 1));
        }
    }

    [Fact]
    public void Member_whose_replay_fails_is_never_ready()
    {
        bool isSecondStart = false;
        using VirtualCluster cluster = new(prepare: machine => machine.FailOn = isSecondStart ? "last" : null);
        VirtualNode leader = cluster.Leader();
        NodeId follower = cluster.Follower().Id;
        leader.Write("first");
        leader.Write("last");
        isSecondStart = true;
        VirtualNode restarted = cluster.Restart(follower);

        for (StreamStatus status = restarted.Status(); status.Health != StreamHealth.Failed; status = restarted.Status())
        {
            Assert.False(status.IsReady);
            Assert.InRange(cluster.Local.Now, TimeSpan.Zero, TimeSpan.FromSeconds(10));
            cluster.Advance(TimeSpan.FromMilliseconds(0.1));
        }
    }

    [Fact]
    public void Member_that_is_far_behind_a_leader_that_it_meets_catches_up_before_it_is_ready()
    {
        using VirtualCluster cluster = new("catch-up-margin = 5, client-timeout = 1s");
        VirtualNode leader = cluster.Leader();
        VirtualNode late = cluster.Follower();
        VirtualNode next = cluster.Nodes.Single(n => n != leader && n != late);
        late.BlockStateMachine();
        for (int i = 0; i < 20; i++)
        {
            leader.Write($"entry {i}");
        }

        next.Until(s => s.CommitIndex.Value >= 20);
        Assert.IsType<LeadershipTransferred>(cluster.Wait(leader.Stream.TransferLeadershipAsync(next.Id)));

        StreamStatus status = late.Until(s => s.Health == StreamHealth.CatchingUp);
        Assert.False(status.IsReady);
        Assert.Contains("\"health\":\"catching-up\"", StreamStatusJson.Write(status), StringComparison.Ordinal);

        late.UnblockStateMachine();

        late.Until(s => s is { Health: StreamHealth.Healthy, IsReady: true } && s.AppliedIndex.Value >= 20);
    }
}
