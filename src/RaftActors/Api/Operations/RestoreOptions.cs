using System.Collections.Immutable;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Host.Restores;
using RaftActors.Internal.Operations.Backup;

namespace RaftActors;

/// <summary>The cluster that <see cref="RaftBackup.RestoreAsync"/> founds, where the configuration does not describe it.</summary>
public sealed record RestoreOptions
{
    /// <summary>This node; none for <c>raft-actors.node-id</c>.</summary>
    public NodeId NodeId { get; init; }

    /// <summary>
    /// The members of the new cluster, the same on every node. By default a stream of <c>raft-actors.streams</c> gets its configured
    /// members and quorum rule, and any other stream gets all of <c>raft-actors.nodes</c> as voters. The streams of a catalog
    /// are spread over the catalog's members.
    /// </summary>
    public ImmutableArray<Member> Members { get; init; }

    /// <summary>
    /// Other members for single streams, the same on every node, such as for a stream that the application starts on some nodes only. A
    /// node that is not among them gets no copy. Not for the streams that a catalog places.
    /// </summary>
    public IReadOnlyDictionary<StreamId, ImmutableArray<Member>>? StreamMembers { get; init; }

    /// <summary>
    /// True to restore although streams are <see cref="BackupException.Missing"/>. A catalog no longer lists those, and a declared one
    /// starts empty. A stream whose backup folder has a gap at the moment gets its last state before that gap, if there is one.
    /// </summary>
    public bool AllowIncomplete { get; init; }

    /// <summary>
    /// Keeps apart clusters that are restored from the same file with the same node ids. Any text, the same on every node of one cluster.
    /// </summary>
    public string? Label { get; init; }

    /// <summary>The moment to restore from a backup folder; null for its newest state.</summary>
    public DateTimeOffset? Until { get; init; }

    /// <summary>Which cluster to restore if a backup folder has several, by the name that <c>raftactors backup --list</c> shows.</summary>
    public string? History { get; init; }

    /// <summary>
    /// What the new cluster is for, the same on every node; null for <c>raft-actors.backup.restore-as</c>. Without either, only a node that
    /// restores its own backup folder at its own address is restored, as production.
    /// </summary>
    public RestorePurpose? Purpose { get; init; }

    /// <summary>The backup folders that are restored, as evidence for the purpose; null for files, and if it has been decided.</summary>
    internal IRestoreSource? Source { get; init; }

    /// <summary>The marker to write if the node is to be a copy.</summary>
    internal CopyMarker? Copy { get; init; }

    internal UndoneMigration[] Undone { get; init; } = [];

    /// <summary>An interrupted run of the same restore may have written everything.</summary>
    internal bool MayBeComplete { get; init; }
}
