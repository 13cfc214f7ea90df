using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Operations.BackupFolder;

namespace RaftActors.Internal.Operations.PointInTime;

/// <summary>
/// A run of consecutive entries in a backup folder: its log file, its byte offset there, and its description from the header.
/// </summary>
internal sealed record StoredRun(string Path, long Offset, StreamRow.Run Run)
{
    /// <summary>
    /// Reads and verifies this block of entries from its log file, and returns them with the marks that say when they were committed. It
    /// throws a <c>BackupException</c> that names the file if that is missing or damaged.
    /// </summary>
    public Task<(List<CommitMark> Marks, List<EntryBatch> Batches)> ReadAsync(CancellationToken cancellation) =>
        LogFile.ReadRunAsync(Path, Offset, Run, cancellation);
}
