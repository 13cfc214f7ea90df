using RaftActors.Hosting.Dashboard;
using RaftActors.Internal.Diagnostics;
using Xunit;

namespace RaftActors.Node.Tests;

/// <summary>What the dashboard concludes from the reports of a stream's members.</summary>
public sealed class FaultToleranceSpec
{
    [Theory]
    [InlineData("'voters':[1]", "1", 0)]
    [InlineData("'voters':[1,2,3]", "123", 1)]
    [InlineData("'voters':[1,2,3]", "1", -1)]
    [InlineData("'voters':[1,2,3,4]", "1234", 1)]
    [InlineData("'voters':[1,2,3,4,5]", "1235", 1)]
    [InlineData("'voters':[1,2,3],'learners':[4,5]", "1245", 0)]
    [InlineData("'voters':[1,2,3],'loggers':[3]", "123", 1)]
    [InlineData("'voters':[1,2,3],'loggers':[2,3]", "123", 0)]
    [InlineData("'voters':[1,2,3,4,5],'commit_quorum':2,'election_quorum':4", "12345", 1)]
    [InlineData("'voters':[1,2,3],'commit_quorum':3,'election_quorum':2", "123", 0)]
    [InlineData("'voters':[1,2,3],'required_groups':[7],'groups':{'3':7}", "123", 0)]
    [InlineData("'voters':[1,4,5],'outgoing':[1,2,3]", "1345", 0)]
    public void Tolerated_failures_must_follow_the_quorum_rule(string membership, string answering, int expected)
    {
        MemberReport[] reports = [.. answering.Select(node => Report(node - '0', membership: membership))];

        Assert.Equal(expected, new DashboardStream(reports[0], reports, _ => "Unreachable").ToleratedFailures);
    }

    [Theory]
    [InlineData("'health':'failed'", "Replicating", "Failed")]
    [InlineData("'health':'catching-up'", "Replicating", "CatchingUp")]
    [InlineData("'health':'of-a-later-release'", "Replicating", "of-a-later-release")]
    [InlineData("'health':'healthy','identity':'000002'", "Probing", "AnotherHistory")]
    [InlineData("'health':'healthy','generation':1", "Probing", "AnotherHistory")]
    [InlineData("'health':'noleader'", "AnotherIncarnation", "LostJournal")]
    public void Member_that_is_reachable_but_does_not_work_must_not_count(string own, string state, string expected)
    {
        MemberReport leader = Leader(term: 1, state);

        DashboardStream stream = new(leader, [Report(3, own)], _ => null);

        Assert.Equal((0, expected), (stream.ToleratedFailures, stream.Members[2].Trouble));
    }

    [Fact]
    public void Follower_must_show_the_lag_that_the_present_leader_sees_and_guess_nothing_without_it()
    {
        MemberReport follower = Report(2, "'health':'healthy','term':2,'last_index':90");

        Assert.Equal([0, 5, 60], new DashboardStream(follower, [Leader(term: 2)], _ => null).Members.Select(m => m.Lag));
        DashboardStream unsure = new(follower, [Leader(term: 1)], _ => null);
        Assert.Equal([0, 10, null], unsure.Members.Select(m => m.Lag));
        Assert.Null(unsure.ToleratedFailures);
    }

    [Fact]
    public void Log_only_member_must_be_listed_once() =>
        Assert.Equal("1, 2 (LogOnly), 3 (Learner)", Report(1, membership: "'voters':[1,2],'loggers':[2],'learners':[3]").Members);

    private static MemberReport Leader(int term, string state = "Replicating") => Report(
        1,
        $"'health':'healthy','identity':'000001','role':'leader','term':{term},'last_index':100,"
        + $"'peers':[{{'node_id':2,'match':95,'reachable':true}},{{'node_id':3,'match':40,'reachable':true,'state':'{state}'}}]");

    private static MemberReport Report(int node, string fields = "'health':'noleader'", string membership = "'voters':[1,2,3]") =>
        MemberReport.TryRead($"{{'stream_id':1,'node_id':{node},{fields},'membership':{{{membership}}}}}".Replace('\'', '"'))!;
}
