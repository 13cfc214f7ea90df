using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Host;
using RaftActors.Internal.Operations.BackupFolder;

namespace RaftActors.Internal.Operations.Continuous;

/// <summary>
/// A member of this node as the backup loop sees it. Its position changes only with <see cref="MoveTo"/>, so that all decisions between
/// two such calls rest on the same one.
/// </summary>
internal sealed class BackedUpMember(RaftStream stream)
{
    public RaftStream Stream => stream;

    public StreamLink Link => stream.Link;

    /// <summary>
    /// The member's committed entries that are not in the folder yet, with their commit times. The node's actor fills it.
    /// </summary>
    public BackupTail Tail { get; } = stream.Link.BackupTail!;

    /// <summary>The member's log position and role.</summary>
    public BackupPosition Position { get; private set; }

    /// <summary>The stream's id, identity and generation, under which the folder keeps its entries.</summary>
    public StreamKey Key { get; private set; }

    /// <summary>
    /// The leader's term while the member runs and is up to date with that leader; otherwise 0. Only with a term may the member take a
    /// whole backup, or confirm that the folder has everything that was committed.
    /// </summary>
    public long Term { get; private set; }

    /// <summary>True once the member has stopped for good. Its log can then no longer be read.</summary>
    public bool HasEnded => Link.Gate.Ended;

    /// <summary>
    /// True for the stream of the distributed locks, whose entries are saved late because a restore ends all leases anyway.
    /// </summary>
    public bool IsLockStream => stream.Id == CopyStreams.Locks;

    /// <summary>True if the member keeps only the log and no state, so that it backs up nothing.</summary>
    public bool IsLogOnly => Position.Membership.Find(stream.NodeId) is { Kind: MemberKind.LogOnly };

    /// <summary>
    /// True if the entries can be read from index 1 on, from a log that was never compacted or from the unsaved entries in memory. The
    /// backups can then begin with the empty state, and need no whole backup first.
    /// </summary>
    public bool HasLogFromStart => (!Position.HasSnapshot && Position.Base == LogIndex.Zero) || IsInTail(0);

    /// <summary>Takes over a position that the member's actor has published.</summary>
    public void MoveTo(BackupPosition position)
    {
        Position = position;
        Key = KeyOf(position);
        Term = Link.Gate.Node is null ? 0 : position.Term.Value;
    }

    /// <summary>The key under which the folder keeps this stream's entries at a position. It changes with a forced recovery.</summary>
    public StreamKey KeyOf(BackupPosition position) => new(stream.Id.Value, position.Identity.Value, position.Generation.Value);

    /// <summary>True if the entry after this index is among the committed entries that the member keeps in memory for the backup.</summary>
    public bool IsInTail(long after) => Tail.Read(new LogIndex(after), 1).Batches.Count > 0;
}
