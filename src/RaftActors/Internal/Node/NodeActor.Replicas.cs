using Akka.Actor;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.StateMachine;

namespace RaftActors.Internal.Node;

// What the node does on behalf of its ReplicaOversight.
internal sealed partial class NodeActor
{
    private void AfterReplicaEvent()
    {
        if (_isEnding)
        {
            return;
        }

        if (_replicas.RestartReason is { } reason)
        {
            ReplicaLogLines.Restarting(_log, _link.Id, Me, reason);
            Context.Parent.Tell(new NodeRestarts());
            End($"the state machine restarts: {reason}", RefusalCode.Stopping, null);
            return;
        }

        Apply();
        if (_replicas.Gate.IsHolding)
        {
            QueueFlush();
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
}
