namespace RaftActors.Internal.Operations.Backup;

/// <summary>What reading a backup has found out about one stream in it. A restore chooses the newest of these for each stream.</summary>
/// <param name="Backup">Its stream record.</param>
/// <param name="Last">Its last entry.</param>
internal sealed record HeldStream(StreamBackup Backup, EntryId Last)
{
    /// <summary>If the stream is a catalog, the tenants and nodes that it lists at its last entry; otherwise null.</summary>
    public CatalogListing? Listing { get; init; }

    /// <summary>
    /// If the stream is a catalog: the bytes that precede the state machine's data in a snapshot at <see cref="Last"/>, such as the client
    /// sessions. A restore builds the catalog's new snapshot on them. Empty for other streams.
    /// </summary>
    public ReadOnlyMemory<byte> SnapshotPrefix { get; init; }
}
