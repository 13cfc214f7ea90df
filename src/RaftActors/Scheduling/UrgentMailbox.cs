using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Dispatch.MessageQueues;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Dispatch;

/// <summary>Marks an actor that <see cref="ConsensusThreads"/> runs on a thread of its own, whatever else waits.</summary>
internal sealed class UrgentMailbox(Settings settings, Config config)
    : MailboxType(settings, config), IProducesMessageQueue<UrgentMailbox.UrgentQueue>
{
    public override IMessageQueue Create(IActorRef owner, ActorSystem system) => new UrgentQueue();

    internal sealed class UrgentQueue : UnboundedMessageQueue;
}
