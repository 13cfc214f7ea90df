using System.Collections.Frozen;
using Akka.Actor;

namespace RaftActors.Internal.Members.Election;

/// <summary>From the election actor: a timer has elapsed. The deadline shows how late the tick came.</summary>
internal sealed record TimerTick(RaftInput.TimerElapsed Elapsed, TimeSpan Deadline);

/// <summary>To the election actor: this peer has answered, and is not asked again if its answer was counted.</summary>
internal sealed record VoteAnswered(NodeId From, Term RequestTerm, bool PreVote, bool IsCounted = true);

/// <summary>To the election actor: the ways to the peers are other ones now.</summary>
internal sealed record ChannelsChanged(FrozenDictionary<NodeId, IActorRef> Channels) : Akka.Event.IDeadLetterSuppression;
