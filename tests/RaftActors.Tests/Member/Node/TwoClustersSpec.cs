using System.Collections.Immutable;
using System.Text;
using Akka.Configuration;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Members.Node;

/// <summary>
/// Cluster A has members 1, 2 and 3. The machine of member 3 is gone, and its address goes to a new cluster B with members 3, 4 and 5 and
/// the same stream id. The two must never mix.
/// </summary>
[Trait("Tier", "Quick")]
public sealed class TwoClustersSpec
{
    private static readonly Config InMemory = ConfigurationFactory.ParseString(
        "akka.persistence.journal.plugin = akka.persistence.journal.inmem");
    private static readonly Config Brief = ConfigurationFactory.ParseString(
        "election-timeout-min = 1s, election-timeout-max = 2s, stop-timeout = 200ms");

    [Fact]
    public async Task New_cluster_at_the_address_of_a_lost_member_must_go_its_own_way()
    {
        await using TestCluster a = await TestCluster.StartRemotingAsync(InMemory, brief: true);
        await Write(await a.Leader(), "a1");
        await a.Converged();
        Member gone = a.Members[2];
        await a.Stop(gone.Id);
        TestNode leaderOfA = await a.Leader();

        // The leader of A goes on speaking to the address of its member 3, in a higher term than any of B's.
        await leaderOfA.Stream.StepDownAsync();
        ImmutableArray<Member> ofB = [gone, a.Voter(4), a.Voter(5)];
        TestNode three = await Start(a, ofB, 0);
        await a.Leader();
        RaftStreams atThree = RaftStreams.Get(three.System);
        long received = atThree.Traffic.FramesReceived;
        await Poll.UntilAsync(() => atThree.Traffic.FramesReceived >= received + 3);
        Assert.NotEqual(new NodeId(1), (await three.Stream.GetStatusAsync()).Leader);
        Assert.NotEqual(new NodeId(2), (await three.Stream.GetStatusAsync()).Leader);

        TestNode four = await Start(a, ofB, 1);
        TestNode five = await Start(a, ofB, 2);
        StreamStatus formed = await three.Until(s => s.Identity.IsGiven && ofB.Any(m => m.Id == s.Leader));
        await Write(three, "b1");
        await Write(await a.Leader(), "a2");
        await a.Converged();
        await Task.WhenAll(new[] { three, four, five }.Select(n => n.Until(_ => n.Machine.Applied.SequenceEqual(["b1"]))));
        Assert.All(a.Nodes, n => Assert.DoesNotContain("b1", n.Machine.Applied));
        StreamStatus statusOfA = await (await a.Leader()).Stream.GetStatusAsync();
        Assert.True(statusOfA.Identity.IsGiven);
        Assert.NotEqual(statusOfA.Identity, formed.Identity);

        // B's node is nobody for A: with one member of its own left, A has no quorum.
        TestNode last = await a.Leader();
        await a.Stop(a.Nodes.First(n => n != last).Stream.NodeId);
        await last.Until(s => s.Role != Role.Leader);
        await Write(three, "b2");
        Assert.Equal(["a1", "a2"], last.Machine.Applied);
    }

    // In a session, because with these election timeouts a pause of the process can depose the leader during the write.
    private static async Task Write(TestNode node, string text)
    {
        await using RaftSession session = await node.Stream.OpenSessionAsync();
        Assert.IsType<ProposalCommitted>(await session.ProposeAsync(Encoding.UTF8.GetBytes(text)));
    }

    private static Task<TestNode> Start(TestCluster site, ImmutableArray<Member> members, int which) =>
        TestNode.StartAsync(site.StartSystem(members[which].Id), site.Stream, members[which].Id, members, Brief);
}
