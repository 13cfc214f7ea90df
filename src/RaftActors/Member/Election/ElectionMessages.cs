using System.Collections.Frozen;
using Akka.Actor;

namespace RaftActors.Internal.Members.Election;

/// <summary>
/// Tells the node that one of the protocol's timers has elapsed. <c>Elapsed</c> is the input for the core, and <c>Deadline</c> lets the
/// node measure how late the tick came.
/// </summary>
internal sealed record TimerTick(RaftInput.TimerElapsed Elapsed, TimeSpan Deadline);

/// <summary>
/// Tells the election actor that a peer has answered a vote or pre-vote request of this term. If the core has counted the answer, the peer
/// is not asked again in this round.
/// </summary>
internal sealed record VoteAnswered(NodeId From, Term RequestTerm, bool PreVote, bool IsCounted = true);

/// <summary>Gives the election actor the current channels to the peers, after one was opened, closed or moved.</summary>
internal sealed record ChannelsChanged(FrozenDictionary<NodeId, IActorRef> Channels) : Akka.Event.IDeadLetterSuppression;
