namespace RaftActors.Features.Deployments;

/// <summary>What the <see cref="Finalizer"/> may read about its node.</summary>
internal interface INodeSurvey
{
    /// <summary>The members that are not tenants, in a fixed order. They define which nodes belong to the cluster.</summary>
    IEnumerable<NodeMember> Members { get; }

    /// <summary>This node's answer to a poll.</summary>
    NodeReport Take();
}

/// <summary>A member on this node, as a way to other nodes.</summary>
internal sealed record NodeMember(StreamId Stream, NodeId Self, FeatureOptions Options)
{
    /// <summary>Empty while the member is not running, or has been removed.</summary>
    public StreamMembership Membership { get; init; } = StreamMembership.Empty;

    /// <summary>It leads, and its log lacks its build.</summary>
    public bool AwaitsDecision { get; init; }

    /// <summary>It serves with a build that is not finalized.</summary>
    public bool IsAhead { get; init; }
}
