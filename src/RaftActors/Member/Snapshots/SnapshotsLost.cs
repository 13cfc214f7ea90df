using RaftActors.Internal.Members.Log;

namespace RaftActors.Internal.Members.Snapshots;

/// <summary>From the snapshot actor: the store works, but every snapshot that the log reaches back to is damaged or missing.</summary>
internal sealed record SnapshotsLost(string Reason) : ISnapshotReport;
