using RaftActors.Internal.NodeServices;

namespace RaftActors.Internal.Versions;

/// <summary>To the finalizer: an operator lifts the hold on the deployment that the nodes run now.</summary>
internal sealed record FinalizeRequest(TimeSpan Timeout, TaskCompletionSource<RepairAnswer> Answer) : IFinalizerMessage;
