using RaftActors.Internal.Node;
using RaftActors.Internal.Versions;

namespace RaftActors.Internal.Replicas;

/// <summary>A message that the node passes to its <see cref="ReplicaOversight"/>.</summary>
internal interface IReplicaEvent;

/// <summary>To a replicator: send this to the peer. From one: the peer has sent this. The term is the sender's.</summary>
internal sealed record ReplicaEnvelope(NodeId From, Term Term, ReplicaMessage Message) : IReplicaEvent;

/// <summary>From a replicator: the peer's first acknowledgement in this term, or since it restarted. Old means 0.2.0 or earlier.</summary>
internal sealed record PeerSeen(NodeId Peer, bool IsOld) : IReplicaEvent;

/// <summary>From the state machine's actor: the rules in force at this index.</summary>
internal sealed record RulesApplied(LogIndex Index, LogRules Rules) : IReplicaEvent;

/// <summary>From the state machine's actor: the answer to a <see cref="HashPoll"/>.</summary>
internal sealed record StateHashed(HashReport Report) : IReplicaEvent;

/// <summary>A write to the snapshot store has ended.</summary>
internal sealed record RebuildWritten(Exception? Failure) : IReplicaEvent;

/// <summary>From the node to itself: it leads, and its role or the membership has just changed.</summary>
internal sealed record LeaderViewChanged : IReplicaEvent;

/// <summary>A timer's key and its message.</summary>
internal sealed record ReplicaTimer(string Name) : IReplicaEvent
{
    public static ReplicaTimer Versions { get; } = new(nameof(Versions));

    public static ReplicaTimer Comparison { get; } = new(nameof(Comparison));

    public static ReplicaTimer Skips { get; } = new(nameof(Skips));

    public static ReplicaTimer Rebuild { get; } = new(nameof(Rebuild));

    public void Start(INode node, TimeSpan delay) => node.Timers.StartSingleTimer(this, this, delay);
}
