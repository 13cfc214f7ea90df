namespace RaftActors.Internal.Diagnostics;

/// <summary>A member cannot start, because its log is compacted and no snapshot of the missing part can be used.</summary>
internal sealed class NoUsableSnapshotException(string message) : RaftActorsException(message);
