using Akka.Actor;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.NodeParts;
using RaftActors.Internal.StateMachine;
using RaftActors.Internal.Wire;

namespace RaftActors.Internal.Replicas;

/// <summary>Acts on what the leader's <see cref="StateComparison"/> has found about this member.</summary>
internal sealed class OwnVerdicts(INode node, Applying applying, IActorRef stateMachine)
{
    private readonly Queue<HashReport> _reported = new();
    private LogIndex _judged;

    /// <summary>The last index at which this member's state was found equal to the majority's.</summary>
    public LogIndex Verified { get; private set; }

    public void OnHashed(HashReport report)
    {
        _reported.Enqueue(report);
        if (_reported.Count > HashPoll.MaxOpenRounds)
        {
            _reported.Dequeue();
        }
    }

    /// <summary>A verdict about the state that a snapshot has replaced is void.</summary>
    public void OnStateReplaced() => _reported.Clear();

    public void OnVerdict(HashVerdict verdict)
    {
        if (verdict.Index < _judged || !_reported.Any(r => r.Index == verdict.Index && r.Hash == verdict.Hash))
        {
            return;
        }

        _judged = verdict.Index;
        switch (verdict.Health)
        {
            case StreamHealth.Healthy:
                Verified = verdict.Index;
                applying.Dispute = null;
                break;
            case StreamHealth.Diverged:
                stateMachine.Tell(new StopApplying(
                    StreamHealth.Diverged,
                    $"this member's state differs from the majority's at index {verdict.Index}. "
                    + $"Replace it with 'raftactors rebuild' ({verdict.Hashes})"));
                break;
            case StreamHealth.Disputed:
                string why = $"the members' states differ at index {verdict.Index}, and no majority agrees. "
                    + $"Check that Apply and StateHash are deterministic ({verdict.Hashes})";
                if (applying.Dispute is null)
                {
                    ReplicaLogLines.Disputed(node.Log, node.Link.Id, node.Link.Self, why);
                }

                applying.Dispute = why;
                break;
        }
    }
}
