using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Members.Snapshots;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members.Node.Compaction;

/// <summary>
/// Tracks snapshots, and copies of a state on disk, that fail or hang. It reports them for the member's health, since no caller notices
/// them, and decides when to retry: after a short pause if a snapshot is due anyway, and otherwise after a long one.
/// </summary>
internal sealed class SnapshotTrouble(INode node)
{
    private static readonly TimeSpan MinPause = TimeSpan.FromSeconds(30);

    private readonly Backlog _written = new();
    private SnapshotCaptured? _writing;
    private Failure? _ofSnapshot;
    private Failure? _ofCopy;
    private TimeSpan _pausedUntil;

    /// <summary>A snapshot that is due has to wait, because the last attempt has just failed.</summary>
    public bool IsPaused => node.Now < _pausedUntil;

    public void EndPause() => _pausedUntil = TimeSpan.Zero;

    public void OnWriting(SnapshotCaptured captured)
    {
        _writing = captured;
        NoteWritten();
    }

    public void OnNotTaken(SnapshotNotTaken notTaken, bool isCopy, TimeSpan took)
    {
        // A state that does not read back rarely heals soon, and each attempt stalls the state machine. A finalization ends the pause.
        bool isLasting = notTaken.Cause is SnapshotMismatchException or NotFinalizedException;
        if (notTaken is { Never: false, Cause: not null } && !isLasting)
        {
            ref Failure? failure = ref isCopy ? ref _ofCopy : ref _ofSnapshot;
            TimeSpan retryAt = node.Now + Backoff.AfterAttempt(took, MinPause);
            failure = new Failure(notTaken.Reason, failure?.Since ?? node.Now, retryAt, StorageTrouble.IsShortage(notTaken.Cause));
        }
        else
        {
            Forget(isCopy);
        }

        TimeSpan pause = isLasting ? node.Link.Settings.SnapshotTimeout : node.Link.Settings.SnapshotRetryInterval;
        _pausedUntil = node.Now + pause;
        if (!notTaken.Never)
        {
            // The retry needs a timer, because no further entry may be applied that would trigger it.
            node.Timers.StartSingleTimer(this, new SnapshotRetry(), pause);
        }
    }

    public void OnEnded(SnapshotAnswer answer, bool isCopy)
    {
        _writing = null;
        NoteWritten();
        if (answer is SnapshotCompleted)
        {
            Forget(isCopy);
        }
    }

    /// <summary>Forgets a failure that needs no retry: the snapshot is obsolete, or another health finding reports the cause.</summary>
    public void Forget(bool copies) => (_ofSnapshot, _ofCopy) = (null, copies ? null : _ofCopy);

    /// <summary>True if a failed attempt is to be repeated although none is due. Only a success ends the health finding.</summary>
    public bool IsRetryDue(out bool isCopy)
    {
        // A copy that nobody needs must not fill the disk again.
        _ofCopy = _ofCopy is { IsShortage: true } && node.Now >= _ofCopy.RetryAt ? null : _ofCopy;
        isCopy = node.Now >= _ofCopy?.RetryAt;
        return isCopy || node.Now >= _ofSnapshot?.RetryAt;
    }

    public string? Describe(StallCheck check)
    {
        // A large state is encoded or checked for a long time without writing anything.
        bool isSync = _writing?.Content is null;
        long? stuck = (isSync ? check : check with { Limit = node.Link.Settings.SnapshotTimeout }).Overdue(NoteWritten());
        return stuck is not null && isSync ? $"the state store has not become durable for {stuck} s. Check the disk of the state folder"
            : stuck is not null ? $"a snapshot has written nothing for {stuck} s"
            : _ofCopy is not null ? $"this member cannot copy its state for other members and backups: {_ofCopy.Reason}"
            : check.Overdue(_ofSnapshot?.Since) is not null ? $"snapshots fail, so the log grows: {_ofSnapshot!.Reason}"
            : null;
    }

    private TimeSpan? NoteWritten() => _written.Note(_writing?.Content?.Length ?? 0, _writing is not null, node.Now);

    private sealed record Failure(string Reason, TimeSpan Since, TimeSpan RetryAt, bool IsShortage);
}
