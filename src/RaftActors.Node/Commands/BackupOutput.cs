using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using RaftActors.Internal.Diagnostics;
using RaftActors.Node.Watching;

namespace RaftActors.Node.Commands;

/// <summary>What <c>backup</c> and <c>restore</c> print: progress on standard error, and the result as JSON on standard output.</summary>
internal sealed class BackupOutput : IProgress<BackupProgress>, IDisposable
{
    private const double MiB = 1 << 20;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private readonly long _started = Stopwatch.GetTimestamp();
    private readonly string _activity;
    private readonly string _waiting;
    private readonly Timer _timer;
    private volatile BackupProgress? _latest;
    private volatile string? _copying;

    /// <param name="activity">What is done to a stream, such as "restoring".</param>
    /// <param name="waiting">What happens before and between the streams.</param>
    public BackupOutput(string activity, string waiting)
    {
        (_activity, _waiting) = (activity, waiting);
        _timer = new Timer(_ => Console.Error.WriteLine(Describe(_latest)), null, Interval, Interval);
    }

    /// <summary>One line for each stream.</summary>
    public static async Task<int> PrintAsync(IEnumerable<StreamBackup> streams)
    {
        foreach (StreamBackup stream in streams)
        {
            JsonObject line = new()
            {
                ["outcome"] = "done",
                ["stream_id"] = stream.Id.Value,
                ["stream"] = stream.Name,
                ["last_index"] = stream.LastIndex.Value,
                ["snapshot_index"] = stream.SnapshotIndex.Value,
                ["effective_version"] = stream.EffectiveVersion,
                ["taken_at"] = stream.TakenAt.UtcDateTime,
                ["bytes"] = stream.Bytes,
            };
            await Console.Out.WriteLineAsync(line.ToJsonString()).ConfigureAwait(false);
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

    public void Dispose() => _timer.Dispose();

    private string Describe(BackupProgress? progress)
    {
        string state = _waiting;
        if (_copying is { } copying)
        {
            state = TerminalText.Short(copying);
        }
        else if (progress is (var stream, var done) && done < stream.Bytes)
        {
            string name = TerminalText.Short(stream.Name ?? stream.Id.ToString());
            state = string.Create(CultureInfo.InvariantCulture, $"{_activity} stream {name}: {done / MiB:0} of {stream.Bytes / MiB:0} MiB");
        }

        return string.Create(CultureInfo.InvariantCulture, $"[{Stopwatch.GetElapsedTime(_started).TotalSeconds:0} s] {state}");
    }
}
