using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members.Node;

/// <summary>
/// Announces that a stop will follow, so that leaders transfer their leadership while requests are still served. Sent to the supervisor,
/// which passes it on to each stream and its node.
/// </summary>
internal sealed record BeginShutdown
{
    public static BeginShutdown Instance { get; } = new();
}

/// <summary>
/// Tells a node to stop gracefully: to answer its open requests, step down and end. It queues behind the clients' requests that arrived
/// earlier.
/// </summary>
internal sealed record StopNode : IBehindClients;

/// <summary>
/// The tick of a node's request timer. The node then times out the requests that are overdue, and retries those that wait.
/// </summary>
internal sealed record SweepRequests
{
    public static SweepRequests Instance { get; } = new();
}

/// <summary>
/// The tick of an ending node's timer: the state machine has not finished its last calls in time, so the node stops without waiting.
/// </summary>
internal sealed record EndTimedOut;
