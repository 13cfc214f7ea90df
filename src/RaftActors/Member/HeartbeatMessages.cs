using Akka.Actor;
using Akka.Event;
using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Members;

/// <summary>
/// Registers a member with the heartbeat actor, as leading these peers or following this one. It replaces the member's earlier
/// registration.
/// </summary>
/// <param name="Link">The stream.</param>
/// <param name="Node">The member's node actor, which is told when a peer falls silent.</param>
/// <param name="Term">The member's term.</param>
/// <param name="Leads">True if the member is the leader.</param>
/// <param name="Peers">Its followers, or its leader, with their addresses.</param>
/// <param name="Quiesced">The core's notice that the stream has quiesced; null while it is active.</param>
internal sealed record WatchMember(
    StreamLink Link, IActorRef Node, Term Term, bool Leads, IReadOnlyList<(NodeId Id, string Address)> Peers, Effect.Quiesced? Quiesced)
    : IDeadLetterSuppression
{
    /// <summary>
    /// The member's Raft options, whose election timeouts may have been tuned. The heartbeat actor derives from them how often it sends,
    /// and when a peer counts as silent.
    /// </summary>
    public required RaftOptions Options { get; init; }

    /// <summary>
    /// Returns when the member's core last ran, less the pauses of this process, which shows whether it is stuck. Thread-safe.
    /// </summary>
    public required Func<TimeSpan> RanAt { get; init; }
}

/// <summary>
/// Withdraws a member's registration with the heartbeat actor, because it has no peer to exchange heartbeats with, or is ending.
/// </summary>
internal sealed record UnwatchMember(StreamLink Link, IActorRef Node) : IDeadLetterSuppression;

/// <summary>
/// Says that this node's disk has become slow. The member that notices tells the heartbeat actor, which tells all local leaders. Quiesced
/// ones would otherwise learn it only from a slow write of their own.
/// </summary>
internal sealed record DiskBecameSlow : IDeadLetterSuppression;
