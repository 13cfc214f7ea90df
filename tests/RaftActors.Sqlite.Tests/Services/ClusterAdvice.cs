using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.Advice;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.Services;

internal static class ClusterAdvice
{
    /// <summary>The problem that <c>raftactors status</c> would end with; null for none.</summary>
    public static async Task<Diagnosis?> DiagnoseAsync(this HostCluster cluster)
    {
        List<NodeAnswer> answers = [];
        foreach (int node in cluster.Founders)
        {
            IEnumerable<StreamStatus> members = await RaftStreams.Get(cluster.System(node)).GetStatusAsync();
            answers.Add(new(cluster.Address(node), [.. members.Select(MemberReport.Of)]));
        }

        return ClusterDiagnosis.Of(answers, "", default);
    }
}
