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

/// <summary>Gives committed entries to the state machine's actor, and acts on what it reports: progress, snapshots and failures.</summary>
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
    private readonly Func<ApplyRun, ApplyRun?> _admit = features.Admit;
    private bool _lacksClassInMemory;

    public CommitNotice Notice { get; } = new(node);

    /// <inheritdoc cref="Applying.HasEnded"/>
    public bool HasEnded => applying.HasEnded;

    public void OnCommit(Effect.Commit commit)
    {
        proposals.OnCommit();
        applying.Add(commit);
        Apply();
        lag.Watch();
        operators.OnCommit();
        FetchMovedState();
    }

    public void OnApplied(RaftInput.Applied applied)
    {
        applying.OnApplied(applied.Index);
        node.Link.Status.AppliedIndex = applied.Index;
        node.Step(applied);
        Apply();
        health.OnApplied();
        snapshots.TakeWhenDue();
        Notice.OnApplied();
        requests.ReviewPages();
        OnFeatureInputs(EntriesApplied.Instance);
    }

    /// <summary>Handles a message if it is about the state, its snapshots or the features.</summary>
    public bool Receive(object message)
    {
        switch (message)
        {
            case CommitsTellable:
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

    public void OnActorEnded(IEnumerable<NodeId> peers)
    {
        applying.HasEnded = true;
        RaftActorsException cause = new("The state machine's actor ended unexpectedly.");
        if (node.Core is null)
        {
            node.Fail(cause.Message, cause);
            return;
        }

        // The messages in its mailbox are lost. So their requests are answered here, and the peers' message budgets are reset.
        foreach (NodeId peer in peers)
        {
            node.Link.Status.Peer(peer).RenewIncoming();
        }

        requests.AbandonWhatNeedsState(cause.Message);
        OnApplyFailed(new ApplyFailed(cause.Message, cause, node.Core.AppliedIndex));
    }

    /// <summary>Gives the state machine as much of what is committed as it may have now.</summary>
    private void Apply()
    {
        if (!node.IsEnding && applying.TakeNext(_admit) is { } runs)
        {
            children.StateMachine.Tell(runs);
        }
    }

    /// <summary>Any input of the features may release committed entries or proposals that they have held back.</summary>
    private void OnFeatureInputs(params ReadOnlySpan<IFeatureInput> inputs)
    {
        foreach (IFeatureInput input in inputs)
        {
            features.Step(input);
        }

        Apply();
        requests.RetryHeld();
    }

    private void OnApplyFailed(ApplyFailed failed)
    {
        if (applying.HasStopped)
        {
            return;
        }

        // A state that had diverged before may be the correct one, so an operator has to decide about it.
        if (failed.StopCause is StopCause.SkippedCommandKept && applying.Failure is null)
        {
            stream.Tell(new StateLost(MayRecur: true));
        }
        else if (failed.StopCause is StopCause.SqlDiverged)
        {
            stream.Tell(new StateLost(MayRecur: true));
        }
        else if (failed.StopCause is StopCause.SqlNotApplied)
        {
            // This may recur too. But such members may be the majority, so they do not pause between two copies.
            stream.Tell(new StateLost());
        }

        applying.OnFailed(failed);
        bool hasKilled = failed.Cause is CallHeldException || children.StateMachine.Crashes is { HasDiedInTrial: true };
        features.Step(new ApplyStopped(failed.Reason, failed.Suspects?.ToEntryRun())
        {
            HasKilled = hasKilled,
            AwaitsRebuild = failed.Health is StreamHealth.Diverged or StreamHealth.CatchingUp,
        });
        requests.RetryHeld();
        snapshots.OnStateMachineFailed();
        node.Step(new RaftInput.StateMachineFailed());
        Report(failed);
        _lacksClassInMemory = failed.Cause is WrongKindOfStateException && node.Link.Status.IsOnDisk;
        FetchMovedState();
    }

    /// <summary>
    /// A build may drop the class in memory after the move, but a new member can still get the log from before it. The leader's state
    /// replaces that log as soon as it shows the move.
    /// </summary>
    private void FetchMovedState()
    {
        if (_lacksClassInMemory && features.HasMovedToDisk)
        {
            _lacksClassInMemory = false;
            stream.Tell(new StateLost());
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
