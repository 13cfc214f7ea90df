using RaftActors.Internal.Clients;
using RaftActors.Internal.NodeParts;
using RaftActors.Internal.Versions;
using RaftActors.Internal.Wire;

namespace RaftActors.Internal.Replicas;

/// <summary>On the leader: serves a fresh snapshot to a member's <see cref="StateRebuild"/>, which repeats unanswered requests.</summary>
internal sealed class RebuildSource(
    INode node,
    ReplicaPeers peers,
    RuleEntries rules,
    VersionRaising versions,
    Applying applying,
    SnapshotSchedule snapshots)
{
    // A diverged member prevents the finalization that a deferred snapshot waits for.
    private const string DuringDeployment = "Restart the member instead: it replays its log, and serves if its state then matches. "
        + "Otherwise roll one node back and let it lead, or replace the member with an empty one";

    private PendingSnapshot? _taking;

    public void OnWanted(NodeId member, StateWanted wanted)
    {
        if (_taking is { IsAnswered: false })
        {
            return;
        }

        string? failure = applying.Failure ?? (_taking?.Task is { IsCompleted: true, Result: SnapshotFailed no } ? Why(no) : null);
        _taking = null;
        if (failure is not null)
        {
            peers.Send(member, new StateRefused(failure));
        }
        else if (node.Core.Snapshot is { } snapshot && snapshot.Last.Index > wanted.After)
        {
            peers.Send(member, new StateOffered(snapshot.Last.Index));
        }
        else if (node.Core.AppliedIndex > wanted.After)
        {
            _taking = new PendingSnapshot();
            snapshots.Take(_taking);
        }
        else if (node.Core.LastEntry.Index <= wanted.After)
        {
            // The member may have a snapshot of its own at the last index, and a stored snapshot is never overwritten.
            rules.Append(LogRules.None);
        }
    }

    private string Why(SnapshotFailed failed) =>
        versions.IsRollbackPossible ? $"{failed.Reason.TrimEnd('.')}. {DuringDeployment}" : failed.Reason;
}
