namespace RaftActors.Internal.Operations.BackupFolder;

/// <summary>One history of a stream, in which an index always means the same entry. A restore or a recovery begins another.</summary>
internal readonly record struct StreamKey(uint Id, uint Identity, ulong Generation);
