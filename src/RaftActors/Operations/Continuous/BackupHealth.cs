using Akka.Event;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Operations.Continuous;

/// <summary>
/// The health of a node's continuous backups. The backup loop updates it, and any thread may read it, even while the folder hangs.
/// </summary>
internal sealed class BackupHealth(string folder, RaftClock clock, ILoggingAdapter log)
{
    /// <summary>
    /// How far the backups may lag behind, and so how many seconds of writes may be lost together with all disks. A longer lag, or a folder
    /// that does not answer for longer, is reported as a problem.
    /// </summary>
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(10);

    /// <summary>The current findings. The backup loop replaces them as a whole, so readers on other threads need no lock.</summary>
    private volatile State _state = new(null, null, null, null, null, null);

    /// <summary>When the folder last worked, on the node's clock. During a failure, the backups count as old since then.</summary>
    private TimeSpan _workedAt = clock.Now;

    /// <summary>True once the folder has worked in this process. The first success is logged.</summary>
    private bool _hasWorked;

    /// <summary>
    /// Returns how far the backups lag behind, and their most serious problem as text; null if they have none. Thread-safe.
    /// </summary>
    public (TimeSpan Age, string? Problem) Read()
    {
        State state = _state;
        TimeSpan now = clock.Now;
        TimeSpan age = now - new[] { state.BusySince, state.UnsavedSince, state.Failure?.Since, now }.Min()!.Value;
        TimeSpan busy = now - (state.BusySince ?? now);
        string? problem = state switch
        {
            { Failure: (_, var reason) } => $"backups to {folder} fail: {reason}",
            _ when busy > MaxAge => $"the backup folder {folder} has not answered for {(long)busy.TotalSeconds} s",
            { WholeFailure: { } why } => why,
            _ when age > MaxAge => $"the backups in {folder} are {(long)age.TotalSeconds} s old: {state.WhyUnsaved}",
            _ => state.Damage,
        };
        return (age, problem);
    }

    /// <summary>Records that the backup loop begins to access the folder, so that a folder which hangs can be reported.</summary>
    public void OnBusy() => _state = _state with { BusySince = clock.Now };

    /// <summary>Records that an access to the folder has succeeded. The first success, and the first after a failure, are logged.</summary>
    public void OnWorked()
    {
        if (!_hasWorked || _state.Failure is not null)
        {
            BackupLogLines.FolderWorks(log, folder);
        }

        _state = _state with { BusySince = null, Failure = null };
        _workedAt = clock.Now;
        _hasWorked = true;
    }

    /// <summary>Records that a round of the backup loop has failed. Only the first of consecutive failures is logged.</summary>
    public void OnFailed(string reason)
    {
        if (_state.Failure is null)
        {
            BackupLogLines.FolderFails(log, folder, reason);
        }

        _state = _state with { BusySince = null, Failure = (_workedAt, reason) };
    }

    /// <summary>
    /// Records after each round which stream has been unsaved longest, whether a whole backup has failed, and the audit's report of damaged
    /// files.
    /// </summary>
    public void Update(List<StreamBackups> streams, string? damage)
    {
        StreamBackups? oldest = streams.MinBy(stream => stream.UnsavedSince);
        string lack = oldest is { Saved.LacksWhole: true } ? "waits for a whole backup" : "has later entries";
        _state = _state with
        {
            Damage = damage,
            UnsavedSince = oldest?.UnsavedSince,
            WhyUnsaved = oldest is null ? null : $"stream {oldest.Stream.Definition.Label} {lack}",
            WholeFailure = streams.Find(stream => stream.Claim.Failure is not null) is { } failed
                ? $"the whole backup of stream {failed.Stream.Definition.Label} has failed, and is retried: {failed.Claim.Failure}"
                : null,
        };
    }

    /// <summary>The findings about the backups. Times are on the node's clock, and null means that there is no such finding.</summary>
    /// <param name="BusySince">When the running access to the folder began.</param>
    /// <param name="UnsavedSince">Since when the folder has been unable to restore the state of some stream.</param>
    /// <param name="WhyUnsaved">Names that stream, and what the folder lacks of it.</param>
    /// <param name="WholeFailure">Names a stream whose whole backup has failed, and the reason.</param>
    /// <param name="Damage">The audit's report of damaged files.</param>
    /// <param name="Failure">While rounds fail: when the folder last worked, and the latest error.</param>
    private sealed record State(
        TimeSpan? BusySince,
        TimeSpan? UnsavedSince,
        string? WhyUnsaved,
        string? WholeFailure,
        string? Damage,
        (TimeSpan Since, string Reason)? Failure);
}
