using RaftActors.Administration;

namespace RaftActors.Internal.Operations.Nodes;

/// <summary>The reply to <c>state where STREAM</c> of a node that runs the stream, a line for each part. Other nodes send none.</summary>
internal sealed record StreamPlace(string Id, string Label, bool IsLeader, string[] Identities)
{
    private const string Leads = "leads";

    public static string Request(string stream) => $"state where {stream}";

    public static AdminReply Describe(RaftStreams node, string stream) => new(true, AdminWords.FindStream(node, stream) is { } found
        ? [$"{found.Id}", found.Definition.Label, found.LeadingTerm == Term.Zero ? "" : Leads,
            string.Join(' ', ClusterIdentities.Of(node, found))]
        : []);

    /// <summary>Null if the node does not run the stream, or refuses.</summary>
    public static StreamPlace? Read(AdminReply? reply) =>
        reply is { Accepted: true, Lines: [var id, var label, var role, var identities, ..] }
            ? new(id, label, role == Leads, identities.Split(' '))
            : null;
}
