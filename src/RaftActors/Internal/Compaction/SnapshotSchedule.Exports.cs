using Akka.Actor;
using RaftActors.Internal.Clients;
using RaftActors.Internal.Snapshots;

namespace RaftActors.Internal.Compaction;

// The snapshots of a state on disk: see StoreExport.
internal sealed partial class SnapshotSchedule
{
    private static readonly object ExportKey = new();

    private readonly List<PendingSnapshot> _exportRequests = [];

    // Null for a state in memory.
    private StoreExport? _export;
    private SnapshotCaptured? _exporting;
    private bool _isExporting;

    /// <summary>The core wants a peer to get the newest snapshot.</summary>
    public void Send(Effect.SendSnapshot send)
    {
        if (_export?.TrySend(send) != false)
        {
            snapshots.Tell(send);
        }
        else
        {
            ContinueExports();
        }
    }

    private void TakeExport(PendingSnapshot request, LogIndex after)
    {
        if (_export!.Index > after && _export.Index == Newest && !_isTaking)
        {
            _export.Lease(request.UsedUntil);
            request.Answer(new SnapshotCompleted(Newest));
        }
        else
        {
            _exportRequests.Add(request);
            ContinueExports();
        }
    }

    /// <summary>Begins what had to wait for the previous snapshot.</summary>
    private void ContinueExports()
    {
        if (_export is null || _isTaking)
        {
            return;
        }

        _exportRequests.RemoveAll(static request => request.IsAnswered);
        if (_exportRequests.Count == 0 && !_export.HasWaitingPeers)
        {
            return;
        }

        if (applying.Failure is { } failure)
        {
            AnswerExports(new SnapshotFailed(failure));
        }
        else if (_export.Index == Newest && Newest == node.Core.AppliedIndex && Newest > LogIndex.Zero)
        {
            AnswerExports(new SnapshotCompleted(Newest));
        }
        else if ((_export.MayBegin || _exportRequests.Exists(static r => r.UsedUntil is not null)) && node.Core.AppliedIndex >= Newest)
        {
            // Members ask again and again after a failure. A backup is repeated by an operator, who may just have freed the disk.
            Begin(isRewriting: node.Core.AppliedIndex == Newest, isExport: true);
        }

        WatchExport();
    }

    private void EndExport(SnapshotAnswer answer)
    {
        (_isExporting, _exporting) = (false, null);
        if (answer is SnapshotCompleted completed)
        {
            _export!.OnWritten(completed.Index);
        }
        else
        {
            _export!.OnFailed(node.Now - _begunAt);
        }

        AnswerExports(answer);
    }

    private void AnswerExports(SnapshotAnswer answer)
    {
        foreach (PendingSnapshot request in _exportRequests)
        {
            _export!.Lease(answer is SnapshotCompleted ? request.UsedUntil : null);
            request.Answer(answer);
        }

        _exportRequests.Clear();
        if (answer is SnapshotCompleted)
        {
            _export!.ResumePeers();
        }
    }

    private void WatchExport()
    {
        if (_export is not null && !node.Timers.IsTimerActive(ExportKey))
        {
            node.Timers.StartSingleTimer(ExportKey, new ExportDue(), _export.Grace / 2);
        }
    }

    private void OnExportDue()
    {
        if (_exporting is { Written.IsCompleted: false } captured)
        {
            _export!.ShowProgress(captured);
            _exportRequests.ForEach(request => request.OnCopied?.Invoke(captured.Content!.Length));
        }

        ContinueExports();
        TakeWhenDue();
        if (_isTaking || _export!.InUse is not null || (node.Core.AppliedIndex < Newest && applying.Failure is null))
        {
            WatchExport();
        }
        else if (applying.Failure is null)
        {
            // After a failure, the next start may need the copy. No snapshot begins meanwhile, because it might have the same index.
            _isTaking = true;
            LogIndex? kept = holder.NeedsBaseSnapshot ? node.Core.LogBase.Index : null;
            _export.ForgetBelow(kept == Newest ? Newest : Newest.Next);
            snapshots.Tell(new DeleteExports(Newest.Next, kept));
        }
    }
}
