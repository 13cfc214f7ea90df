using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Operations.PointInTime;

namespace RaftActors.Tests.Operations.Backup;

[Trait("Tier", "Quick")]
public sealed class RunSliceSpec
{
    [Theory]
    [InlineData(7_500, "follower")]
    [InlineData(18_000, "new leader")]
    public void The_times_of_a_follower_must_count_unless_another_node_had_the_entries_long_before(long time, string expected)
    {
        StoredRun afterElection = new("new leader", 0, new(After: 23, Last: 27, 7_000, 9_000, CommitMark.Unknown, 0, 0, 0));
        StoredRun ofFollower = new("follower", 0, new(After: 23, Last: 27, time, time + 2_000, Slack: 1_000, 0, 0, 0));

        Assert.Equal(expected, Assert.Single(RunSlice.Cover([ofFollower, afterElection])).Stored.Path);
    }
}
