using RaftActors.Internal.Common;
using RaftActors.Internal.NodeParts;

namespace RaftActors.Internal.Replicas;

/// <summary>The snapshot store has saved or deleted this member's verdict, or failed to.</summary>
internal sealed record VerdictWritten(Exception? Failure) : IReplicaEvent;

/// <summary>From the node to itself: it leads, and its role or the membership has just changed.</summary>
internal sealed record LeaderViewChanged : IReplicaEvent;

/// <summary>A timer's key and its message.</summary>
internal sealed record ReplicaTimer(string Name) : IReplicaEvent
{
    public static ReplicaTimer Versions { get; } = new(nameof(Versions));

    public static ReplicaTimer Comparison { get; } = new(nameof(Comparison));

    public static ReplicaTimer Verdict { get; } = new(nameof(Verdict));

    public static ReplicaTimer Skips { get; } = new(nameof(Skips));

    public static ReplicaTimer Rebuild { get; } = new(nameof(Rebuild));

    public static ReplicaTimer Date { get; } = new(nameof(Date));

    public static ReplicaTimer Firing { get; } = new(nameof(Firing));

    public void Start(INode node, TimeSpan delay) => node.Timers.StartSingleTimer(this, this, delay);
}
