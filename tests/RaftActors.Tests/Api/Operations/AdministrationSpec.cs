using Akka.Configuration;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Api.Operations;

/// <summary>Operators over remoting: what they may ask, and that they can be kept out.</summary>
[Trait("Tier", "Quick")]
public sealed class AdministrationSpec
{
    private static readonly TimeSpan Wait = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task Request_to_any_node_must_reach_the_leader()
    {
        await using TestCluster cluster = await TestCluster.StartRemotingAsync();
        TestNode follower = await cluster.Follower();
        string address = cluster.Members.Single(m => m.Id == follower.Stream.NodeId).Address;
        RaftAdmin admin = new(follower.System);

        IStreamOperator stream = admin.OperatorAt(address, "tests", cluster.Stream, Wait);

        MembershipChange demotion = new MembershipChange.ChangeKind(follower.Stream.NodeId, MemberKind.Learner, 3);
        MembershipCommitted demoted = Assert.IsType<MembershipCommitted>(await stream.ChangeMembershipAsync(demotion));
        Member member = (await follower.Until(s => s.Membership.Learners.Length == 1)).Membership.Find(follower.Stream.NodeId)!;
        Assert.Equal((MemberKind.Learner, 3), (member.Kind, member.Priority));
        Assert.Equal(member, demoted.Membership.Find(member.Id));

        LeadershipNotTransferred refused = Assert.IsType<LeadershipNotTransferred>(
            await stream.TransferLeadershipAsync(follower.Stream.NodeId));
        Assert.Equal(TransferOutcome.NoTarget, refused.Outcome);
        Assert.IsType<MembershipCommitted>(await stream.ChangeMembershipAsync(new MembershipChange.Remove(follower.Stream.NodeId)));
    }

    [Fact]
    public async Task Member_that_does_not_lead_must_have_the_leader_do_what_only_that_can()
    {
        await using TestCluster cluster = await TestCluster.StartRemotingAsync();
        TestNode follower = await cluster.Follower();
        NodeId leader = (await follower.Stream.GetStatusAsync()).Leader;
        NodeId other = cluster.Members.Select(m => m.Id).First(id => id != follower.Stream.NodeId && id != leader);
        IStreamOperator stream = new RaftAdmin(follower.System).OperatorOf(follower.Stream);

        Assert.Equal(
            new ReplicationPaused(other, TimeSpan.FromSeconds(2)), await stream.PauseReplicationAsync(other, TimeSpan.FromSeconds(2)));
        Assert.Equal(
            PauseOutcome.UnknownPeer, Assert.IsType<ReplicationNotPaused>(
                await stream.PauseReplicationAsync(new NodeId(99), default)).Outcome);
        Assert.IsType<ReplicationPaused>(await stream.PauseReplicationAsync(other, TimeSpan.Zero));
        Assert.Equal(other, Assert.IsType<LeadershipTransferred>(await stream.TransferLeadershipAsync(other, Wait)).Leader);
    }

    [Fact]
    public async Task Leader_must_step_down_when_an_operator_asks_it()
    {
        await using TestCluster cluster = await TestCluster.StartRemotingAsync();
        TestNode leader = await cluster.Leader();
        Term term = (await leader.Stream.GetStatusAsync()).Term;
        string address = cluster.Members.Single(m => m.Id == leader.Stream.NodeId).Address;
        RaftAdmin admin = new(cluster.Nodes.First(n => n != leader).System);

        await admin.OperatorAt(address, "tests", cluster.Stream, Wait).StepDownAsync();

        await leader.Until(s => s.Term > term);
    }

    [Fact]
    public async Task Read_only_mode_must_be_of_the_node_that_is_asked()
    {
        await using TestCluster cluster = await TestCluster.StartRemotingAsync();
        TestNode leader = await cluster.Leader();
        TestNode follower = cluster.Nodes.First(n => n != leader);
        RaftAdmin admin = new(follower.System);
        IStreamOperator At(TestNode node) =>
            admin.OperatorAt(cluster.Members.Single(m => m.Id == node.Stream.NodeId).Address, "tests", cluster.Stream, Wait);

        await At(follower).EnterReadOnlyModeAsync();
        Assert.Equal((true, false), ((await follower.Stream.GetStatusAsync()).IsReadOnly, (await leader.Stream.GetStatusAsync()).IsReadOnly));
        Assert.IsType<ProposalCommitted>(await follower.Propose("one"));

        await At(leader).EnterReadOnlyModeAsync();
        Assert.Equal(RefusalCode.ReadOnly, Assert.IsType<ProposalRefused>(await follower.Propose("two")).Code);
        await At(leader).LeaveReadOnlyModeAsync();
        Assert.IsType<ProposalCommitted>(await follower.Propose("three"));
    }

