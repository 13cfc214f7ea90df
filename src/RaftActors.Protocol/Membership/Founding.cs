namespace RaftActors.Protocol;

/// <summary>
/// How a member's history began. It is durable before the member votes or acknowledges anything, and from then on replaces the
/// configured membership.
/// </summary>
/// <param name="Node">The node that owns the journal.</param>
/// <param name="Membership">The membership in force before the first membership entry; empty when it is not known.</param>
/// <param name="IsExact">
/// True when <paramref name="Membership"/> is the founding membership. False when an older release founded the stream and did not keep it.
/// </param>
/// <param name="Joins">True when this node is no founder: it takes part once a leader has added it.</param>
internal sealed record Founding(NodeId Node, StreamMembership Membership, bool IsExact, bool Joins);
