using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.FsmCaller;
using RaftActors.Internal.Members.Node.Compaction;
using RaftActors.Internal.Members.Node.Readers;
using RaftActors.Internal.Members.Replicator;

namespace RaftActors.Internal.Members.Node;

/// <summary>
/// What operators ask of a member, and what they are answered: changes of the membership, other leaders, pauses, recovery, settings.
/// </summary>
internal sealed class OperatorRequests(
    INode node, MemberChannels channels, SnapshotSchedule snapshots, HeldLog holder, MachineMailbox stateMachine)
{
    // Those that the core has, by ticket.
    private readonly Dictionary<long, ClientRequest> _asked = [];
    private readonly List<PendingMembershipChange> _changesTooEarly = [];
    private readonly List<PendingTransferRequest> _handedOver = [];
    private long _ticket;
    private bool _hasRole;
    private bool _isElectionRequested;

    private StreamId Id => node.Link.Id;

    private NodeId Me => node.Link.Self;

    public void Take(ClientRequest request)
    {
        switch (request)
        {
            case PendingMembershipChange change:
                change.MayBeUnderWay = true;
                node.Step(new RaftInput.ChangeMembership(Register(change), change.Change));
                break;
            case PendingTransferRequest transfer:
                node.Step(new RaftInput.TransferLeadership(Register(transfer), transfer.Target, transfer.Timeout)
                {
                    IsOptional = transfer.IsOptional,
                });
                break;
            case PendingPause pause:
                node.Step(new RaftInput.PauseReplication(Register(pause), pause.Peer, pause.Duration));
                break;
            case PendingRecovery recovery:
                recovery.MayBeUnderWay = true;

                // What the operator says now comes first.
                node.Step(recovery.Input with { Ticket = Register(recovery), Places = [.. recovery.Input.Places, .. Places()] });
                break;
            case PendingReadOnlyMode mode:
                if (mode.IsChange)
                {
                    LogLines.ReadOnlyMode(node.Log, Id, Me, mode.IsReadOnly);
                }

                mode.Done();
                break;
            case PendingTuning tuning:
                node.Step(new RaftInput.Tune(node.Link.Status.Tuning));
                LogLines.Tuned(node.Log, Id, Me, node.Link.Status.Tuning);
                tuning.Done();
                break;
            case PendingTruncation truncation:
                Truncate(truncation);
                break;
            case PendingStoreSurvey or PendingStatePurge:
                stateMachine.Tell(request);
                break;
            case PendingLogSurvey survey:
                if (survey.Prunes)
                {
                    snapshots.PruneFallback();
                }

                survey.Answer(new(node.Core.LogBase.Index, snapshots.RecordedBase == node.Core.LogBase.Index, holder.Positions.InUse));
                break;
            case PendingElection election when !_hasRole:
                // The core ignores it until its incarnation is on disk, which is when it announces its first role.
                _isElectionRequested = true;
                election.Done();
                break;
            case PendingElection election:
                node.Step(new RaftInput.Campaign());
                election.Done();
                break;
            case PendingStepDown stepDown:
                node.Step(new RaftInput.StepDown());
                stepDown.Done();
                break;
            default:
                request.Abandon($"the request {request.GetType().Name} is not supported", RefusalCode.Invalid);
                break;
        }
    }

    /// <summary>Carries out an effect if it is an answer to an operator.</summary>
    public bool Run(Effect effect)
    {
        switch (effect)
        {
            case Effect.ChangeAccepted accepted:
                Asked<PendingMembershipChange>(accepted.Ticket)?.Answer(new MembershipCommitted(accepted.Membership, accepted.Index));
                return true;
            case Effect.ChangeRefused refused:
                OnChangeRefused(refused);
                return true;
            case Effect.TransferEnded ended:
                OnTransferEnded(ended);
                return true;
            case Effect.PauseAnswered answered:
                OnPauseAnswered(answered);
                return true;
            case Effect.RecoveryDone done:
                OnRecoveryDone(done);
                return true;
            case Effect.RecoveryRefused refused:
                LogLines.RecoveryRefused(node.Log, Id, Me, refused.Reason);
                Asked<PendingRecovery>(refused.Ticket)?.Answer(new RecoveryNotForced(refused.Reason));
                return true;
            default:
                return false;
        }
    }

    /// <summary>Entries are committed: perhaps the leader's own first among them, which changes of the membership wait for.</summary>
    public void OnCommit()
    {
        if (_changesTooEarly.Count == 0 || !node.Core.IsReady)
        {
            return;
        }

        PendingMembershipChange[] early = [.. _changesTooEarly.Where(static c => !c.IsAnswered)];
        _changesTooEarly.Clear();
        Array.ForEach(early, Take);
    }

    public void OnRoleChanged()
    {
        _hasRole = true;
        if (_isElectionRequested)
        {
            _isElectionRequested = false;
            node.Step(new RaftInput.Campaign());
        }
    }

    public void OnLeadershipLost()
    {
        foreach (PendingMembershipChange request in _changesTooEarly)
        {
            request.Answer(new MembershipNotChanged(
                ChangeRefusal.NotLeader, "this member no longer leads", node.Core.Leader, LeaderAddress()));
        }

        _changesTooEarly.Clear();
    }

    public void OnNewLeader(NodeId leader, Term term)
    {
        if (leader.IsNone)
        {
            return;
        }

        foreach (PendingTransferRequest request in _handedOver)
        {
            request.Answer(leader == Me
                ? new LeadershipNotTransferred(TransferOutcome.TimedOut, "this member was elected again", Me, channels.AddressOf(Me))
                : new LeadershipTransferred(leader, term));
        }

        _handedOver.Clear();
    }

    private void OnRecoveryDone(Effect.RecoveryDone done) =>
        Asked<PendingRecovery>(done.Ticket)?.Answer(new RecoveryForcedHere(done.Generation, done.Base));

    private void OnChangeRefused(Effect.ChangeRefused refused)
    {
        if (Asked<PendingMembershipChange>(refused.Ticket) is not { } request)
        {
            return;
        }

        if (refused.Refusal == ChangeRefusal.NotReady && node.Core.Role == Role.Leader)
        {
            // A new leader is ready in a moment; an operator need not ask twice for that.
            request.MayBeUnderWay = false;
            _changesTooEarly.Add(request);
            return;
        }

        request.Answer(refused.Refusal == ChangeRefusal.LeadershipLost
            ? new MembershipOutcomeUnknown(refused.Reason)
            : new MembershipNotChanged(refused.Refusal, refused.Reason, node.Core.Leader, LeaderAddress()));
    }

    private void OnTransferEnded(Effect.TransferEnded ended)
    {
        if (Asked<PendingTransferRequest>(ended.Ticket) is not { } request)
        {
            return;
        }

        switch (ended.Outcome)
        {
            case TransferOutcome.HandedOver:
                // Who leads now is known in a moment.
                _handedOver.Add(request);
                break;
            case TransferOutcome.LeadsAlready:
                request.Answer(new LeadershipTransferred(Me, node.Core.Term));
                break;
            default:
                request.Answer(new LeadershipNotTransferred(ended.Outcome, ReasonOf(ended), node.Core.Leader, LeaderAddress()));
                break;
        }
    }

    private void OnPauseAnswered(Effect.PauseAnswered answered)
    {
        if (Asked<PendingPause>(answered.Ticket) is not { } request)
        {
            return;
        }

        if (answered.Outcome is PauseOutcome.Paused or PauseOutcome.Resumed)
        {
            LogLines.ReplicationPaused(node.Log, Id, Me, request.Peer, request.Duration);
            request.Answer(new ReplicationPaused(request.Peer, request.Duration));
            return;
        }

        string reason = answered.Outcome switch
        {
            PauseOutcome.NotLeader => "this member does not lead",
            PauseOutcome.UnknownPeer => $"member {request.Peer} is not a peer of the leader",
            _ => $"the pause must be from 0 to {node.Link.Settings.MaxReplicationPause} (max-replication-pause)",
        };
        request.Answer(new ReplicationNotPaused(answered.Outcome, reason, node.Core.Leader, LeaderAddress()));
    }

    private void Truncate(PendingTruncation request)
    {
        RaftCore core = node.Core;
        if (snapshots.IsNewestUnusable)
        {
            request.Answer(new LogNotTruncated("the newest snapshot cannot be used; a new one is taken first", core.LogBase.Index.Next));
            return;
        }

        LogIndex highest = core.MayForgetUpTo.Next;
        if (request.FirstKept > highest)
        {
            string covered = core.Snapshot is { } snapshot
                ? $"the newest snapshot covers the log up to {snapshot.Last.Index}, and {core.AppliedIndex} is applied"
                : "there is no snapshot";
            string lost = $"entries up to {request.FirstKept.Previous} would be lost. Take a snapshot first (RaftStream.TakeSnapshotAsync)";
            request.Answer(new LogNotTruncated($"{covered}: {lost}", highest));
            return;
        }

        if (holder.ObjectTo(request.FirstKept) is { } objection)
        {
            request.Answer(objection);
            return;
        }

        node.Step(new RaftInput.TruncateLog(request.FirstKept));
        request.Answer(new LogTruncated(core.LogBase.Index.Next));
    }

    private long Register(ClientRequest request)
    {
        _asked.Add(++_ticket, request);
        return _ticket;
    }

    private T? Asked<T>(long ticket)
        where T : ClientRequest => _asked.Remove(ticket, out ClientRequest? request) ? (T)request : null;

    private string? LeaderAddress() => channels.AddressOf(node.Core.Leader);

    /// <summary>Where the members are now, for a membership that is rewritten.</summary>
    private IEnumerable<(NodeId Id, string Address)> Places() =>
        node.Link.Definition.Members.Where(m => m.Id == Me).Select(m => (m.Id, m.Address))
            .Concat(channels.All.Select(c => (c.Key, c.Value.Address)));

    private string ReasonOf(Effect.TransferEnded ended) => ended.Outcome switch
    {
        TransferOutcome.TimedOut =>
            $"member {ended.Target} did not take over in time: it is unreachable, or still catching up. The leader continues",
        TransferOutcome.NotLeader => "this member does not lead",
        TransferOutcome.NoTarget when ended.Target.IsNone => "no other member can lead",
        TransferOutcome.NoTarget when node.Core.Membership.MayLead(ended.Target) =>
            $"member {ended.Target} cannot lead: its state machine has stopped, it is shutting down, or it has lost its journal",
        TransferOutcome.NoTarget => $"member {ended.Target} cannot lead",
        _ => "another transfer is in progress",
    };
}
