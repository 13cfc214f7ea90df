using Akka.Actor;
using Akka.Event;
using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Members;

/// <summary>From a node: its member leads these peers, or follows this one. Replaces what it has said before.</summary>
/// <param name="Link">The stream.</param>
/// <param name="Node">The sender.</param>
/// <param name="Term">The member's term.</param>
/// <param name="Leads">It is the leader.</param>
/// <param name="Peers">With their addresses.</param>
/// <param name="Quiesced">Null while it is active.</param>
internal sealed record WatchMember(
    StreamLink Link, IActorRef Node, Term Term, bool Leads, IReadOnlyList<(NodeId Id, string Address)> Peers, Effect.Quiesced? Quiesced)
    : IDeadLetterSuppression
{
    /// <summary>The core's options, whose election timeouts may have been tuned.</summary>
    public required RaftOptions Options { get; init; }

    /// <summary>When the core last ran, less the pauses of this process. Thread-safe.</summary>
    public required Func<TimeSpan> RanAt { get; init; }
}

/// <summary>From a node: its member knows no leader, or ends.</summary>
internal sealed record UnwatchMember(StreamLink Link, IActorRef Node) : IDeadLetterSuppression;

/// <summary>From a node, and on to all that lead: quiesced ones would otherwise learn it only from a slow write of their own.</summary>
internal sealed record DiskBecameSlow : IDeadLetterSuppression;
