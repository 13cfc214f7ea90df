namespace RaftActors.Internal.Operations.Backup;

/// <summary>One copy of a stream in a backup.</summary>
/// <param name="Backup">Its stream record.</param>
/// <param name="Last">Its last entry.</param>
internal sealed record HeldStream(StreamBackup Backup, EntryId Last)
{
    /// <summary>If the stream is a catalog, the tenants and nodes that it lists at its last entry; otherwise null.</summary>
    public CatalogListing? Listing { get; init; }

    /// <summary>If the stream is a catalog, the runtime's part of a snapshot at <see cref="Last"/>.</summary>
    public ReadOnlyMemory<byte> SnapshotPrefix { get; init; }
}
