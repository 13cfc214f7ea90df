using Akka.Actor;
using RaftActors.Hosting.Dashboard;
using RaftActors.Internal.Diagnostics.Advice;
using RaftActors.Internal.Operations.Nodes;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Monitoring;

internal static class OwnDashboard
{
    /// <summary>What the dashboard of a node shows once every other node has answered, or has failed to.</summary>
    public static async Task<ClusterView> ReadAsync(ActorSystem system)
    {
        RaftStreams streams = RaftStreams.Get(system);
        IReadOnlyList<StreamStatus> own = await streams.GetStatusAsync();
        OtherMembers members = new(system);
        DashboardNode[] others = await Poll.UntilAsync(
            async () => (await members.RefreshAsync(own, default)).ToArray(), nodes => nodes.All(node => node.Answers is not null));
        NodeAnswer answer = new("here", [.. own.Select(s => NodeReports.Of(s, streams))]);
        DashboardNode here = new(streams.NodeId.Value, answer) { IsHere = true };
        return new ClusterView([here, .. others]);
    }
}
