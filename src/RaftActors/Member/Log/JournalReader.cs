using Akka.Actor;
using Akka.Persistence;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members.Log;

/// <summary>
/// The one way to read a journal: for a start, for entries that are no longer in memory, and for a backup. It answers one
/// <see cref="ReadPage"/> at a time, by the messages with which a persistent actor recovers. Not to be used again after a failure.
/// </summary>
/// <param name="journal">The plugin's actor.</param>
/// <param name="persistenceId">Whose events it reads.</param>
/// <param name="timeout">How long the journal may take for one event.</param>
internal sealed class JournalReader(IActorRef journal, string persistenceId, TimeSpan timeout) : UntypedActor
{
    private List<IPersistentRepresentation> _events = [];
    private IActorRef _asker = ActorRefs.Nobody;
    private ReadPage? _request;

    public static Props Props(IActorRef journal, string persistenceId, TimeSpan timeout) =>
        ActorProps.Of(() => new JournalReader(journal, persistenceId, timeout)).WithDispatcher(HoconNames.Consensus);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ReadPage request:
                (_request, _asker) = (request, Sender);
                ReplayMessages replay = new(request.From, request.To, request.Max, persistenceId, Self);
                journal.Tell(request.MaxBytes is { } maxBytes ? (replay, Collect(_events, maxBytes)) : replay);
                Context.SetReceiveTimeout(timeout);
                break;
            case var _ when _request is null:
                // The rest of a page that has timed out.
                break;
            case ReplayedMessage replayed:
                _events.Add(replayed.Persistent);
                break;
            case RecoverySuccess success:
                Answer(_request, new JournalPage(_events) { Highest = success.HighestSequenceNr });
                break;
            case ReplayMessagesFailure failure:
                Answer(_request, new JournalPage(_events) { Failure = failure.Cause });
                break;
            case ReceiveTimeout:
                TimeoutException silence = new("it has not answered in time (recovery-event-timeout)");
                Answer(_request, new JournalPage(_request.MaxBytes is null ? _events : []) { Failure = silence, IsTimedOut = true });
                break;
        }
    }

    // See ReplayWhile in WalJournal. The list belongs to the journal until it has answered.
    private static Func<IPersistentRepresentation, bool> Collect(List<IPersistentRepresentation> events, long room) => stored =>
    {
        events.Add(stored);
        room -= JournalPages.SizeOf(stored);
        return room > 0;
    };

    private void Answer(ReadPage request, JournalPage page)
    {
        (_request, _events) = (null, []);
        Context.SetReceiveTimeout(null);
        _asker.Tell(request.Finish?.Invoke(page) ?? page);
        if (request.Finish is not null)
        {
            Context.Stop(Self);
        }
    }
}
