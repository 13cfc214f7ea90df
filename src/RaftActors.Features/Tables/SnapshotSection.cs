namespace RaftActors.Features.Tables;

/// <summary>A section of the runtime's part of a snapshot.</summary>
internal sealed record SnapshotSection(byte Kind, ReadOnlyMemory<byte> Bytes);
