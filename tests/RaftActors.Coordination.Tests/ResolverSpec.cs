using Akka.Actor;
using RaftActors.Coordination.Downing;
using RaftActors.Tests.Shared;

namespace RaftActors.Coordination.Tests;

/// <summary>Whom the split brain resolver keeps, and what its nodes tell each other.</summary>
[Trait("Tier", "Quick")]
public sealed class ResolverSpec
{
    /// <param name="voters">The nodes from 1 to this number.</param>
    /// <param name="nodes">The size of the cluster.</param>
    /// <param name="broken">The broken links.</param>
    /// <param name="judge">The node that decides. It has the reports of all that it reaches directly or through one other.</param>
    /// <param name="kept">Empty if it has to wait.</param>
    [Theory]
    [InlineData(3, 5, "21 24 25 31 34 35", 2, "23")]
    [InlineData(3, 5, "21 24 25 31 34 35", 1, "")]
    [InlineData(3, 3, "12", 2, "13")]
    [InlineData(3, 3, "12 13 23", 1, "")]
    [InlineData(3, 5, "12 23", 2, "1345")]
    [InlineData(3, 5, "14", 1, "1235")]
    [InlineData(3, 6, "14 15 16", 1, "23456")]
    [InlineData(3, 6, "14 15 16 24 25 26", 3, "123")]
    [InlineData(5, 5, "12 34", 5, "135")]
    [InlineData(5, 5, "23 24 25 34 35 45", 1, "")]
    public void It_must_keep_the_most_nodes_that_reach_each_other_and_have_a_quorum(
        int voters, int nodes, string broken, int judge, string kept)
    {
        HashSet<(int, int)> links = [.. broken.Split(' ').Select(link => (link[0] - '0', link[1] - '0'))];

        Assert.Equal(kept, string.Concat(Survivors(voters, nodes, links, judge) ?? []));
    }

    [Fact]
    public void It_must_find_connected_survivors_with_a_majority_for_all_broken_links_of_five_nodes_that_leave_any()
    {
        (int A, int B)[] all = [.. from a in Enumerable.Range(1, 5) from b in Enumerable.Range(a + 1, 5 - a) select (a, b)];
        for (int pattern = 0; pattern < 1 << all.Length; pattern++)
        {
            HashSet<(int A, int B)> broken = [.. all.Where((_, bit) => ((pattern >> bit) & 1) == 1)];
            int[][] decisions =
                [.. Enumerable.Range(1, 3).Select(judge => Survivors(3, 5, broken, judge) is { } kept && kept.Contains(judge) ? kept : [])];

            Assert.Equal(broken.Count(link => link.B <= 3) < 3, decisions.Any(kept => kept.Length > 0));
            Assert.All(decisions.Where(kept => kept.Length > 0), kept =>
            {
                Assert.True(kept.Count(node => node <= 3) >= 2);
                Assert.DoesNotContain(broken, link => kept.Contains(link.A) && kept.Contains(link.B));
            });
        }
    }

    [Fact]
    public void A_quorum_must_follow_the_rules_of_both_halves_of_a_membership_change()
    {
        Voters joint = new(new StreamMembership([.. Members(1, 4, 5)], [.. Members(1, 2, 3)]), At(1));
        Voters flexible = new(new StreamMembership([.. Members(1, 2, 3, 4, 5)], quorum: new() { Commit = 2, Election = 4 }), At(1));

        Assert.True(joint.IsQuorum(Nodes(1, 2, 4)));
        Assert.False(joint.IsQuorum(Nodes(1, 4, 5)) || joint.IsQuorum(Nodes(1, 2, 3)));
        Assert.True(flexible.IsQuorum(Nodes(1, 2, 3, 4)));
        Assert.False(flexible.IsQuorum(Nodes(1, 2, 3)));
        Assert.False(new Voters(StreamMembership.Empty, At(1)).IsQuorum(Nodes(1)));
    }

    [Theory]
    [InlineData("missed akka.tcp://app@host:1 akka.tcp://app@host:2 akka.tcp://app@host:3")]
    [InlineData("missed akka.tcp://app@host:1")]
    [InlineData("member? -17")]
    [InlineData("removed 17")]
    [InlineData("undecided")]
    [InlineData("voter")]
    public void Messages_must_keep_their_format(string text) => Assert.Equal(text, ResolverMessage.Decode(text)!.Encode());

    [Theory]
    [InlineData("")]
    [InlineData("missed")]
    [InlineData("missed nowhere")]
    [InlineData("removed many")]
    [InlineData("later 1 2")]
    public void Other_messages_must_be_ignored(string text) => Assert.Null(ResolverMessage.Decode(text));

    private static Address At(int node) => new("akka.tcp", InProcessCluster.SystemName, "host", node);

    private static HashSet<Address> Nodes(params IEnumerable<int> nodes) => [.. nodes.Select(At)];

    private static IEnumerable<Member> Members(params IEnumerable<int> nodes) =>
        nodes.Select(node => new Member(new NodeId((uint)node), MemberKind.Voter, $"host:{node}"));

    private static int[]? Survivors(int voters, int size, HashSet<(int, int)> broken, int judge)
    {
        int[] nodes = [.. Enumerable.Range(1, size)];
        Voters quorum = new(new StreamMembership([.. Members(nodes[..voters])]), At(judge));
        Connectivity links = new(Nodes(nodes), nodes
            .Where(node => nodes.Any(relay => Reaches(judge, relay) && Reaches(relay, node)))
            .ToDictionary(At, IReadOnlySet<Address> (node) => Nodes(nodes.Where(other => !Reaches(node, other)))));
        return links.Survivors(quorum.Addresses, quorum.IsQuorum)?.Select(node => node.Port!.Value).Order().ToArray();

        bool Reaches(int a, int b) => !broken.Contains((a, b)) && !broken.Contains((b, a));
    }
}
