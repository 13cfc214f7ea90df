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

        ResolverView view = ViewOf(
            judge, [.. Enumerable.Range(1, nodes)], VotersAt(Enumerable.Range(1, voters)), (a, b) => links.Overlaps([(a, b), (b, a)]));

        Assert.Equal(kept, string.Concat(Numbers(Decision.Of(view).Survivors ?? Nodes())));
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(2, true)]
    [InlineData(3, true)]
    [InlineData(4, true)]
    [InlineData(5, false)]
    [Trait("Tier", "Full")]
    public void Every_matrix_of_links_must_leave_a_connected_quorum_if_it_has_one_whichever_nodes_vote(int size, bool isDirected)
    {
        for (int voters = 1; voters < 1 << size; voters++)
        {
            CheckAllMatrices(size, Subset([.. Enumerable.Range(1, size)], voters), isDirected);
        }
    }

    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    [Trait("Tier", "Extended")]
    public void So_must_every_matrix_of_five_nodes_in_which_links_fail_in_one_direction(int voters) =>
        CheckAllMatrices(5, [.. Enumerable.Range(1, voters)], isDirected: true);

    [Fact]
    public void A_voter_without_a_leader_must_not_decide_and_another_node_only_for_a_quorum_that_rejoins()
    {
        ResolverView voter = ViewOf(1, [1, 2, 3], VotersAt(1, 2, 3), (a, b) => a == 3 || b == 3);
        ResolverView other = ViewOf(4, [3, 4], VotersAt(1, 2, 3), (_, _) => true);
        ResolverView[] views =
            [voter, voter with { HasLeader = false }, other with { Rejoining = [At(1)] }, other with { Rejoining = [At(1), At(2)] }];

        Assert.Equal([true, false, false, true], views.Select(view => Decision.Of(view).DownsOthers));
    }

    [Fact]
    public void A_node_that_joins_over_a_broken_link_must_not_displace_one_that_serves()
    {
        ResolverView view = ViewOf(3, [1, 2, 3], VotersAt(1, 2, 3), (a, b) => a + b == 3) with { Joining = [At(1)] };

        Assert.Equal([2, 3], Numbers(Decision.Of(view).Survivors!));
    }

    [Fact]
    public void A_quarantined_voter_must_down_itself_only_if_the_others_run_and_have_a_quorum()
    {
        ResolverView alone = ViewOf(1, [1, 2, 3], VotersAt(1, 2, 3), (_, _) => true);
        ResolverView[] views = [alone, alone with { Undecided = [At(2)] }, alone with { Undecided = [At(2), At(3)] }];

        Assert.Equal([false, false, true], views.Select(view => Decision.Of(view).DownsItself));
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
    [InlineData("inside 17")]
    [InlineData("outside 17")]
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

    private static int[] Numbers(IEnumerable<Address> nodes) => [.. nodes.Select(node => node.Port!.Value).Order()];

    private static T[] Subset<T>(T[] all, int bits) => [.. all.Where((_, bit) => ((bits >> bit) & 1) == 1)];

    private static Voters VotersAt(params IEnumerable<int> nodes) => new(new StreamMembership([.. Members(nodes)]), At(1));

    /// <summary>Whichever node gets the lock, it keeps a connected majority. And one of them wants the lock if there is any.</summary>
    private static void CheckAllMatrices(int size, int[] voters, bool isDirected)
    {
        int[] nodes = [.. Enumerable.Range(1, size)];
        Voters quorum = VotersAt(voters);
        (int, int)[] links = [.. from a in nodes from b in nodes where isDirected ? a != b : a < b select (a, b)];
        int[][] groups = [.. Enumerable.Range(0, 1 << voters.Length).Select(bits => Subset(voters, bits))];
        for (int pattern = 0; pattern < 1 << links.Length; pattern++)
        {
            HashSet<(int, int)> broken = [.. Subset(links, pattern)];
            Decision[] decisions = [.. nodes.Select(judge => Decision.Of(ViewOf(judge, nodes, quorum, Misses)))];
            int[][] kept = [.. decisions.Where(decision => decision.DownsOthers).Select(decision => Numbers(decision.Survivors!))];
            if (!kept.All(CanServe) || groups.Any(CanServe) != kept.Length > 0 || decisions.Any(decision => decision.DownsItself))
            {
                Assert.Fail($"Voters {string.Concat(voters)} without {string.Concat(broken)} keep "
                    + $"[{string.Join(" or ", kept.Select(group => string.Concat(group)))}].");
            }

            bool Misses(int a, int b) => broken.Contains((a, b)) || (!isDirected && broken.Contains((b, a)));

            bool CanServe(int[] group) => 2 * group.Count(voters.Contains) > voters.Length && !group.Any(a => group.Any(b => Misses(a, b)));
        }
    }

    /// <summary>A report passes a link that works for either end, and is relayed once, to those whom the relay does not miss.</summary>
    private static ResolverView ViewOf(int judge, int[] nodes, Voters voters, Func<int, int, bool> misses)
    {
        Dictionary<Address, IReadOnlySet<Address>> reports = nodes
            .Where(node => nodes.Any(relay => (Reaches(node, relay) || Reaches(relay, node)) && Reaches(relay, judge)))
            .ToDictionary(At, IReadOnlySet<Address> (node) => Nodes(nodes.Where(other => !Reaches(node, other))));
        bool isVoter = voters.Addresses.Contains(At(judge));
        return new ResolverView(At(judge), Nodes(nodes), reports, voters) { HasMember = isVoter, HasLeader = isVoter };

        bool Reaches(int a, int b) => a == b || !misses(a, b);
    }
}
