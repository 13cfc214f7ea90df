using Akka.Actor;
using RaftActors.Features;
using RaftActors.Features.Answers;
using RaftActors.Features.Machines;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.FsmCaller;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Members.Log;
using RaftActors.Internal.Members.Node.Apply;
using RaftActors.Internal.Members.Node.Compaction;
using RaftActors.Internal.Members.Node.FeatureHosting;
using RaftActors.Internal.Members.Node.Health;
using RaftActors.Internal.Members.Node.Writes;
using RaftActors.Internal.Members.Snapshots;

namespace RaftActors.Internal.Members.Node;

/// <summary>
/// Sends committed entries to the state machine, and acts on what the state machine reports: progress, snapshots and failures. Runs in the
/// node's actor.
/// </summary>
internal sealed class ApplyLoop(
    INode node,
    IActorRef stream,
    NodeChildren children,
    Applying applying,
    NodeRequests requests,
    Proposals proposals,
    OperatorRequests operators,
    SnapshotSchedule snapshots,
    MemberHealth health,
    FeatureHost features,
    ApplyLagWatch lag)
{
    /// <summary>
    /// The features' check of each run of committed entries: it marks skipped entries, or returns null while the run has to wait. The
    /// delegate is cached, so that a commit does not allocate one.
    /// </summary>
    private readonly Func<ApplyRun, ApplyRun?> _admit = features.Admit;

    /// <summary>
    /// True if the state machine has stopped because the log or snapshot is of a state in memory, and this build has only the class that
    /// keeps its state on disk. Cleared when <see cref="RequestRebuildIfMoved"/> has asked for a rebuild.
    /// </summary>
    private bool _lacksClassInMemory;

    /// <summary>Tells followers the commit index when no further append carries it.</summary>
    public CommitNotice Notice { get; } = new(node);

    /// <summary>True if the state machine's actor has ended, so that nothing sent to it would be answered.</summary>
    public bool HasEnded => applying.HasEnded;

    /// <summary>
    /// Handles newly committed entries: queues them for the state machine, sends it as many as the apply window allows, and informs the
    /// parts that wait for a commit.
    /// </summary>
    public void OnCommit(Effect.Commit commit)
    {
        proposals.OnCommit();
        applying.Add(commit);
        SendCommitted();
        lag.Watch();
        operators.OnCommit();
        RequestRebuildIfMoved();
    }

    /// <summary>
    /// Handles the state machine's report that it has applied everything up to an index. Publishes the index, tells the core, refills the
    /// apply window, and informs the parts that wait for applied entries.
    /// </summary>
    public void OnApplied(RaftInput.Applied applied)
    {
        applying.OnApplied(applied.Index);
        node.Link.Status.AppliedIndex = applied.Index;
        node.Step(applied);
        SendCommitted();
        health.OnApplied();
        snapshots.TakeWhenDue();
        Notice.OnApplied();
        requests.ReviewPages();
        OnFeatureInputs(EntriesApplied.Instance);
    }

    /// <summary>Handles a message if it is about the state machine, its snapshots, the features or the commit notice.</summary>
    /// <returns>False if the message is of another kind.</returns>
    public bool TryHandle(object message)
    {
        switch (message)
        {
            case CommitNoticeDue:
                Notice.Send();
                return true;
            case StateRestored restored:
                features.OnSnapshotReport(restored);
                snapshots.OnRestored(restored);
                OnApplied(new RaftInput.Applied(restored.Index));
                return true;
            case ISnapshotReport report:
                features.OnSnapshotReport(report);
                snapshots.OnReport(report);
                return true;
            case ApplyLags lags:
                OnFeatureInputs(lags);
                lag.Watch();
                return true;
            case IFeatureInput input:
                OnFeatureInputs(input);
                return true;
            case MachineReports reports:
                OnFeatureInputs(reports.Inputs);
                return true;
            case StandInChanged changed:
                applying.StandIn = changed.StandIn;
                return true;
            case ApplyFailed failed:
                OnApplyFailed(failed);
                return true;
            default:
                return false;
        }
    }

    /// <summary>
    /// Handles the unexpected end of the state machine's actor. During recovery the node fails. Later this counts as a failure of the state
    /// machine: the member applies nothing more, but still votes and stores the log.
    /// </summary>
    public void OnActorEnded(IEnumerable<NodeId> peers)
    {
        applying.HasEnded = true;
        RaftActorsException cause = new("The state machine's actor ended unexpectedly.");
        if (node.Core is null)
        {
            node.Fail(cause.Message, cause);
            return;
        }

        // The messages in that actor's mailbox are lost. So their requests are answered here, and the peers' message budgets are reset.
        foreach (NodeId peer in peers)
        {
            node.Link.Status.Peer(peer).RenewIncoming();
        }

        requests.AbandonWhatNeedsState(cause.Message);
        OnApplyFailed(new ApplyFailed(cause.Message, cause, node.Core.AppliedIndex));
    }

    /// <summary>
    /// Sends the state machine the next committed entries, as many as the apply window and the features allow. An ending node sends none.
    /// </summary>
    private void SendCommitted()
    {
        if (!node.IsEnding && applying.TakeNext(_admit) is { } runs)
        {
            children.StateMachine.Tell(runs);
        }
    }

    /// <summary>
    /// Gives inputs to the runtime's features, such as versions, timers and skips. Any input may release committed entries, proposals or
    /// reads that a feature has held back, so those are tried again afterwards.
    /// </summary>
    private void OnFeatureInputs(params ReadOnlySpan<IFeatureInput> inputs)
    {
        foreach (IFeatureInput input in inputs)
        {
            features.Step(input);
        }

        SendCommitted();
        requests.RetryHeld();
    }

    /// <summary>
    /// Handles the first report that the state machine has stopped applying: answers the waiting callers, tells the features and the Raft
    /// core, reports the failure, and asks for another member's state where that is safe. The member still votes and stores the log. Later
    /// reports are ignored.
    /// </summary>
    private void OnApplyFailed(ApplyFailed failed)
    {
        if (applying.HasStopped)
        {
            return;
        }

        RequestRebuildIfSafe(failed.StopCause);
        applying.OnFailed(failed);
        bool hasKilledProcess = failed.Cause is CallHeldException || children.StateMachine.Crashes is { HasDiedInTrial: true };
        features.Step(new ApplyStopped(failed.Reason, failed.Suspects?.ToEntryRun())
        {
            HasKilled = hasKilledProcess,
            AwaitsRebuild = failed.Health is StreamHealth.Diverged or StreamHealth.CatchingUp,
        });
        requests.RetryHeld();
        snapshots.OnStateMachineFailed();
        node.Step(new RaftInput.StateMachineFailed());
        ReportFailure(failed);
        _lacksClassInMemory = failed.Cause is WrongKindOfStateException && node.Link.Status.IsOnDisk;
        RequestRebuildIfMoved();
    }

    /// <summary>
    /// Asks the stream's actor to replace the stopped state with another member's, if the cause of the stop shows that this is safe without
    /// an operator's decision.
    /// </summary>
    private void RequestRebuildIfSafe(StopCause? cause)
    {
        // A state that had diverged before may be the correct one, so an operator has to decide about it.
        if (cause is StopCause.SkippedCommandKept && applying.Failure is null)
        {
            stream.Tell(new StateLost(MayRecur: true));
        }
        else if (cause is StopCause.SqlDiverged)
        {
            stream.Tell(new StateLost(MayRecur: true));
        }
        else if (cause is StopCause.SqlNotApplied)
        {
            // This may recur too. But such members may be the majority, so they do not pause between two copies.
            stream.Tell(new StateLost());
        }
    }

    /// <summary>
    /// Asks for a rebuild from the leader's state if this build cannot apply the log from before the state's move to disk, as soon as the
    /// log shows that move. A build may drop the in-memory class after the move, but a new member can still be sent the older log.
    /// </summary>
    private void RequestRebuildIfMoved()
    {
        if (_lacksClassInMemory && features.HasMovedToDisk)
        {
            _lacksClassInMemory = false;
            stream.Tell(new StateLost());
        }
    }

    /// <summary>
    /// Logs why the state machine has stopped, and restarts the node if its store is damaged. Only a real failure goes to the stream's
    /// actor, to be published as <see cref="StreamFailed"/>: programs exit on that event, and a member that waits for an upgrade or a
    /// rebuild has to keep voting.
    /// </summary>
    private void ReportFailure(ApplyFailed failed)
    {
        switch (failed.Health)
        {
            case var _ when failed.IsStoreDiscarded:
                LogLines.StateMachineFailed(node.Log, failed.Cause, node.Link.Id, node.Link.Self, failed.Reason);
                node.Restart("its state store is damaged");
                break;
            case StreamHealth.Failed:
                LogLines.StateMachineFailed(node.Log, failed.Cause, node.Link.Id, node.Link.Self, failed.Reason);
                stream.Tell(new StateMachineFailed(failed.Reason, failed.Cause, failed.Suspects is not null));
                break;
            case StreamHealth.NeedsUpgrade:
                ReplicaLogLines.NeedsUpgrade(node.Log, node.Link.Id, node.Link.Self, failed.Reason);
                break;
            case StreamHealth.Diverged:
                ReplicaLogLines.Diverged(node.Log, node.Link.Id, node.Link.Self, failed.Reason);
                break;
        }
    }
}
