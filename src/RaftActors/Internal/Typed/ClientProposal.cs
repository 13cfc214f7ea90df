using System.Diagnostics;
using Akka.Actor;
using RaftActors.Internal.Clients;

namespace RaftActors.Internal.Typed;

/// <summary>
/// An attempt of a <see cref="StreamClientActor"/> at a member in its own process. The stream answers every such request, so it needs
/// neither the temporary actor nor the timer of an ask.
/// </summary>
internal sealed class ClientProposal(IActorRef client, ClientAttempt attempt, ActivityContext caller) : CopiedProposal
{
    protected override ActivityContext Caller => caller;

    protected override void Deliver(ProposalAnswer answer) => client.Tell(attempt.AnsweredWith(answer), ActorRefs.NoSender);
}
