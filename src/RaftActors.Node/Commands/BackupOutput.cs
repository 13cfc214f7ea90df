using RaftActors.Internal.Diagnostics;

namespace RaftActors.Node.Commands;

/// <summary>What <c>backup</c> and <c>restore</c> print: progress on standard error, and the result as JSON on standard output.</summary>
/// <param name="activity">What is done to a stream, such as "restoring".</param>
/// <param name="waiting">What happens before and between the streams.</param>
internal sealed class BackupOutput(string activity, string waiting) : ProgressLines, IProgress<BackupProgress>
{
    private const double MiB = 1 << 20;

    private volatile BackupProgress? _latest;
    private volatile string? _copying;

    /// <summary>One line for each stream.</summary>
    public static async Task<int> PrintAsync(IEnumerable<StreamBackup> streams)
    {
        foreach (StreamBackup stream in streams)
        {
            await Console.Out.WriteLineAsync(OperatorJson.Write(new
            {
                Outcome = "done",
                StreamId = stream.Id,
                Stream = stream.Name,
                stream.LastIndex,
                stream.SnapshotIndex,
                stream.EffectiveVersion,
                TakenAt = stream.TakenAt.UtcDateTime,
                stream.Bytes,
                stream.SqliteVersion,
            })).ConfigureAwait(false);
        }

        return ExitCode.Ok;
    }

    /// <summary>One line for each stream that a backup lacks.</summary>
    public static async Task PrintAsync(IEnumerable<MissingStream> streams)
    {
        foreach (MissingStream stream in streams)
        {
            string line = OperatorJson.Write(new { Outcome = "missing", StreamId = stream.Id, Stream = stream.Name, stream.Reason });
            await Console.Out.WriteLineAsync(line).ConfigureAwait(false);
        }
    }

    public static Task WarnOfLogsAsync(IEnumerable<StreamBackup> streams) =>
        streams.Where(s => s.SnapshotIndex < s.LastIndex).Select(s => s.Name ?? s.Id.ToString()).ToArray() is [_, ..] names
            ? Console.Error.WriteLineAsync(
                "raftactors: warning: these streams took no snapshot, so the backup has their log, with any data that they have deleted: "
                + TerminalText.Short(string.Join(", ", names)))
            : Task.CompletedTask;

    /// <summary>Of an incomplete backup, it also prints what is there and what is not.</summary>
    public static async Task<int> FailAsync(BackupException failure)
    {
        await PrintAsync(failure.Streams).ConfigureAwait(false);
        await PrintAsync(failure.Missing).ConfigureAwait(false);
        return await ExitCode.FailAsync(failure.Message, ExitCode.Failure).ConfigureAwait(false);
    }

    public void Report(BackupProgress value) => _latest = value;

    /// <summary>What a node says while it copies a state on disk; null when none does.</summary>
    public void ShowCopying(string? text) => _copying = text;

    protected override string Describe()
    {
        if (_copying is { } copying)
        {
            return TerminalText.Short(copying);
        }

        return _latest is (var stream, var done) && done < stream.Bytes
            ? $"{activity} stream {TerminalText.Short(stream.Name ?? stream.Id.ToString())}: {done / MiB:0} of {stream.Bytes / MiB:0} MiB"
            : waiting;
    }
}
