using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Operations.Backup;

namespace RaftActors.Tests.Operations.Backup;

/// <summary>Which replicas a backup of the cluster keeps trying.</summary>
public sealed class SurveyedReplicaSpec
{
    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public void A_leader_must_need_only_its_commit_quorum(int answering, bool hasQuorum)
    {
        MemberReport leader = OperatorJson.Read<MemberReport>("""
            {"stream_id":1,"node_id":1,"role":"leader","leader":1,"health":"healthy",
             "membership":{"voters":[1,2,3,4,5],"commit_quorum":2,"election_quorum":4}}
            """);

        SurveyedReplica[] ranked = SurveyedReplica.Ranked(
            [.. Enumerable.Range(1, answering).Select(id => new SurveyedReplica(leader with { NodeId = (uint)id }, null))]);

        Assert.Equal(hasQuorum, ranked[0].SeemsToHaveQuorum);
    }
}
