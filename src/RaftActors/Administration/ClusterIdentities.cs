namespace RaftActors.Administration;

/// <summary>An address may have passed to another cluster with the same streams, such as the one that this was restored from.</summary>
internal static class ClusterIdentities
{
    /// <summary>As <c>ID:IDENTITY</c>: those of the node's declared streams, and of one more.</summary>
    public static string[] Of(RaftStreams node, RaftStream? also = null) =>
    [
        .. node.All
            .Where(s => (s.Definition.IsDeclared || s == also) && s.Link.Status.Identity.Stream.IsGiven)
            .Select(s => $"{s.Id}:{s.Link.Status.Identity.Stream}"),
    ];

    /// <summary>Whether two nodes have streams with the same id, and none of those has one history.</summary>
    public static bool Conflict(string[] own, string[] theirs) =>
        !own.Intersect(theirs).Any() && own.IntersectBy(theirs.Select(IdOf), IdOf).Any();

    private static string IdOf(string identity) => identity.Split(':')[0];
}
