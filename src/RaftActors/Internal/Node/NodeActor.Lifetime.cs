using Akka.Actor;
using RaftActors.Features;
using RaftActors.Internal.Clients;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Log;
using RaftActors.Internal.Peers;
using RaftActors.Internal.StateMachine;

namespace RaftActors.Internal.Node;

// How a node begins, with what the journal holds, and how it ends: drained as asked, or at once because going on could break a promise.
internal sealed partial class NodeActor
{
    private static readonly object EndKey = new();

    // With stop-timeout it must fit into the 5 seconds that Akka's coordinated shutdown gives to a phase.
    private static readonly TimeSpan LastCalls = TimeSpan.FromSeconds(1);

    private TimeSpan _stopBy;
    private TimeSpan? _handOverBy;
    private bool _isEnding;

    private void OnStarting(NodeStart start, object message)
    {
        switch (message)
        {
            case ClientRequest request:
                request.Abandon("the stream's node is starting", RefusalCode.Stopping);
                break;
            case ApplyFailed failed:
                Fail(failed.Reason, failed.Cause);
                break;
            case RecoveredEvents or RecoveryFinished or StateMachineReady or ISnapshotReport:
                if (start.Take(message) is { } core)
                {
                    Begin(core, start);
                }

                break;
            case RaftInput or StrangerFrame or SpeaksFromElsewhere or ForwardedAnswers or TracedEntries or IFeatureInput or MachineReports:
                // Peers do not know that this member is not there yet.
                break;
            default:
                OnAlways(message);
                break;
        }
    }

    /// <summary>What matters while the node starts, too.</summary>
    private void OnAlways(object message)
    {
        switch (message)
        {
            case SessionsReport sessions:
                _sessionTime.OnSessions(sessions);
                break;
            case UserMessageReceived userMessage when _start is null && !_applying.HasEnded:
                _stateMachine.Tell(userMessage);
                break;
            case UserMessageReceived userMessage:
                userMessage.Room.Release(userMessage.Data.Length);
                _environment.Traffic.DroppedUserMessage();
                break;
            case PeerReachability reachability:
                OnReachability(reachability);
                break;
            case JournalFailed failed:
                Fail(failed.Reason, failed.Cause);
                break;
            case BeginShutdown:
                ShutDownIfAsked();
                break;
            case StopNode:
                OnStop();
                break;
            case Terminated terminated:
                OnChildEnded(terminated.ActorRef);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void Begin(RaftCore core, NodeStart start)
    {
        _core = core;
        _tail = start.Tail;
        _start = null;
        _identity.Start();
        _channels.Adopt(core.Membership);
        _snapshots.Start(start.Snapshot, start.SnapshotBytes, start.IsNewestUnusable, start.MayHaveUnfinishedSnapshots);
        _environment.Watcher?.OnStarted(core);
        _features.Start();
        Step(new RaftInput.Start());
        _features.Step(start.Verdict);
        ShutDownIfAsked();
        _link.Gate.Open(Self, _channels.Actors);
        _missing.Start();
        Context.Parent.Tell(NodeStarted.Instance);
    }

    private void ShutDownIfAsked()
    {
        if (_start is null && _link.Gate.IsShuttingDown)
        {
            Step(new RaftInput.TransferLeadership(0, NodeId.None, TimeSpan.Zero) { IsFinal = true });
            _pages.EndWaits();
        }
    }

    private void OnStop()
    {
        if (_proposals.IsStopping)
        {
            return;
        }

        _stopBy = Now + _link.Settings.StopTimeout;
        _proposals.Stop();
        _reads.Flush();
        ShutDownIfAsked();
        EndWhenDrained();
    }

    private void EndWhenDrained()
    {
        if (!_proposals.IsStopping || _isEnding)
        {
            return;
        }

        _openRequests.Sweep(static _ => { });
        _openProposals.Sweep(static _ => { });
        bool isRunning = _start is null;
        if (isRunning && (!_openRequests.IsEmpty || !_openProposals.IsEmpty) && Now < _stopBy)
        {
            EnsureSweep();
            return;
        }

        if (isRunning && _core.Role == Role.Leader)
        {
            // If the core has found no successor that can serve, it takes the best there is: a handover takes a round trip, an election
            // without one several. But a stop does not wait long for members that do not answer.
            if (_handOverBy is null)
            {
                _handOverBy = Now + _link.Settings.ElectionTimeoutMin;
                Step(new RaftInput.TransferLeadership(0, NodeId.None, _link.Settings.ElectionTimeoutMin));
            }

            if (_core.Role == Role.Leader && !_core.TransferTarget.IsNone && Now < _stopBy && Now < _handOverBy)
            {
                EnsureSweep();
                return;
            }

            // Nobody is left to whom the timers and transfers of what comes next would matter. Told to actors that are being stopped, they
            // would show as dead letters.
            EndTimersAndTransfers();
            Step(new RaftInput.StepDown());
        }
        else if (isRunning && Now < _stopBy && !_formerFollowers.Drain())
        {
            EnsureSweep();
            return;
        }

        Context.Parent.Tell(NodeDrained.Instance);
        End("the stream has been stopped", RefusalCode.Stopping, null);
    }

    /// <summary>Nothing more is acknowledged, sent or written from here on.</summary>
    public void Fail(string reason, Exception? cause)
    {
        Context.Parent.Tell(new NodeFailed(reason, cause));
        End($"the stream has failed here: {reason}", RefusalCode.StreamFailed, cause ?? new RaftActorsException(reason));
    }

    private void Restart(string reason)
    {
        ReplicaLogLines.Restarting(_log, _link.Id, Me, reason);
        Context.Parent.Tell(new NodeRestarts());
        End($"the state machine restarts: {reason}", RefusalCode.Stopping, null);
    }

    private void End(string reason, RefusalCode code, Exception? cause)
    {
        _isEnding = true;
        _inputs.Clear();
        _link.Status.Leading.SetElected(Term.Zero, Context.System.EventStream);
        _link.Gate.Close(Self, reason, code);
        AbandonOpen(reason, code);
        Timers.Cancel(SweepKey);
        _missing.Stop();
        _heartbeats.Stop();
        EndTimersAndTransfers();
        foreach (IActorRef child in _channels.Actors.Values.Select(channel => ((PeerChannel)channel).Replicator).Append(_journal))
        {
            Context.Stop(child);
        }

        if (_applying.HasEnded)
        {
            Context.Stop(Self);
            return;
        }

        // The state machine gets its last calls in order, before it is stopped with everything else.
        _stateMachine.Tell(new ShutdownStateMachine(reason, cause));
        Timers.StartSingleTimer(EndKey, EndTimedOut.Instance, LastCalls);
    }

    private void EndTimersAndTransfers()
    {
        if (_election.IsNobody())
        {
            return;
        }

        Context.Stop(_election);
        Context.Stop(_snapshotActor);
        _election = ActorRefs.Nobody;
        _snapshotActor = ActorRefs.Nobody;
    }

    private void OnEnding(object message)
    {
        switch (message)
        {
            case ClientRequest request:
                request.AbandonUnserved();
                break;
            case EndTimedOut:
                Context.Stop(Self);
                break;
            case Terminated terminated when terminated.ActorRef.Equals(_stateMachine):
                Context.Stop(Self);
                break;
        }
    }
}
