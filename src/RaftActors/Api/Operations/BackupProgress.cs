namespace RaftActors;

/// <summary>How much of one stream has been backed up, verified or restored.</summary>
/// <param name="Stream">The stream. Its <see cref="StreamBackup.Bytes"/> is the total.</param>
/// <param name="Bytes">The bytes that are done.</param>
public sealed record BackupProgress(StreamBackup Stream, long Bytes);
