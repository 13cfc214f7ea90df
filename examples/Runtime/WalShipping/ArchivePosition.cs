namespace WalShipping;

/// <summary>Whose WAL an archive holds, and how far.</summary>
/// <param name="Database">The database.</param>
/// <param name="Timeline">The newest timeline; 0 for an empty archive.</param>
/// <param name="End">The position after the last byte.</param>
internal sealed record ArchivePosition(DatabaseIdentity Database, uint Timeline, ulong End);
