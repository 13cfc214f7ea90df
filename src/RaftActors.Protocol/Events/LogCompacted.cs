using System.Collections.Immutable;

namespace RaftActors.Protocol;

/// <summary>
/// A snapshot is on disk, and the log starts after <paramref name="Base"/>: earlier entries may be deleted from the journal. Also written
/// when a leader's snapshot has replaced the whole log; then <paramref name="Base"/> is the snapshot's last entry.
/// </summary>
/// <remarks>
/// A journal can only delete a prefix, so this event repeats what the deleted part may have said: the term state, and where the log ended.
/// Recovery begins with the newest of these events; entries written before it are kept if their index is above the base.
/// </remarks>
/// <param name="Snapshot">The snapshot that covers the deleted entries.</param>
/// <param name="Base">The last entry that the log no longer holds; not after the snapshot.</param>
/// <param name="Last">The last entry of the log when this was written; recovery checks it.</param>
/// <param name="State">Term and vote when this was written.</param>
internal sealed record LogCompacted(SnapshotInfo Snapshot, EntryId Base, EntryId Last, TermState State) : RaftEvent
{
    /// <summary>This member's incarnation; 0 when it has none.</summary>
    public ulong Incarnation { get; init; }

    /// <summary>The incarnations of others that it knows.</summary>
    public ImmutableArray<MemberMet> Met { get; init; } = [];

    /// <summary>Its founding record; null when it has none.</summary>
    public Founding? Founding { get; init; }
}
