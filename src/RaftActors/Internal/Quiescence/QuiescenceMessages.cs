using Akka.Actor;
using RaftActors.Internal.Clients;

namespace RaftActors.Internal.Quiescence;

/// <summary>From a node: its member rests, and these addresses are where those are that have to be watched.</summary>
internal sealed record MemberRests(StreamLink Link, IActorRef Node, Effect.Quiesced Quiesced, IReadOnlyList<string> Addresses);

/// <summary>From a node: its member does not rest any more, or it ends.</summary>
internal sealed record MemberResumes(StreamLink Link, IActorRef Node);