    [Fact]
    public async Task Snapshot_must_be_taken_by_the_node_that_is_asked_or_refused_with_the_reason()
    {
        await using TestCluster cluster = await TestCluster.StartRemotingAsync(
            ConfigurationFactory.ParseString("raft-actors.journal.snapshot-plugin = akka.persistence.snapshot-store.inmem"));
        TestNode leader = await cluster.Leader();
        TestNode follower = cluster.Nodes.First(n => n != leader);
        await leader.Write("one");
        string address = cluster.Members.Single(m => m.Id == follower.Stream.NodeId).Address;

        IStreamOperator stream = new RaftAdmin(leader.System).OperatorAt(address, "tests", cluster.Stream, Wait);
        SnapshotAnswer answer = await stream.TakeSnapshotAsync();

        LogIndex covered = (await follower.Stream.GetStatusAsync()).SnapshotIndex;
        Assert.Equal(new SnapshotCompleted(covered), answer);
        Assert.True(covered > LogIndex.Zero);
        LogNotTruncated refused = Assert.IsType<LogNotTruncated>(await stream.TruncateLogAsync(covered.Next.Next));
        Assert.Equal(covered.Next, refused.Highest);
        Assert.IsType<LogTruncated>(await stream.TruncateLogAsync(covered.Next));
        Assert.Equal(LogIndex.Zero, (await leader.Stream.GetStatusAsync()).SnapshotIndex);
    }

    [Fact]
    public async Task Node_must_refuse_operators_when_told_to_but_tell_its_status()
    {
        await using TestCluster cluster = await TestCluster.StartRemotingAsync(ConfigurationFactory.ParseString("raft-actors.administration.enabled = off"));
        TestNode leader = await cluster.Leader();
        string address = cluster.Members.Single(m => m.Id == leader.Stream.NodeId).Address;
        RaftAdmin admin = new(cluster.Nodes.First(n => n != leader).System);

        NodeUnreachableException refused = await Assert.ThrowsAsync<NodeUnreachableException>(
            () => admin.OperatorAt(address, "tests", cluster.Stream, Wait).StepDownAsync());

        Assert.Contains("raft-actors.administration.enabled", refused.Message, StringComparison.Ordinal);
        Assert.True(refused.HasAnswered);
        Assert.Single(await admin.GetStatusAsync(address, "tests", Wait));
        Assert.Equal(Role.Leader, (await leader.Stream.GetStatusAsync()).Role);
    }

    [Theory]
    [InlineData("nonsense")]
    [InlineData("")]
    [InlineData("elect")]
    [InlineData("elect {0} now")]
    [InlineData("status x")]
    [InlineData("catalogs")]
    [InlineData("drain 16777216 2")]
    [InlineData("finalize within 0")]
    [InlineData("relay 1000 relay 1000 elect {0}")]
    [InlineData("member-add 1")]
    [InlineData("member-add {0} 4 king 127.0.0.1:1 0 1000")]
    [InlineData("member-remove {0} 0 1000")]
    [InlineData("transfer {0} 1 -5")]
    [InlineData("transfer 999999 1 5")]
    [InlineData("read-only {0} perhaps")]
    public void Request_that_makes_no_sense_must_be_refused(string verb)
    {
        using VirtualCluster cluster = new();
        VirtualNode leader = cluster.Leader();
        string request = string.Format(System.Globalization.CultureInfo.InvariantCulture, verb, cluster.Stream);

        Administration.AdminReply reply = leader.Ask<Administration.AdminReply>(
            leader.Streams.Supervisor, new Administration.AdminRequest(request));

        Assert.False(reply.Accepted);
    }
}
