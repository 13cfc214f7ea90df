namespace RaftActors.Internal.Snapshots;

/// <summary>The commands for a named reader could not be added to a snapshot. That says nothing about the snapshot itself.</summary>
internal sealed class HeldLogException(string reason) : Exception($"the log that is held for a reader cannot be read: {reason}");
