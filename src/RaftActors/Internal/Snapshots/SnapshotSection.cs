namespace RaftActors.Internal.Snapshots;

/// <summary>A section of the runtime's part of a snapshot (<see cref="SnapshotContent"/>).</summary>
internal sealed record SnapshotSection(byte Kind, ReadOnlyMemory<byte> Bytes);
