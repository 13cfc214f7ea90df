using RaftActors.Internal.Diagnostics;

namespace RaftActors.Internal.Operations.Nodes;

/// <summary>An address may have passed to another cluster with the same streams, such as the one that this was restored from.</summary>
internal static class ClusterIdentities
{
    /// <summary>As <c>ID:IDENTITY</c>: those of the node's declared streams, and of one more.</summary>
    public static string[] Of(RaftStreams node, RaftStream? also = null) => Of(node.All.Where(s => s.Definition.IsDeclared || s == also));

    public static string[] Of(IEnumerable<RaftStream> members) =>
        [.. members.Where(s => s.Link.Status.Identity.Stream.IsGiven).Select(s => $"{s.Id}:{s.Link.Status.Identity.Stream}")];

    /// <summary>The same from the status of a node's members.</summary>
    public static string[] Of(IEnumerable<MemberReport> members) =>
        [.. members.Where(member => member.HasIdentity).Select(member => $"{member.StreamId}:{member.Identity}")];

    /// <summary>Whether two nodes have streams with the same id, and none of those has one history.</summary>
    public static bool Conflict(string[] own, string[] theirs) => !own.Intersect(theirs).Any() && Differ(own, theirs);

    /// <summary>
    /// Whether a stream has two histories on these nodes: the given one, or any. They may share another all the same, because streams that
    /// two clusters have imported from the same file have one identity.
    /// </summary>
    public static bool Differ(string[] own, string[] theirs, string? stream = null) =>
        own.Except(theirs).Select(IdOf).Intersect(theirs.Select(IdOf)).Any(id => stream is null || id == stream);

    /// <summary>For a command that takes a list of nodes, and would act on whichever of them answers first or is most up to date.</summary>
    /// <exception cref="NodeUnreachableException">These members of one stream have different histories.</exception>
    public static void EnsureOneHistory(IEnumerable<(string Address, MemberReport? Member)> nodes)
    {
        if (nodes.Where(n => n.Member is { HasIdentity: true }).DistinctBy(n => n.Member!.Identity).ToArray() is [var one, var other, ..])
        {
            throw new NodeUnreachableException(
                $"{other.Address} belongs to another cluster than {one.Address}: stream {one.Member!.StreamId} has the identities "
                + $"{other.Member!.Identity} and {one.Member.Identity} there. Nothing was changed. Name only nodes of one cluster.")
            {
                HasAnswered = true,
            };
        }
    }

    private static string IdOf(string identity) => identity.Split(':')[0];
}
