using Akka.Actor;

namespace RaftActors.Coordination.Downing;

/// <summary>All that one node's <see cref="Decision"/> depends on.</summary>
/// <param name="Own">This node.</param>
/// <param name="Members">All members that are not on their way out.</param>
/// <param name="Missed">For each member whose report has arrived, and for this node, the members that do not answer it.</param>
/// <param name="Voters">The voters of the lock stream.</param>
internal sealed record ResolverView(
    Address Own, IReadOnlySet<Address> Members, IReadOnlyDictionary<Address, IReadOnlySet<Address>> Missed, Voters Voters)
{
    /// <summary>This node has a member of the lock stream. Otherwise it knows the voters only from its configuration.</summary>
    public bool HasMember { get; init; }

    /// <summary>That member knows a leader. One that does not may have missed a change of the voters.</summary>
    public bool HasLeader { get; init; }

    /// <summary>Members that are not up yet, and so run no singleton and no shard.</summary>
    public IReadOnlyCollection<Address> Joining { get; init; } = [];

    /// <summary>
    /// Members that are down, and whose successors answer. A restarted voter votes already, but joins only when its predecessor has been
    /// removed, which an unreachable member prevents.
    /// </summary>
    public IReadOnlyCollection<Address> Rejoining { get; init; } = [];

    /// <summary>Members whose resolvers answer that they stay. If they are missed all the same, a quarantine is in the way.</summary>
    public IReadOnlyCollection<Address> Undecided { get; init; } = [];
}
