using RaftActors.Internal.Diagnostics;

namespace RaftActors.Internal.Operations.Nodes;

/// <summary>
/// Tells whether a node belongs to this cluster, by the identities of its streams. Node ids and stream ids do not tell: an address may
/// have passed to another cluster that has the same, such as one that was restored from this one's backup.
/// </summary>
internal static class ClusterIdentities
{
    /// <summary>The identities of the node's declared streams, and of one more, each as <c>ID:IDENTITY</c>.</summary>
    public static string[] Of(RaftStreams node, RaftStream? also = null) => Of(node.All.Where(s => s.Definition.IsDeclared || s == also));

    public static string[] Of(IEnumerable<RaftStream> members) =>
        [.. members.Where(s => s.Link.Status.Identity.Stream.IsGiven).Select(s => $"{s.Id}:{s.Link.Status.Identity.Stream}")];

    /// <summary>The same from the status of a node's members.</summary>
    public static string[] Of(IEnumerable<MemberReport> members) =>
        [.. members.Where(member => member.HasIdentity).Select(member => $"{member.StreamId}:{member.Identity}")];

    /// <summary>
    /// Whether two nodes belong to different clusters. Null if no stream has an identity on both: the caller then has only the source of
    /// the address to go by.
    /// </summary>
    /// <remarks>
    /// An equal identity outweighs a different one, except that of a stream whose id <paramref name="isTarget"/> selects. The exception is
    /// needed because two clusters that have imported a stream from the same file share its identity.
    /// </remarks>
    public static bool? IsForeign(string[] own, string[] theirs, Predicate<string>? isTarget = null)
    {
        string[] different = [.. own.Except(theirs).Select(IdOf).Intersect(theirs.Select(IdOf))];
        return isTarget is not null && Array.Exists(different, isTarget) ? true
            : own.Intersect(theirs).Any() ? false
            : different.Length > 0 ? true
            : null;
    }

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
