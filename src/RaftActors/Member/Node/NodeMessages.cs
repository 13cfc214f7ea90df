using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members.Node;

/// <summary>To the supervisor, each stream and its node: a stop will follow, so move leadership away while requests are served.</summary>
internal sealed record BeginShutdown
{
    public static BeginShutdown Instance { get; } = new();
}

/// <summary>To a node, behind the requests that came before: answer what is open, step down, end.</summary>
internal sealed record StopNode : IBehindClients;

/// <summary>To a node itself: look for requests whose time is up.</summary>
internal sealed record SweepRequests
{
    public static SweepRequests Instance { get; } = new();
}

/// <summary>To a node itself: ending has taken too long.</summary>
internal sealed record EndTimedOut;
