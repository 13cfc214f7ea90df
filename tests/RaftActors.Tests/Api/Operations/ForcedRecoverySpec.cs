using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Api.Operations;

/// <summary>Forced recovery after a majority is lost, and quorums other than majorities. RaftAdmin needs real sockets.</summary>
[Trait("Tier", "Quick")]
public sealed class ForcedRecoverySpec
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task Survivor_must_go_on_alone_and_the_old_members_be_fenced_for_good()
    {
        await using TestCluster cluster = await TestCluster.StartRemotingAsync(brief: true);
        TestNode leader = await cluster.Leader();
        TestNode survivor = cluster.Nodes.First(n => n != leader);
        NodeId id = survivor.Stream.NodeId;

        // In a session, because a pause can depose the leader when election timeouts are this short.
        await using (RaftSession session = await survivor.Stream.OpenSessionAsync())
        {
            Assert.IsType<ProposalCommitted>(await session.ProposeAsync("acknowledged"u8.ToArray()));
        }

        await cluster.Converged();
        NodeId[] gone = [.. cluster.Members.Select(m => m.Id).Where(m => m != id)];
        foreach (NodeId member in gone)
        {
            await cluster.Stop(member);
        }

        await survivor.Until(s => s.Leader.IsNone);
        await using InProcessCluster outside = new(1) { Name = "admin" };
        RaftAdmin admin = new(outside.StartSystem(1));
        Dictionary<NodeId, string> survivors = new() { [id] = cluster.Members.Single(m => m.Id == id).Address };
        RecoveryPlan plan = await admin.PlanRecoveryAsync(survivors, survivor.System.Name, cluster.Stream, Patience);
        Assert.Equal(id, plan.Furthest);
        Assert.Equal(gone.Order(), plan.Excluded);

        using ForcedEvents events = new(survivor.System);
        RecoveryAnswer answer = await admin.RecoverAsync(survivors, survivor.System.Name, cluster.Stream, Patience);
        Assert.Equal(new Generation(1, id), Assert.IsType<RecoveryForcedHere>(answer).Generation);
        StreamStatus status = await survivor.Until(s => s.Role == Role.Leader && s.IsReady);
        Assert.Equal((1u, id), (status.Generation.Number, status.Generation.Origin));
        await survivor.Write("alone");
        Assert.Equal(["acknowledged", "alone"], survivor.Machine.Applied);
        Assert.Equal(status.Generation, (await events.First).Generation);

        // The old members come back with their old disks, and are a majority of the old membership.
        foreach (NodeId member in gone)
        {
            TestNode back = await cluster.Start(member);
            StreamStatus fenced = await back.Until(s => s.Health == StreamHealth.Failed);
            Assert.Contains("fenced", fenced.FailureReason, StringComparison.Ordinal);
            await cluster.Stop(member);
        }

        // A restart does not help: it is in the journal.
        await Assert.ThrowsAnyAsync<Exception>(() => cluster.Start(gone[0]));
        await survivor.Write("still");
        Assert.Equal(1u, (await survivor.Stream.GetStatusAsync()).Generation.Number);
    }

    [Fact]
    public async Task Survivor_that_came_back_elsewhere_must_stand_in_the_members_with_its_new_address()
    {
        await using TestCluster cluster = await TestCluster.StartRemotingAsync(
            settings: ConfigurationFactory.ParseString("stop-timeout = 200ms"));
        await (await cluster.Leader()).Write("acknowledged");
        await cluster.Converged();
        ImmutableArray<Member> before = cluster.Members;
        NodeId id = before[0].Id;
        foreach (Member member in cluster.Members)
        {
            await cluster.Stop(member.Id);
        }

        cluster.Move(id);
        string now = cluster.Members[0].Address;
        TestNode moved = await TestNode.StartAsync(cluster.StartSystem(id), cluster.Stream, id, before);
        await using InProcessCluster outside = new(1) { Name = "admin" };
        Dictionary<NodeId, string> survivors = new() { [id] = now };
        await new RaftAdmin(outside.StartSystem(1)).RecoverAsync(survivors, moved.System.Name, cluster.Stream, Patience);

        StreamStatus status = await moved.Until(s => s is { Role: Role.Leader, IsReady: true });
        Assert.Equal(now, Assert.Single(status.Membership.Members).Address);
        Assert.Equal(["acknowledged"], moved.Machine.Applied);
    }

    [Fact]
    public void Nothing_must_be_forced_on_a_stream_that_works()
    {
        using VirtualCluster cluster = new();
        VirtualNode follower = cluster.Follower();
        RecoveryNotForced refused = Assert.IsType<RecoveryNotForced>(cluster.Wait(follower.Stream.ForceRecoveryAsync([follower.Id])));
        Assert.Contains("nothing has to be forced", refused.Reason, StringComparison.Ordinal);
        Assert.Equal(0u, follower.Status().Generation.Number);
    }

    [Fact]
    public void Two_survivors_must_both_vote_again_and_a_restart_must_keep_the_generation()
    {
        using VirtualCluster cluster = new();
        VirtualNode leader = cluster.Leader();
        leader.Write("one");
        cluster.Converged();
        NodeId dead = leader.Id;
        VirtualNode[] rest = [.. cluster.Nodes.Where(n => n != leader)];
        cluster.Stop(dead);

        // Two of three still have a majority: take it from them by asking for three.
        VirtualNode next = cluster.Leader();
        Assert.IsType<MembershipCommitted>(cluster.Wait(next.Stream.ChangeQuorumAsync(new QuorumRule { Election = 3 })));
        cluster.Wait(next.Stream.StepDownAsync());
        foreach (VirtualNode node in rest)
        {
            node.Until(s => s.Leader.IsNone);
        }

        StreamStatus[] all = rest.Select(n => n.Status()).ToArray();
        int furthest = all[0].LastEntry.IsAtLeastAsUpToDateAs(all[1].LastEntry) ? 0 : 1;
        SurvivorReport other = new(all[1 - furthest].Node, all[1 - furthest].LastEntry, new EntryId(all[1 - furthest].CommitTerm, all[1 - furthest].CommitIndex));
        Assert.IsType<RecoveryForcedHere>(cluster.Wait(rest[furthest].Stream.ForceRecoveryAsync(rest.Select(n => n.Id), [other])));
        StreamStatus whole = rest[furthest].Until(
            s => s.Role == Role.Leader && s.IsReady && s.Membership.Voters.Length == 2 && !s.Membership.IsJoint);
        Assert.Equal([dead], whole.Membership.Recovery!.Excluded.Select(m => m.Id));
        rest[0].Write("two");
        cluster.Converged();

        NodeId restarted = rest[1 - furthest].Id;
        cluster.Stop(restarted);
        VirtualNode back = cluster.Start(restarted);
        StreamStatus status = back.Until(s => !s.Leader.IsNone);
        Assert.Equal((1u, 2), (status.Generation.Number, status.Membership.Voters.Length));
        back.Write("three");
        cluster.Converged();
    }

    [Fact]
    public void Rule_of_decision_must_be_changed_checked_and_shown()
    {
        using VirtualCluster cluster = new();
        VirtualNode leader = cluster.Leader();
        MembershipNotChanged refused = Assert.IsType<MembershipNotChanged>(
            cluster.Wait(leader.Stream.ChangeQuorumAsync(new QuorumRule { Commit = 1 })));
        Assert.Equal(ChangeRefusal.Invalid, refused.Refusal);
        Assert.Contains("above 3", refused.Reason, StringComparison.Ordinal);

        Assert.IsType<MembershipCommitted>(
            cluster.Wait(leader.Stream.ChangeMembershipAsync(new MembershipChange.ChangeKind(leader.Id, MemberKind.Voter, Group: 1))));
        MembershipCommitted changed = Assert.IsType<MembershipCommitted>(
            cluster.Wait(leader.Stream.ChangeQuorumAsync(new QuorumRule { Commit = 1, Election = 3, RequiredGroups = [1] })));
        Assert.Equal(1, changed.Membership.Quorum.Commit);
        leader.Write("one disk is enough");
        string json = StreamStatusJson.Write(leader.Status());
        Assert.Contains("\"commit_quorum\":1,\"election_quorum\":3,\"required_groups\":[1]", json, StringComparison.Ordinal);
    }

    private sealed class ForcedEvents : IDisposable
    {
        private readonly TaskCompletionSource<StreamRecoveryForced> _first = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly ActorSystem _system;
        private readonly IActorRef _listener;

        public ForcedEvents(ActorSystem system)
        {
            _system = system;
            _listener = system.ActorOf(Props.Create(() => new Listener(_first)));
            system.EventStream.Subscribe(_listener, typeof(StreamRecoveryForced));
        }

        public Task<StreamRecoveryForced> First => _first.Task.WaitAsync(Patience);

        public void Dispose() => _system.Stop(_listener);

        private sealed class Listener(TaskCompletionSource<StreamRecoveryForced> first) : UntypedActor
        {
            protected override void OnReceive(object message) => first.TrySetResult((StreamRecoveryForced)message);
        }
    }
}
