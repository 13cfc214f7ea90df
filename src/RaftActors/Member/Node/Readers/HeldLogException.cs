using RaftActors.Internal.Members.Snapshots;

namespace RaftActors.Internal.Members.Node.Readers;

/// <summary>The commands for a named reader could not be added to a snapshot.</summary>
internal sealed class HeldLogException(string reason)
    : SnapshotExtensionException($"the log that is held for a reader cannot be read: {reason}");
