using Akka.Actor;
using Akka.Persistence;

namespace RaftActors.Internal.Backup;

/// <summary>Answers one <see cref="ReplayMessages"/> at a time, which names this actor as its receiver, with all of its events.</summary>
internal sealed class JournalPageReader(IActorRef journal) : UntypedActor
{
    private List<IPersistentRepresentation> _events = [];
    private IActorRef _asker = ActorRefs.Nobody;

    public static Props Props(IActorRef journal) => Akka.Actor.Props.Create(() => new JournalPageReader(journal));

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ReplayMessages request:
                (_asker, _events) = (Sender, []);
                journal.Tell(request);
                break;
            case ReplayedMessage replayed:
                _events.Add(replayed.Persistent);
                break;
            case RecoverySuccess success:
                _asker.Tell(new Page(_events, success.HighestSequenceNr));
                break;
            case ReplayMessagesFailure failure:
                _asker.Tell(new Status.Failure(failure.Cause));
                break;
        }
    }

    /// <param name="Events">The events that were asked for.</param>
    /// <param name="Highest">The number of the journal's last event.</param>
    public sealed record Page(IReadOnlyList<IPersistentRepresentation> Events, long Highest) : INoSerializationVerificationNeeded;
}
