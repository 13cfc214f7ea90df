namespace RaftActors.Internal.Operations.Backup;

/// <summary>A backup that can be read more than once: a file, or one moment of a backup folder.</summary>
/// <param name="progress">Is told of every record.</param>
/// <param name="read">Is called with a reader at the backup's start.</param>
/// <exception cref="BackupException">It cannot be read.</exception>
internal delegate Task<BackupReader> BackupInput(IProgress<BackupProgress>? progress, Func<BackupReader, Task<BackupReader>> read);
