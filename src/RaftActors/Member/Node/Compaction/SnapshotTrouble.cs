using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Members.Snapshots;

namespace RaftActors.Internal.Members.Node.Compaction;

/// <summary>Whether a member's snapshots, and the copies of its state on disk, get done. No caller notices if they do not.</summary>
internal sealed class SnapshotTrouble(INode node)
{
    private const int PauseForEachSecond = 10;

    private static readonly TimeSpan MinPause = TimeSpan.FromSeconds(30);

    private readonly Backlog _written = new();
    private SnapshotCaptured? _writing;
    private Failure? _ofSnapshot;
    private Failure? _ofCopy;

    public void OnWriting(SnapshotCaptured captured)
    {
        _writing = captured;
        NoteWritten();
    }

    public void OnFailed(SnapshotNotTaken notTaken, bool isCopy, TimeSpan took)
    {
        ref Failure? failure = ref isCopy ? ref _ofCopy : ref _ofSnapshot;
        TimeSpan retryAt = node.Now + MinPause + (took * PauseForEachSecond);
        failure = new Failure(notTaken.Reason, failure?.Since ?? node.Now, retryAt, StorageTrouble.IsShortage(notTaken.Cause));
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

    /// <summary>There is nothing to repeat: it is not needed any more, or has a cause with a health of its own.</summary>
    public void Forget(bool copies) => (_ofSnapshot, _ofCopy) = (null, copies ? null : _ofCopy);

    /// <summary>Only another attempt shows that a failure is over, and nobody may ask for one.</summary>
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
