using RaftActors.Internal.Operations.Nodes;

namespace RaftActors.Tests.Operations.Nodes;

/// <summary>The check with which backups, purges and operators' queries recognize a node of another cluster.</summary>
[Trait("Tier", "Quick")]
public sealed class ClusterIdentitiesSpec
{
    private static readonly string[] Own = ["1:a", "2:b"];

    [Theory]
    [InlineData("1:a 2:b", "1", false)]
    [InlineData("2:b 3:c", "1", false)]
    [InlineData("1:x 2:y", "", true)]
    [InlineData("2:y", "1", true)]
    [InlineData("3:a", "1", null)]
    [InlineData("", "1", null)]
    public void Identities_of_common_streams_must_decide(string theirs, string target, bool? expected) =>
        Assert.Equal(expected, ClusterIdentities.IsForeign(Own, theirs.Split(' '), id => id == target));

    [Theory]
    [InlineData("1", false)]
    [InlineData("2", true)]
    public void Stream_that_both_have_imported_must_not_vouch_for_a_target_with_another_history(string target, bool expected) =>
        Assert.Equal(expected, ClusterIdentities.IsForeign(Own, ["1:a", "2:y"], id => id == target));
}
