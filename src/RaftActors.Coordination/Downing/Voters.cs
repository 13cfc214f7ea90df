using Akka.Actor;
using RaftActors.Internal.Configuration;

namespace RaftActors.Coordination.Downing;

/// <summary>The voters of the lock stream, by their addresses in the cluster.</summary>
/// <param name="membership">The stream's membership, as this node's member knows it.</param>
/// <param name="own">This node's address, which completes those of the form <c>host:port</c>.</param>
internal sealed class Voters(StreamMembership membership, Address own)
{
    private readonly Dictionary<NodeId, Address> _addresses = membership.Voters.Union(membership.OutgoingVoters)
        .ToDictionary(id => id, id => PeerAddress.Resolve(membership.Find(id)!.Address, own));

    public IReadOnlySet<Address> Addresses => field ??= _addresses.Values.ToHashSet();

    /// <summary>Voters of which only the addresses are known. Any majority counts as their quorum.</summary>
    public static Voters At(IEnumerable<string> addresses, Address own) => new(
        new StreamMembership([.. addresses.Distinct().Select((at, i) => new Member(new NodeId((uint)i + 1), MemberKind.Voter, at))]), own);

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
