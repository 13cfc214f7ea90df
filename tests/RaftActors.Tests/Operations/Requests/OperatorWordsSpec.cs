using RaftActors.Internal.Operations.Nodes;

namespace RaftActors.Tests.Operations.Requests;

/// <summary>
/// Requests of operators between nodes, perhaps of two versions: what is written is read, and the words of older versions stay.
/// </summary>
[Trait("Tier", "Quick")]
public sealed class OperatorWordsSpec
{
    private static readonly Member Four = new(new NodeId(4), MemberKind.Voter, "host:4053");
    private static readonly QuorumRule Rule = new() { Commit = 2, Election = 3, RequiredGroups = [1, 7] };

    public static TheoryData<string, MembershipChange> Changes => new()
    {
        { "member-add 5 4 voter host:4053 -2 60000", new MembershipChange.Add(Four with { Priority = -2 }) },
        { "member-add 5 4 log-only host:4053 0 7 60000", new MembershipChange.Add(Four with { Kind = MemberKind.LogOnly, Group = 7 }) },
        { "member-remove 5 4 60000", new MembershipChange.Remove(new NodeId(4)) },
        { "member-remove 5 4 60000 quorum=2/3/1,7", new MembershipChange.Remove(new NodeId(4)) { Quorum = Rule } },
        { "member-change 5 4 learner - 60000", new MembershipChange.ChangeKind(new NodeId(4), MemberKind.Learner) },
        { "member-change 5 4 voter 3 2 60000", new MembershipChange.ChangeKind(new NodeId(4), MemberKind.Voter, 3, 2) },
        { "quorum 5 2 3 1,7 60000", new MembershipChange.ChangeQuorum(Rule) },
    };

    [Theory]
    [MemberData(nameof(Changes))]
    public void Changes_of_the_membership_must_be_written_and_read(string words, MembershipChange change)
    {
        Assert.Equal(words, MembershipWords.Write(new StreamId(5), change, TimeSpan.FromMinutes(1)));
        Assert.True(MembershipWords.TryRead(words.Split(' '), out MembershipChange? read, out TimeSpan timeout));
        Assert.Equal((change, TimeSpan.FromMinutes(1)), (read, timeout));
    }

    [Fact]
    public void Whole_membership_must_be_written_and_read()
    {
        Member[] members =
        [
            new(new NodeId(1), MemberKind.Voter, "[::1]:4053") { Priority = 3 },
            new(new NodeId(2), MemberKind.Learner, "akka.tcp://raft@host:4053") { Group = 2 },
        ];

        string words = MembershipWords.Write(new StreamId(5), new MembershipChange.Replace([.. members]), TimeSpan.FromSeconds(1));

        Assert.True(MembershipWords.TryRead(words.Split(' '), out MembershipChange? read, out _));
        Assert.Equal(members, Assert.IsType<MembershipChange.Replace>(read).Members);
    }

    [Theory]
    [InlineData("member-add 5 4 voter host:4053 0 7 8 60000")]
    [InlineData("member-remove 5 4 60000 quorum=2/3")]
    [InlineData("member-replace 5 1:voter:0:host:4053 60000")]
    [InlineData("quorum 5 2 3 1,7 60000 quorum=2/3/-")]
    [InlineData("member-remove 5 4 0")]
    public void What_is_not_complete_must_not_be_guessed(string words) =>
        Assert.False(MembershipWords.TryRead(words.Split(' '), out _, out _));
}
