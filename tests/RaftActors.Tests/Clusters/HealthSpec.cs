using RaftActors.Tests.Support;

namespace RaftActors.Tests.Clusters;

/// <summary>A member that takes no part says so in its status and to its clients.</summary>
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
