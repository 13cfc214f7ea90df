using RaftActors.Internal.Common;

namespace RaftActors.Internal.Wire;

/// <summary>From a member to its node's finalizer: another member of the stream has sent this.</summary>
internal sealed record DeploymentFrame(StreamContext Stream, NodeId From, DeploymentMessage Message) : IFinalizerMessage;
