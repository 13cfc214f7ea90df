using RaftActors.Internal.Members.Snapshots;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>From a <see cref="StateRewind"/>: it needs the next applied entries, or without a state of its own a snapshot.</summary>
internal sealed record ReplayWanted(LogIndex? After, LogIndex UpTo);

/// <summary>From a <see cref="StateRewind"/>. The member restarts, unless it has a newer snapshot than this one.</summary>
internal sealed record ReplayFailed(string Reason, LogIndex? Snapshot = null, LogIndex UpTo = default);

/// <summary>To a <see cref="StateRewind"/>: start over from this snapshot, or with an empty state if the index is zero.</summary>
internal sealed record ReplayFromSnapshot(Lazy<SnapshotStorage> Storage, LogIndex Index);

/// <summary>To a <see cref="StateRewind"/>. The first batch holds the next entry.</summary>
internal sealed record ReplayEntries(IReadOnlyList<EntryBatch> Batches);
