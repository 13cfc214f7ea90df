using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Api.Operations;

/// <summary>Members come and go, and leadership is transferred. One test connects a new node over real sockets.</summary>
[Trait("Tier", "Quick")]
public sealed class MembershipSpec
{
    private const string Patient = "catch-up-timeout = 10s";

    [Fact]
    public void Stream_must_grow_from_three_to_five_and_shrink_again()
    {
        using VirtualCluster cluster = new(Patient);
        VirtualNode leader = cluster.Leader();
        for (int i = 0; i < 20; i++)
        {
            leader.Write($"before-{i}");
        }

        for (int i = 0; i < 2; i++)
        {
            Member member = cluster.StartJoining();
            MembershipCommitted grown = Committed(l => l.AddMemberAsync(member), cluster);
            Assert.Contains(member.Id, grown.Membership.Voters);
        }

        cluster[new NodeId(5)].Write("from a new member");
        cluster.Converged();
        foreach (VirtualNode node in cluster.Nodes)
        {
            Assert.Equal(21, node.Machine.Applied.Count);
            Assert.Equal(5, node.Status().Membership.Voters.Length);
            Assert.Equal(0, node.Streams.Traffic.BadFrames);
        }

        foreach (uint id in (uint[])[1, 2])
        {
            MembershipCommitted shrunk = Committed(l => l.RemoveMemberAsync(new NodeId(id)), cluster);
            Assert.DoesNotContain(new NodeId(id), shrunk.Membership.Voters);
            cluster.Stop(new NodeId(id));
        }

        cluster.Leader().Write("without the first two");
        cluster.Converged();
        Assert.All(cluster.Nodes, n => Assert.Equal("without the first two", n.Machine.Applied.Last()));
    }

    [Fact]
    public async Task Dead_node_must_be_replaced_while_the_stream_serves()
    {
        await using TestCluster cluster = await TestCluster.StartRemotingAsync(settings: ConfigurationFactory.ParseString(Patient));
        TestNode follower = await cluster.Follower();
        NodeId dead = follower.Stream.NodeId;
        await cluster.Stop(dead);
        Member fresh = await cluster.StartJoining(4);
        ImmutableArray<Member> wanted = [.. cluster.Members.Where(m => m.Id != dead), fresh];

        MembershipCommitted changed = Assert.IsType<MembershipCommitted>(
            await Poll.UntilAsync(async () => await (await cluster.Leader()).Stream.ChangeMembersAsync(wanted), IsFinal));

        Assert.Equal(wanted.Select(m => m.Id), changed.Membership.Members.Select(m => m.Id));
        await cluster[fresh.Id].Write("replaced");
        await cluster.Converged();
        Assert.Equal("replaced", cluster[fresh.Id].Machine.Applied.Last());
    }

    [Fact]
    public void Removed_leader_must_hand_over_and_do_no_harm()
    {
        using VirtualCluster cluster = new(Patient);
        VirtualNode old = cluster.Leader();
        NodeId removed = old.Id;

        Committed(l => l.RemoveMemberAsync(removed), cluster);

        StreamStatus after = old.Until(s => s.Role == Role.Follower);
        Assert.DoesNotContain(removed, after.Membership.Voters);
        VirtualNode[] rest = [.. cluster.Nodes.Where(n => n != old)];
        rest[0].Until(s => !s.Leader.IsNone && s.Leader != removed);
        rest[0].Write("after the handover");

        // Longer than its longest election timeout: it asks nobody for a vote.
        cluster.Advance(TimeSpan.FromMilliseconds(2500));
        StreamStatus later = old.Status();
        Assert.Equal((Role.Follower, after.Term), (later.Role, later.Term));
        Assert.All(rest.Select(n => n.Until(s => !s.Leader.IsNone)).ToArray(), s => Assert.NotEqual(removed, s.Leader));
    }

