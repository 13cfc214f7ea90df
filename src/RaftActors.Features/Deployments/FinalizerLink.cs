using RaftActors.Features.Messaging;

namespace RaftActors.Features.Deployments;

/// <summary>Passes what the finalizers of other nodes send through this stream to the <see cref="Finalizer"/> of this node.</summary>
internal sealed class FinalizerLink(FeatureContext member) : Feature
{
    public override void Handle(IFeatureInput input)
    {
        if (input is ReplicaEnvelope { Message: DeploymentMessage message } envelope && envelope.IsFromMember(member.Raft))
        {
            member.Emit(new TellFinalizer(envelope.From, message));
        }
    }
}

/// <summary>Give the node's finalizer a <see cref="DeploymentReceived"/>.</summary>
internal sealed record TellFinalizer(NodeId From, DeploymentMessage Message) : FeatureEffect;
