using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Operations.BackupFolder;

namespace RaftActors.Internal.Operations.PointInTime;

/// <summary>
/// A run of consecutive entries in a backup folder: its log file, its byte offset there, and its description from the header.
/// </summary>
internal sealed record StoredRun(string Path, long Offset, StreamRow.Run Run)
{
    /// <inheritdoc cref="LogFile.ReadRunAsync"/>
    public Task<(List<CommitMark> Marks, List<EntryBatch> Batches)> ReadAsync(CancellationToken cancellation) =>
        LogFile.ReadRunAsync(Path, Offset, Run, cancellation);
}
