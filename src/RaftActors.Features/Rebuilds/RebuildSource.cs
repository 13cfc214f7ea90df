using RaftActors.Features.Messaging;
using RaftActors.Features.Versions;

namespace RaftActors.Features.Rebuilds;

/// <summary>On the leader: offers a fresh snapshot to a member's <see cref="StateRebuild"/>, which repeats unanswered requests.</summary>
internal sealed class RebuildSource(FeatureContext member) : Feature
{
    // A diverged member prevents the finalization that a deferred snapshot waits for.
    private const string DuringDeployment = "Restart the member instead: it replays its log, and serves if its state then matches. "
        + "Otherwise roll one node back and let it lead, or replace the member with an empty one";

    private readonly VersionRaising _versions = member.Get<VersionRaising>();
    private bool _isTaking;
    private string? _whyNotTaken;
    private LogIndex _taken;

    public override void Handle(IFeatureInput input)
    {
        switch (input)
        {
            case ReplicaEnvelope { Message: StateWanted wanted } envelope when !_isTaking && envelope.IsToLeader(member.Raft):
                OnWanted(envelope.From, wanted);
                break;
            case SnapshotAttempted attempt:
                (_isTaking, _whyNotTaken, _taken) = (false, attempt.Failure, attempt.Index);
                break;
        }
    }

    private void OnWanted(NodeId from, StateWanted wanted)
    {
        string? failure = member.Failure ?? (_whyNotTaken is not null && _versions.IsRollbackPossible
            ? $"{_whyNotTaken.TrimEnd('.')}. {DuringDeployment}"
            : _whyNotTaken);

        // Of a state on disk, only a snapshot that was just asked for is sure to have content.
        LogIndex available = member.Conditions.IsOnDisk ? _taken : member.Raft.Snapshot?.Last.Index ?? LogIndex.Zero;
        (_whyNotTaken, _taken) = (null, LogIndex.Zero);
        if (failure is not null)
        {
            member.Peers.Send(from, new StateRefused(failure));
        }
        else if (available > wanted.After)
        {
            member.Peers.Send(from, new StateOffered(available));
        }
        else if (member.Raft.AppliedIndex > wanted.After)
        {
            _isTaking = true;
            member.Emit(new TakeSnapshot(wanted.After));
        }
        else if (member.Raft.LastEntry.Index <= wanted.After)
        {
            // The member may have a snapshot of its own at the last index, and a stored snapshot is never overwritten.
            member.Append(this, LogRules.None.ToEntry());
        }
    }
}