    [Fact]
    public void New_member_that_is_not_there_must_be_taken_out_again()
    {
        using VirtualCluster cluster = new("catch-up-timeout = 1s");
        VirtualNode leader = cluster.Leader();
        Member ghost = cluster.StartJoining();
        cluster.Stop(ghost.Id);

        MembershipNotChanged refused = Assert.IsType<MembershipNotChanged>(cluster.Wait(leader.Stream.AddMemberAsync(ghost)));

        Assert.Equal(ChangeRefusal.DidNotCatchUp, refused.Refusal);
        StreamStatus status = leader.Until(s => s.Membership.Members.Length == 3);
        Assert.Null(status.Membership.Find(ghost.Id));
        leader.Write("still serving");
    }

    [Fact]
    public void Follower_must_name_the_leader_that_can_change_the_membership()
    {
        using VirtualCluster cluster = new();
        VirtualNode follower = cluster.Follower();
        VirtualNode leader = cluster.Leader();

        MembershipNotChanged refused = Assert.IsType<MembershipNotChanged>(cluster.Wait(follower.Stream.RemoveMemberAsync(new NodeId(1))));

        Assert.Equal((ChangeRefusal.NotLeader, leader.Id), (refused.Refusal, refused.Leader));
        Assert.Equal(cluster.Members.Single(m => m.Id == refused.Leader).Address, refused.LeaderAddress);
    }

    [Fact]
    public void Leadership_must_change_hands_under_load_without_losing_an_acknowledged_write()
    {
        using VirtualCluster cluster = new();
        VirtualNode leader = cluster.Leader();
        List<Task<ProposalAnswer>> writes = [];
        Cancelable load = new(leader.System.Scheduler);
        leader.System.Scheduler.Advanced.ScheduleRepeatedly(
            TimeSpan.Zero,
            TimeSpan.FromMilliseconds(0.5),
            () => writes.Add(cluster.Nodes.ElementAt(writes.Count % 3).BeginPropose($"w-{writes.Count}")),
            load);

        for (int round = 0; round < 4; round++)
        {
            leader = cluster.Leader();
            NodeId target = cluster.Nodes.First(n => n != leader).Id;
            TransferAnswer answer = cluster.Wait(
                leader.Stream.TransferLeadershipAsync(round == 3 ? NodeId.None : target, TimeSpan.FromSeconds(30)));
            LeadershipTransferred done = Assert.IsType<LeadershipTransferred>(answer);
            Assert.True(round == 3 || done.Leader == target, $"{done}, wanted {target}");
        }

        cluster.Advance(TimeSpan.FromMilliseconds(50));
        load.Cancel();
        ProposalAnswer[] answers = cluster.WaitAll(writes);
        HashSet<string> acknowledged = [.. answers.Index().Where(a => a.Item is ProposalCommitted).Select(a => $"w-{a.Index}")];
        cluster.Converged();
        Assert.True(acknowledged.Count >= 50, $"{acknowledged.Count} of {answers.Length} acknowledged");
        Assert.All(cluster.Nodes, n => Assert.Subset(n.Machine.Applied.ToHashSet(), acknowledged));
        Assert.All(cluster.Nodes, n => Assert.Equal(n.Machine.Applied.Count, n.Machine.Applied.Distinct().Count()));
    }

    [Fact]
    public void Membership_must_survive_a_restart_and_overrule_the_definition()
    {
        using VirtualCluster cluster = new(Patient);
        VirtualNode leader = cluster.Leader();
        NodeId removed = cluster.Nodes.First(n => n != leader).Id;
        NodeId other = cluster.Nodes.First(n => n != leader && n.Id != removed).Id;
        Committed(l => l.RemoveMemberAsync(removed), cluster);
        cluster.Stop(removed);
        cluster.Stop(other);

        VirtualNode back = cluster.Start(other);

        StreamStatus status = back.Until(s => !s.Leader.IsNone);
        Assert.Equal(2, status.Membership.Voters.Length);
        back.Write("two are a stream");
    }

    private static MembershipCommitted Committed(Func<RaftStream, Task<MembershipAnswer>> change, VirtualCluster cluster) =>
        Assert.IsType<MembershipCommitted>(cluster.Until(() => cluster.Wait(change(cluster.Leader().Stream)), IsFinal));

    private static bool IsFinal(MembershipAnswer answer) => answer is not (MembershipOutcomeUnknown
        or MembershipNotChanged { Refusal: ChangeRefusal.NotLeader or ChangeRefusal.NotReady or ChangeRefusal.Busy });
}
