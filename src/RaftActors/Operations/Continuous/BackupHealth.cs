using Akka.Event;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Operations.Continuous;

/// <summary>How the continuous backups of a node are doing. It answers on any thread, also while the folder hangs.</summary>
internal sealed class BackupHealth(string folder, RaftClock clock, ILoggingAdapter log)
{
    /// <summary>What may be lost when all disks are.</summary>
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(10);

    private volatile State _state = new(null, null, null, null, null, null);
    private TimeSpan _workedAt = clock.Now;
    private bool _hasWorked;

    public (TimeSpan Age, string? Problem) Read()
    {
        (State state, TimeSpan now) = (_state, clock.Now);
        TimeSpan age = now - new[] { state.BusySince, state.UnsavedSince, state.Failure?.Since, now }.Min()!.Value;
        TimeSpan busy = now - (state.BusySince ?? now);
        string? problem = state.Failure is (_, var reason) ? $"backups to {folder} fail: {reason}"
            : busy > MaxAge ? $"the backup folder {folder} has not answered for {(long)busy.TotalSeconds} s"
            : state.WhyNoWhole is { } why ? why
            : age > MaxAge ? $"the backups in {folder} are {(long)age.TotalSeconds} s old: {state.WhyUnsaved}"
            : state.Damage;
        return (age, problem);
    }

    /// <summary>The writer begins to wait for the folder.</summary>
    public void OnBusy() => _state = _state with { BusySince = clock.Now };

    public void OnWorked()
    {
        if (!_hasWorked || _state.Failure is not null)
        {
            BackupLogLines.FolderWorks(log, folder);
        }

        (_state, _workedAt, _hasWorked) = (_state with { BusySince = null, Failure = null }, clock.Now, true);
    }

    public void OnFailed(string reason)
    {
        if (_state.Failure is null)
        {
            BackupLogLines.FolderFails(log, folder, reason);
        }

        _state = _state with { BusySince = null, Failure = (_workedAt, reason) };
    }

    public void Review(List<StreamBackups> streams, string? damage)
    {
        StreamBackups? oldest = streams.MinBy(stream => stream.UnsavedSince);
        _state = _state with
        {
            Damage = damage,
            UnsavedSince = oldest?.UnsavedSince,
            WhyUnsaved = oldest is null ? null
                : $"stream {oldest.Stream.Definition.Label} {(oldest.IsUnrooted ? "waits for a whole backup" : "has later entries")}",
            WhyNoWhole = streams.Find(stream => stream.WhyNoWhole is not null) is { } failed
                ? $"the whole backup of stream {failed.Stream.Definition.Label} has failed, and is retried: {failed.WhyNoWhole}"
                : null,
        };
    }

    private sealed record State(
        TimeSpan? BusySince,
        TimeSpan? UnsavedSince,
        string? WhyUnsaved,
        string? WhyNoWhole,
        string? Damage,
        (TimeSpan Since, string Reason)? Failure);
}
