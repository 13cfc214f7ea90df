using RaftActors.Features;

namespace RaftActors.Internal.Members;

/// <summary>For the node's finalizer, by way of the supervisor.</summary>
internal interface IFinalizerMessage : Akka.Event.IDeadLetterSuppression;

internal sealed record ForFinalizer(IFeatureInput Input) : IFinalizerMessage;

/// <summary>To the finalizer: an operator lifts the hold on the deployment that the nodes run now.</summary>
internal sealed record FinalizeRequest(TimeSpan Timeout, TaskCompletionSource<RepairAnswer> Answer) : IFinalizerMessage;
