namespace RaftActors.Internal.Operations.BackupFolder;

/// <summary>One history of a stream. Within it, an index always means the same entry: a restore or a forced recovery begins another.</summary>
internal readonly record struct StreamKey(uint Id, uint Identity, ulong Generation);
