using Akka.Actor;
using Akka.Cluster;
using ClusterMember = Akka.Cluster.Member;

namespace RaftActors.Coordination.Downing;

/// <summary>Questions about a node's view of its Akka.Cluster.</summary>
internal static class ClusterStates
{
    /// <summary>The cluster's leader removes the other members by itself, reachable or not.</summary>
    public static bool Stays(this ClusterMember member) =>
        member.Status is not (MemberStatus.Down or MemberStatus.Exiting or MemberStatus.Removed);

    /// <summary>The members that stay and are reachable.</summary>
    public static HashSet<Address> Reachable(this ClusterEvent.CurrentClusterState state) =>
        [.. state.Members.Where(member => member.Stays() && !state.Unreachable.Contains(member)).Select(member => member.Address)];

    public static bool Has(this ClusterEvent.CurrentClusterState state, Address node, int uid) =>
        state.Members.Any(member => member.Address == node && member.UniqueAddress.Uid == uid);
}
