using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Host.Restores;

namespace RaftActors.Internal.Operations.Restoring;

/// <summary>Passes undone migrations on to a node that was not restored itself, because it has joined or got a new disk since.</summary>
internal static class PeerHolds
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    /// <summary>Holds those of the migrations back that another member does. The stream has a quorum, so most members answer.</summary>
    public static async Task AdoptAsync(RaftStreams node, StreamId stream, string[] pending)
    {
        StreamMembership membership = (await node.GetStream(stream).ProbeAsync().ConfigureAwait(false)).Membership;
        RaftAdmin admin = new(node.ActorSystem);
        string[][] held =
            await Task.WhenAll(membership.Members.Where(member => member.Id != node.NodeId).Select(AskAsync)).ConfigureAwait(false);
        UndoneMigration[] undone =
            [.. held.SelectMany(names => names).Intersect(pending).Select(n => new UndoneMigration(stream.Value, n, 0))];
        await MigrationHolds.Of(node.ActorSystem).AddAsync(node.Environment.StateDirectory, undone).ConfigureAwait(false);

        async Task<string[]> AskAsync(Member peer)
        {
            try
            {
                IReadOnlyList<string> lines = await admin.Channel
                    .ProbeAsync(peer.Address, node.ActorSystem.Name, Timeout, CancellationToken.None).ConfigureAwait(false);
                return Array.Find(MemberReport.ReadAll(lines), report => report.StreamId == stream.Value)?.UndoneMigrations ?? [];
            }
            catch (NodeUnreachableException)
            {
                return [];
            }
        }
    }
}
