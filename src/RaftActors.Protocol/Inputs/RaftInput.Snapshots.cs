namespace RaftActors.Protocol;

internal abstract partial record RaftInput
{
    /// <summary>
    /// A snapshot of the state machine is on disk, described by <see cref="RaftCore.DescribeSnapshot"/>. The log that it covers may be
    /// compacted, except for a reserve. One that is older than what is known is ignored.
    /// </summary>
    /// <param name="Snapshot">What it covers.</param>
    public sealed record SnapshotTaken(SnapshotInfo Snapshot) : RaftInput
    {
        /// <summary>Its size; 0 when that is not known.</summary>
        public long Bytes { get; init; }

        /// <summary>The log is kept after each of these indexes, unless that is more than <see cref="MaxReaderLag"/>.</summary>
        public IReadOnlyList<LogIndex>? Readers { get; init; }

        /// <summary>How many bytes of log may be kept for a reader.</summary>
        public long MaxReaderLag { get; init; }

        /// <summary>Disk space is short, so the reserve is not much larger than the snapshot that a peer would get instead.</summary>
        public bool IsDiskLow { get; init; }
    }

    /// <summary>
    /// Deletes old entries from the log now, without a reserve (DCF: dcf_truncate). Ignored when the newest snapshot does not cover them,
    /// or the state machine has not applied them; entries of a batch that is kept stay.
    /// </summary>
    /// <param name="FirstKept">The first entry that is kept.</param>
    public sealed record TruncateLog(LogIndex FirstKept) : RaftInput;

    /// <summary>The next block for a peer has been read (<see cref="Effect.SendSnapshot"/>).</summary>
    /// <param name="Peer">The peer that needs it.</param>
    /// <param name="Snapshot">The snapshot.</param>
    /// <param name="Id">The content's id.</param>
    /// <param name="Offset">Where the block begins.</param>
    /// <param name="TotalSize">The size of the whole content.</param>
    /// <param name="Data">The block.</param>
    /// <param name="Checksum">CRC32C of <paramref name="Data"/>.</param>
    public sealed record SnapshotBlockRead(
        NodeId Peer,
        SnapshotInfo Snapshot,
        ulong Id,
        long Offset,
        long TotalSize,
        ReadOnlyMemory<byte> Data,
        uint Checksum) : RaftInput
    {
        /// <inheritdoc/>
        public override string ToString() => $"SnapshotBlockRead {{ Peer = {Peer}, Last = {Snapshot.Last}, Bytes = {Offset}+{Data.Length} of {TotalSize} }}";
    }

    /// <summary>A snapshot could not be read or was not answered for too long. The peer is asked again with the next heartbeat.</summary>
    /// <param name="Peer">The peer that needs it.</param>
    public sealed record SnapshotSendFailed(NodeId Peer) : RaftInput
    {
        /// <summary>This member's storage is at fault. The core asks for a new snapshot (<see cref="Effect.SnapshotNeeded"/>).</summary>
        public bool IsUnreadable { get; init; }
    }

    /// <summary>A block is stored, or was of no use (<see cref="Effect.StoreSnapshotBlock"/>).</summary>
    /// <param name="From">Who sent it.</param>
    /// <param name="Block">The block.</param>
    /// <param name="Accepted">False when it does not continue the stored content.</param>
    /// <param name="Offset">How much of the content is stored.</param>
    public sealed record SnapshotBlockStored(NodeId From, InstallSnapshot Block, bool Accepted, long Offset) : RaftInput;

    /// <summary>The content is complete, checked and on disk: it may be installed.</summary>
    /// <param name="From">Who sent the last block.</param>
    /// <param name="Block">The last block.</param>
    public sealed record SnapshotReceived(NodeId From, InstallSnapshot Block) : RaftInput;
}
