using RaftActors.Administration;

namespace RaftActors.Hosting;

/// <summary>What the <c>raftactors</c> tool needs of the runtime beyond its public API.</summary>
internal static class ToolInternals
{
    /// <inheritdoc cref="RaftAdmin.Time"/>
    public static TimeProvider TimeOf(RaftAdmin admin) => admin.Time;

    /// <inheritdoc cref="RaftStream.SkipAllAsync"/>
    public static Task<RepairAnswer> SkipAllAsync(IStreamOperator remote, LogIndex index, string words, CancellationToken token) =>
        ((RemoteStreamOperator)remote).SkipAllAsync(index, words, token);

    /// <inheritdoc cref="RaftAdmin.DownloadBackupAsync"/>
    public static Task<IReadOnlyList<StreamBackup>> BackupAsync(
        RaftAdmin admin,
        string node,
        string system,
        string path,
        StreamId[]? streams,
        TimeSpan timeout,
        IProgress<BackupProgress> progress,
        Action<string?> onCopying,
        CancellationToken token) => admin.DownloadBackupAsync(node, system, path, streams, timeout, progress, onCopying, token);

    /// <inheritdoc cref="RepairAnswer.Confirmation"/>
    public static string? ConfirmationOf(RepairAnswer answer) => answer.Confirmation;

    /// <inheritdoc cref="StreamFailed.IsAtEntry"/>
    public static bool IsAtEntry(StreamFailed failure) => failure.IsAtEntry;
}
