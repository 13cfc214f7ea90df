using Akka.Actor;
using RaftActors.Features;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Dispatch;
using RaftActors.Internal.MemberState;
using RaftActors.Internal.Peers;
using RaftActors.Internal.Snapshots;
using RaftActors.Internal.StateMachine;

namespace RaftActors.Internal.Node;

// What changes around the log: who leads, who belongs to the stream and can be reached, what has ended.
internal sealed partial class NodeActor
{
    // Only to tell what has changed. The core knows who leads, and the link publishes it for other threads.
    private Effect.RoleChanged? _lastRole;

    private void Rest(Effect.Quiesced quiesced)
    {
        _heartbeats.OnQuiescence(quiesced);
        if (quiesced.IsComplete)
        {
            _missing.Stop();
        }
    }

    private void Resume()
    {
        _heartbeats.OnQuiescence(null);
        if (!_isEnding)
        {
            _missing.Start();
        }
    }

    private void OnRoleChanged(Effect.RoleChanged change)
    {
        bool lostTerm = _lastRole is { Role: Role.Leader } last && (change.Role != Role.Leader || change.Term != last.Term);
        bool isNewLeader = change.Leader != (_lastRole?.Leader ?? NodeId.None);
        if ((change.Role, change.Term, change.Leader) != (_lastRole?.Role, _lastRole?.Term, _lastRole?.Leader))
        {
            _heartbeats.OnChanged();
            _features.Step(new RoleChanged());
        }

        if (lostTerm)
        {
            _formerFollowers.OnLeadershipLost(_lastRole!.Term);
        }

        _lastRole = change;
        _link.Status.Leading.SetElected(change.Role == Role.Leader ? change.Term : Term.Zero, Context.System.EventStream);
        if (!change.Leader.IsNone && (change.Leader, change.Term) != (_link.Status.Leader?.Leader, _link.Status.Leader?.Term))
        {
            _link.Status.Leader =
                new KnownLeader(change.Leader, Now, _core.Membership) { Term = change.Term, Date = _environment.Clock.Date };
        }

        if (_isElectionRequested)
        {
            _isElectionRequested = false;
            Step(new RaftInput.Campaign());
        }

        _sessionTime.OnRoleChanged(change.Role);
        LogLines.RoleChanged(_log, _link.Id, Me, change);
        bool takesCare = change.Role == Role.Leader && (_core.IsCaretaker || _applying.Failure is not null);
        _stateMachine.Tell(new RoleNotice(change.Role, change.Term, change.Leader, change.Reason, takesCare));
        Publish(new StreamRoleChanged(_link.Id, Me, change.Role, change.Term, change.Leader, change.Reason));
        if (lostTerm)
        {
            _snapshotActor.Tell(StopTransfers.Instance);
            _operators.OnLeadershipLost();
            _openProposals.AbandonInLog($"this member no longer leads: {change.Reason}");
        }

        if (isNewLeader)
        {
            _health.OnNewLeader();
            Publish(new StreamLeaderChanged(_link.Id, Me, change.Leader, change.Term));
            _forwarded.OnNewLeader(change.Leader);
            _pages.OnNewLeader(change.Leader);
            SweepForwarded();
            _operators.OnNewLeader(change.Leader, change.Term);
        }

        if (!change.Leader.IsNone)
        {
            if (isNewLeader)
            {
                RaftMeter.LeaderChanged(_link);
            }

            // Not here: the effects of this step must be done first.
            _openProposals.RetryLeaderless();
            Self.Tell(FlushRequests.Instance);
        }

        _health.LogChange();
    }

    private void OnMembershipChanged(Effect.MembershipChanged change)
    {
        LogLines.MembershipChanged(_log, _link.Id, Me, change);
        _channels.Adopt(_core.Membership);
        Publish(new StreamMembershipChanged(_link.Id, Me, change.Membership, change.Index));
        _health.LogChange();
    }

    private void OnReachability(PeerReachability reachability)
    {
        _channels.OnReachability(reachability);
        if (_start is null && !reachability.Reachable)
        {
            _forwarded.OnUnreachable(reachability.Peer);
            SweepForwarded();
            Step(new RaftInput.PeerUnreachable(reachability.Peer));
        }
    }

    /// <summary>Their deadlines may be earlier now.</summary>
    private void SweepForwarded()
    {
        if (_openProposals.Forwarded.Count > 0)
        {
            EnsureSweep();
        }
    }

    private void OnApplyFailed(ApplyFailed failed)
    {
        if (_applying.HasStopped)
        {
            return;
        }

        _applying.OnFailed(failed);
        _features.Step(new ApplyStopped(failed.Reason, failed.Suspects?.ToEntryRun()));
        _snapshots.OnStateMachineFailed();
        Step(new RaftInput.StateMachineFailed());
        if (failed.IsStoreDiscarded)
        {
            LogLines.StateMachineFailed(_log, failed.Cause, _link.Id, Me, failed.Reason);
            Restart("its state store is damaged");
        }
        else
        {
            Report(failed);
        }
    }

    /// <summary>
    /// Only a failure is published as <see cref="StreamFailed"/>. Programs exit on that event, and a member that waits for an upgrade or a
    /// rebuild has to keep voting.
    /// </summary>
    private void Report(ApplyFailed failed)
    {
        switch (failed.Health)
        {
            case StreamHealth.Failed:
                LogLines.StateMachineFailed(_log, failed.Cause, _link.Id, Me, failed.Reason);
                Context.Parent.Tell(new StateMachineFailed(failed.Reason, failed.Cause, failed.Suspects is not null));
                break;
            case StreamHealth.NeedsUpgrade:
                ReplicaLogLines.NeedsUpgrade(_log, _link.Id, Me, failed.Reason);
                break;
            case StreamHealth.Diverged:
                ReplicaLogLines.Diverged(_log, _link.Id, Me, failed.Reason);
                break;
        }
    }

    private void OnChildEnded(IActorRef child)
    {
        if (child.Equals(_journal))
        {
            Fail("the actor of the journal ended unexpectedly", null);
            return;
        }

        if (!child.Equals(_stateMachine))
        {
            // It was restarted too often: restart the stream, with backoff.
            throw new RaftActorsException($"{child.Path.Name} of stream {_link.Id} was restarted too often.");
        }

        _applying.HasEnded = true;
        RaftActorsException cause = new("The state machine's actor ended unexpectedly.");
        if (_start is not null)
        {
            Fail(cause.Message, cause);
            return;
        }

        // What was in its mailbox is gone: nobody else answers it, or tells that its room is free.
        foreach (NodeId peer in _channels.Actors.Keys)
        {
            _link.Status.Peer(peer).RenewIncoming();
        }

        AbandonWhatNeedsState(cause.Message);
        OnApplyFailed(new ApplyFailed(cause.Message, cause, _core.AppliedIndex));
    }
}
