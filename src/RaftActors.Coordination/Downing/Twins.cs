using Akka.Cluster;
using ClusterMember = Akka.Cluster.Member;

namespace RaftActors.Coordination.Downing;

/// <summary>
/// Two members have one address if a node died just after its join, and joined again through a member that had not heard of that. The dead
/// twin blocks all joins and removals until it is down. But Akka.Cluster downs by address, and always picks the twin with the lower UID.
/// </summary>
internal static class Twins
{
    /// <summary>Downing this node's address would hit its dead twin.</summary>
    public static bool CanDownOwnTwin(ClusterEvent.CurrentClusterState state, UniqueAddress own) =>
        FirstAt(state, own) is { Status: not MemberStatus.Down } first && first.UniqueAddress != own;

    /// <summary>An unreachable member that nobody can down; null if there is none.</summary>
    public static ClusterMember? Undownable(ClusterEvent.CurrentClusterState state) =>
        state.Unreachable.FirstOrDefault(member => member.Stays() && FirstAt(state, member.UniqueAddress)?.Equals(member) == false);

    private static ClusterMember? FirstAt(ClusterEvent.CurrentClusterState state, UniqueAddress node) =>
        state.Members.FirstOrDefault(member => member.Address == node.Address);
}
