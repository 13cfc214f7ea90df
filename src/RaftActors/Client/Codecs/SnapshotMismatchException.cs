namespace RaftActors.Internal.Client.Codecs;

/// <summary>A typed state does not read back as it was saved. No snapshot is taken, and the log is kept.</summary>
internal sealed class SnapshotMismatchException(string message, Exception? inner = null) : RaftActorsException(message, inner);
