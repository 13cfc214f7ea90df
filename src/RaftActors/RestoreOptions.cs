using System.Collections.Immutable;

namespace RaftActors;

/// <summary>The cluster that <see cref="RaftBackup.RestoreAsync"/> founds, where the configuration does not describe it.</summary>
public sealed record RestoreOptions
{
    /// <summary>This node; none for <c>raft-actors.node-id</c>.</summary>
    public NodeId NodeId { get; init; }

    /// <summary>
    /// The members of the new cluster, the same on every node. By default a stream of <c>raft-actors.streams</c> gets its configured
    /// members and quorum rule, and any other stream gets all of <c>raft-actors.nodes</c> as voters.
    /// </summary>
    public ImmutableArray<Member> Members { get; init; }

    /// <summary>
    /// Keeps apart clusters that are restored from the same file with the same node ids. Any text, the same on every node of one cluster.
    /// </summary>
    public string? Label { get; init; }
}
