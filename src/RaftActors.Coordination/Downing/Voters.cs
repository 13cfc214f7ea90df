using Akka.Actor;

namespace RaftActors.Coordination.Downing;

/// <summary>The voters of the lock stream, by their addresses in the cluster.</summary>
/// <param name="membership">The stream's membership, as this node's member knows it.</param>
/// <param name="own">This node's address, which completes those of the form <c>host:port</c>.</param>
internal sealed class Voters(StreamMembership membership, Address own)
{
    private readonly Dictionary<NodeId, Address> _addresses =
        membership.Voters.Union(membership.OutgoingVoters).ToDictionary(id => id, id => AddressOf(membership.Find(id)!.Address, own));

    public IReadOnlySet<Address> Addresses => field ??= _addresses.Values.ToHashSet();

    public static Address AddressOf(string voter, Address own) =>
        Address.Parse(voter.Contains("://", StringComparison.Ordinal) ? voter : $"{own.Protocol}://{own.System}@{voter}");

    /// <summary>Whether these nodes can elect a leader and commit by themselves, also while the membership changes.</summary>
    public bool IsQuorum(IReadOnlySet<Address> nodes) => IsQuorum(nodes, membership.Voters, membership.Quorum)
        && (!membership.IsJoint || IsQuorum(nodes, membership.OutgoingVoters, membership.OutgoingQuorum));

    private bool IsQuorum(IReadOnlySet<Address> nodes, IReadOnlyList<NodeId> voters, QuorumRule rule)
    {
        NodeId[] present = [.. voters.Where(id => nodes.Contains(_addresses[id]))];
        return voters.Count > 0
            && present.Length >= Math.Max(rule.ElectionSize(voters.Count), rule.CommitSize(voters.Count))
            && rule.RequiredGroups.All(group => Array.Exists(present, id => membership.Find(id)!.Group == group));
    }
}
