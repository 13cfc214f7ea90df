using RaftActors.Features.Comparison;
using RaftActors.Features.Messaging;
using RaftActors.Internal.Members.Log;

namespace RaftActors.Internal.Members.Snapshots;

/// <summary>To the state machine's actor: begin to write a snapshot of the state as it is when this arrives. The newest one that there is stands for the entries up to <paramref name="Newest"/>.</summary>
internal sealed record CaptureSnapshot(LogIndex Newest, Func<LogIndex, SnapshotWriteStream> Open)
{
    /// <summary>A state on disk is copied into the snapshot, and not only synced.</summary>
    public bool IsExport { get; init; }
}

/// <summary>From the state machine's actor: it is being written. The task ends with the state machine's part of it.</summary>
/// <remarks>A state on disk that is only synced has no content.</remarks>
internal sealed record SnapshotCaptured(LogIndex Index, SnapshotWriteStream? Content, Task Written) : ISnapshotReport
{
    /// <summary>The size of a state on disk; 0 if it is not known.</summary>
    public long StoreBytes { get; init; }
}

/// <summary>To the snapshot actor: complete it.</summary>
internal sealed record FinishSnapshot(SnapshotInfo Info, SnapshotWriteStream? Content, Task Written);

/// <summary>From the snapshot actor: it is on disk.</summary>
internal sealed record SnapshotOnDisk(SnapshotInfo Info, long Bytes) : ISnapshotReport;

/// <summary>A snapshot was not taken. The log stays as it is. Without a cause there was nothing to save, which is no fault.</summary>
internal sealed record SnapshotNotTaken(string Reason, Exception? Cause, bool Never) : ISnapshotReport;

/// <summary>To the snapshot actor: which snapshot is to be loaded, the newest that is whole.</summary>
internal sealed record FindSnapshot(LogCompacted Compaction);

/// <summary>From the snapshot actor: this one.</summary>
internal sealed record SnapshotFound(LogIndex Index, long Bytes, string? WhyNotNewest) : ISnapshotReport;

/// <summary>From the snapshot actor: none, so the member cannot start.</summary>
internal sealed record NoUsableSnapshot(string Reason, Exception? Cause) : ISnapshotReport;

/// <summary>From the snapshot actor: the snapshot for a peer cannot be read. Damage is in the stored bytes, and does not pass.</summary>
internal sealed record SnapshotUnreadable(NodeId Peer, LogIndex Snapshot, string Reason, bool IsDamaged);

/// <summary>To the state machine's actor: replace the state. Index zero empties a state on disk.</summary>
internal sealed record RestoreSnapshot(Lazy<SnapshotStorage> Storage, LogIndex Index);

/// <summary>To the state machine's actor: open the state on disk, if it belongs to this journal. Nobody else uses that core.</summary>
internal sealed record OpenStore(string Folder, RaftCore Journal);

/// <summary>The answer to <see cref="OpenStore"/>, unless that is <see cref="StateRestored"/>.</summary>
internal sealed record StoreUnusable(string Reason) : ISnapshotReport;

/// <summary>From the state machine's actor: the state that was in memory is in a durable store now.</summary>
internal sealed record StateMoved : ISnapshotReport;

/// <summary>From the state machine's actor: the state is that of the snapshot.</summary>
internal sealed record StateRestored(LogIndex Index, long Bytes = 0) : ISnapshotReport;

/// <summary>To the snapshot actor: no snapshot below this index is needed any more, with at most one exception.</summary>
internal sealed record PruneSnapshots(LogIndex Below, LogIndex? Except, LogIndex Newest);

/// <summary>The answer to <see cref="PruneSnapshots"/>. The deletion now continues even if the node ends.</summary>
/// <param name="Newest">The newest snapshot that the journal has recorded.</param>
internal sealed record PruningBegun(LogIndex Newest) : ISnapshotReport;

/// <summary>To the snapshot actor: delete what snapshots above this index have left that were never finished.</summary>
/// <param name="Newest">The snapshot that the journal has recorded.</param>
/// <param name="IsOnDisk">Complete copies above it go too, because they are large. The answer says whether it has content.</param>
internal sealed record DeleteUnfinishedSnapshots(LogIndex Newest, bool IsOnDisk);

/// <summary>To the snapshot actor: delete the copies of a state on disk below this index, with at most one exception.</summary>
internal sealed record DeleteExports(LogIndex Below, LogIndex? Except);

/// <summary>From the snapshot actor: either deletion is done, as far as the store allowed it; new snapshots may begin.</summary>
/// <param name="WithContent">The newest snapshot, if it was asked whether that has content, and it has.</param>
internal sealed record SnapshotsDeleted(LogIndex? WithContent = null) : ISnapshotReport;

/// <summary>From a replicator, through the node to the snapshot actor: a request for a block, or a block that was asked for.</summary>
internal sealed record BlockMessageReceived(NodeId From, ReplicaMessage Message) : ISnapshotReport;

/// <summary>From the snapshot actor: send this, which belongs to a <see cref="SnapshotFetch"/>.</summary>
internal sealed record SendBlockMessage(NodeId To, ReplicaMessage Message) : ISnapshotReport;

/// <summary>To the snapshot actor: this member does not lead, nobody gets a snapshot from it.</summary>
internal sealed record StopTransfers
{
    public static StopTransfers Instance { get; } = new();
}

/// <summary>From a restarted snapshot actor: what it was doing is lost.</summary>
internal sealed record SnapshotsRestarted : ISnapshotReport;

/// <summary>To a node itself: after a snapshot that was not taken, the wait is over.</summary>
internal sealed record SnapshotRetry : ISnapshotReport;

/// <summary>To a node itself: time to look at the copy of its state on disk.</summary>
internal sealed record ExportDue : ISnapshotReport;

/// <summary>To a node itself: the snapshot interval is over.</summary>
internal sealed record SnapshotDue : ISnapshotReport;

/// <summary>To a starting node itself: what the snapshot store says about an earlier divergence, or why it says nothing.</summary>
internal sealed record VerdictLoaded(StoredVerdict? Verdict, Exception? Failure) : ISnapshotReport;
