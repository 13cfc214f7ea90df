using System.Text;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Api.Streams;

/// <summary>What applications hear: observers, events, callbacks of the state machine.</summary>
[Trait("Tier", "Quick")]
public sealed class ObserverSpec
{
    [Fact]
    public void Observers_must_hear_writes_roles_and_leaders_in_order()
    {
        Recorder observer = null!;
        using VirtualCluster cluster = new(members: 1, observers: _ => observer = new Recorder());
        VirtualNode node = cluster.Leader();
        Assert.IsType<ProposalCommitted>(node.Propose("one", new ProposeOptions { Key = 9 }));
        node.Write("two");
        cluster.Stop(node.Id);

        List<string> heard = observer.Heard;
        Assert.Equal(["own one 9", "own two 0"], heard.Where(h => h.StartsWith("own", StringComparison.Ordinal)));
        Assert.Contains("role Candidate Leader", heard);
        Assert.Contains("leader 1", heard);
        Assert.True(heard.IndexOf("role Candidate Leader") < heard.IndexOf("own one 9"));

        // After a restart the same entries are applied again, but this member did not put them in during its new term.
        cluster.Start(node.Id).Write("three");
        Assert.Equal(["other one 9", "other two 0"], observer.Heard.Where(h => h.StartsWith("other", StringComparison.Ordinal)));
    }

    [Fact]
    public void Observer_that_throws_must_not_harm_the_stream()
    {
        using VirtualCluster cluster = new(members: 1, observers: _ => new Thrower());
        VirtualNode node = cluster.Nodes.Single();

        node.Write("one");

        Assert.Equal(StreamHealth.Healthy, node.Status().Health);
    }

    [Fact]
    public void Events_must_be_published_for_start_role_leader_commit_and_stop()
    {
        using VirtualCluster cluster = new(members: 1, system: "raft-actors.publish-commits = on");
        VirtualNode node = cluster.Leader();
        node.StopStream();
        IEnumerable<StreamEvent> events = node.Subscribe<StreamEvent>();

        node.StartStream();
        ProposalCommitted committed = node.Write("one");
        node.StopStream();

        Assert.All(events, e => Assert.Equal((cluster.Stream, node.Id), (e.Stream, e.Node)));
        Assert.IsType<StreamStopped>(events.Last());
        Assert.Single(events.OfType<StreamStarted>());
        Assert.Contains(events.OfType<StreamRoleChanged>(), e => e.Role == Role.Leader && e.Reason.Length > 0);
        Assert.Contains(events.OfType<StreamLeaderChanged>(), e => e.Leader == node.Id);
        Assert.Contains(events.OfType<StreamEntriesCommitted>(), e => e.First <= committed.Index && e.Last >= committed.Index);
    }

    [Fact]
    public void Events_and_observers_must_tell_of_memberships_snapshots_and_failures()
    {
        Recorder observer = new();
        using VirtualCluster cluster = new(members: 1, observers: _ => observer);
        VirtualNode node = cluster.Nodes.Single();
        IEnumerable<StreamEvent> events = node.Subscribe<StreamEvent>();

        node.Write("one");
        MembershipCommitted changed =
            Assert.IsType<MembershipCommitted>(cluster.Wait(node.Stream.ChangeMemberAsync(node.Id, MemberKind.Voter, priority: 3)));
        SnapshotCompleted snapshot = Assert.IsType<SnapshotCompleted>(cluster.Wait(node.Stream.TakeSnapshotAsync()));
        node.Machine.FailOn = "bomb";
        node.Propose("bomb");
        node.StopStream();

        Assert.Contains(events.OfType<StreamMembershipChanged>(), e => e.Index == changed.Index && e.Membership.Members[0].Priority == 3);
        Assert.Contains(events.OfType<StreamMembershipCommitted>(), e => e.Index == changed.Index && e.Membership.Members[0].Priority == 3);
        StreamSnapshotTaken taken = Assert.Single(events.OfType<StreamSnapshotTaken>());
        Assert.Equal(snapshot.Index, taken.Index);
        Assert.Contains("told to fail", Assert.Single(events.OfType<StreamFailed>()).Cause?.Message, StringComparison.Ordinal);
        Assert.Equal(
            ["own one 0", $"members {changed.Index}", $"snapshot {taken.Index} {taken.Bytes}", "exception told to fail on 'bomb'"],
            observer.Heard.Where(h => h.Split(' ')[0] is "own" or "members" or "snapshot" or "exception"));
    }

    [Fact]
    public void State_machines_must_be_told_whom_they_follow()
    {
        using VirtualCluster cluster = new();
        VirtualNode leader = cluster.Leader();
        VirtualNode follower = cluster.Follower();
        leader.Write("one");
        cluster.Converged();

        Assert.Equal("leader-start", leader.Machine.Calls.Last());
        Assert.Equal($"follow {leader.Id}", follower.Machine.Calls.Last());
        NodeId old = leader.Id;
        cluster.Stop(old);
        VirtualNode next = cluster.Leader();
        next.Write("two");
        cluster.Converged();
        VirtualNode still = cluster.Nodes.First(n => n != next);
        Assert.Contains($"unfollow {old}", still.Machine.Calls);
        Assert.Equal($"follow {next.Id}", still.Machine.Calls.Last());
        Assert.Equal("leader-start", next.Machine.Calls.Last());
        Assert.Equal("shutdown", leader.Machine.Calls.Last());
    }

    private sealed class Recorder : IStreamObserver
    {
        public List<string> Heard { get; } = [];

        public void OnLeaderWriteCompleted(CommittedEntry entry) => Heard.Add($"own {Encoding.UTF8.GetString(entry.Data.Span)} {entry.Key}");

        public void OnFollowerCommitted(CommittedEntry entry) => Heard.Add($"other {Encoding.UTF8.GetString(entry.Data.Span)} {entry.Key}");

        public void OnRoleChanged(Role oldRole, Role newRole, Term term) => Heard.Add($"role {oldRole} {newRole}");

        public void OnLeaderChanged(NodeId leader, Term term) => Heard.Add($"leader {leader}");

        public void OnMembershipCommitted(StreamMembership membership, LogIndex index) => Heard.Add($"members {index}");

        public void OnSnapshotTaken(LogIndex index, long bytes) => Heard.Add($"snapshot {index} {bytes}");

        public void OnException(Exception exception) => Heard.Add($"exception {exception.Message}");
    }

    private sealed class Thrower : IStreamObserver
    {
        public void OnLeaderWriteCompleted(CommittedEntry entry) => throw new InvalidOperationException("observer");

        public void OnRoleChanged(Role oldRole, Role newRole, Term term) => throw new InvalidOperationException("observer");
    }
}
