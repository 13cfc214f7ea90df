using RaftActors.Features.Messaging;
using RaftActors.Features.Versions;

namespace RaftActors.Features.Deployments;

/// <summary>An operator lifts the hold, and waits at most this long for the finalization.</summary>
internal sealed class FinalizationRequest(TimeSpan timeout) : FeatureRequest
{
    public TimeSpan Timeout => timeout;
}

/// <summary>From a leader that awaits a decision: something has changed, so ask the nodes again.</summary>
internal sealed record DecisionWanted : IFeatureInput;

/// <summary>From a follower whose build is not finalized. Its leader may run the finalized one, and then nobody else polls.</summary>
internal sealed record FollowerIsAhead : IFeatureInput;

/// <summary>Another member of one of this node's streams has sent this.</summary>
internal sealed record DeploymentReceived(NodeMember Via, NodeId From, DeploymentMessage Message) : IFeatureInput;

/// <summary>Send the message through a member of this node to another member of its stream.</summary>
internal sealed record SendVia(NodeMember Via, NodeId To, DeploymentMessage Message) : FeatureEffect
{
    /// <summary>A finalizer speaks for its node, and so in no term.</summary>
    public ReplicaEnvelope Envelope => new(Via.Self, Term.Zero, Message);
}

/// <summary>Give this input to the leaders on this node that await a decision.</summary>
internal sealed record TellLeaders(IFeatureInput Due) : FeatureEffect;

/// <summary>Some stream on another node has committed this decision.</summary>
internal sealed record LearnDecision(Finalization Committed) : FeatureEffect;

/// <summary>Show in the status what is in the way of finalizing; null for nothing.</summary>
internal sealed record ShowObstacle(string? WaitsFor) : FeatureEffect;

/// <summary>These nodes keep the deployment from being finalized; none if only an operator's hold does, or nothing.</summary>
internal sealed record ShowBlockingNodes(IReadOnlyList<NodeId> Nodes) : FeatureEffect;
