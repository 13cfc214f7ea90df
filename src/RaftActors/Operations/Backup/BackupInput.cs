namespace RaftActors.Internal.Operations.Backup;

/// <summary>
/// Opens a backup at its start, and returns what <c>read</c> returns. The backup is a file, or one moment of a backup folder. A restore
/// calls this twice: to verify the backup, and then to copy its data.
/// </summary>
/// <param name="progress">Is told of every record.</param>
/// <param name="read">Is called with a reader at the backup's start.</param>
/// <exception cref="BackupException">It cannot be read.</exception>
internal delegate Task<BackupReader> BackupInput(IProgress<BackupProgress>? progress, Func<BackupReader, Task<BackupReader>> read);
