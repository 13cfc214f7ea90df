using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics.Resources;

namespace RaftActors.Internal.Diagnostics;

/// <summary>What <see cref="StatusWatch"/> last saw of a member.</summary>
/// <param name="Member">The member.</param>
/// <param name="Status">Its status.</param>
/// <param name="Date">When that was, by the node's calendar.</param>
/// <param name="Silent">On a leader, the peers that it has not heard from for several election timeouts.</param>
internal sealed record WatchedMember(StreamContext Member, StreamStatus Status, DateTimeOffset Date, NodeId[] Silent)
{
    /// <summary>Those of its node.</summary>
    public NodeResources? Resources { get; init; }
}
