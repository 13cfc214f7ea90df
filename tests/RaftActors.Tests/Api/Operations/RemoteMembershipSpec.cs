using RaftActors.Tests.Shared;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Api.Operations;

/// <summary>An operator changes the members of a stream from a system that is not one of them.</summary>
[Trait("Tier", "Quick")]
public sealed class RemoteMembershipSpec
{
    [Fact]
    public async Task Operator_must_add_a_member_and_replace_several_at_once()
    {
        await using TestCluster cluster = await TestCluster.StartRemotingAsync();
        TestNode leader = await cluster.Leader();
        Member kept = cluster.Members.Single(member => member.Id == leader.Stream.NodeId);
        Member added = await cluster.StartJoining(4);
        await using InProcessCluster outside = new(1) { Name = "admin" };
        RaftAdmin admin = new(outside.StartSystem(1));
        IStreamOperator stream = admin.OperatorAt(kept.Address, leader.System.Name, cluster.Stream, TimeSpan.FromSeconds(30));

        MembershipAnswer grown = await stream.ChangeMembershipAsync(new MembershipChange.Add(added));
        MembershipAnswer replaced = await stream.ChangeMembershipAsync(new MembershipChange.Replace([kept, added]));

        Assert.Equal(4, Assert.IsType<MembershipCommitted>(grown).Membership.Voters.Length);
        Assert.Equal([kept.Id, added.Id], Assert.IsType<MembershipCommitted>(replaced).Membership.Voters.AsEnumerable());
    }
}
