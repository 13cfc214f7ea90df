namespace RaftActors.Features.Tables;

/// <summary>A section of the runtime's part of a snapshot.</summary>
internal sealed record SnapshotSection(byte Kind, ReadOnlyMemory<byte> Bytes)
{
    // The kinds that the runtime writes itself. Each table declares its own, as a constant whose name ends in "Section".
    public const byte Sessions = 1;
    public const byte Rules = 2;
    public const byte Extension = 7;
    public const byte OnDisk = 8;
}
