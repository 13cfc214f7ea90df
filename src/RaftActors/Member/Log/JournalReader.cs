using Akka.Actor;
using Akka.Persistence;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members.Log;

/// <summary>
/// The actor through which a journal is read: at a start, for entries that are no longer in memory, and for a backup. It answers one
/// <see cref="ReadPage"/> at a time, using the messages with which a persistent actor recovers. It must not be used again after a failure.
/// </summary>
/// <param name="journal">The plugin's actor.</param>
/// <param name="persistenceId">The persistence id whose events are read.</param>
/// <param name="timeout">How long the journal may take for one event.</param>
internal sealed class JournalReader(IActorRef journal, string persistenceId, TimeSpan timeout) : UntypedActor
{
    /// <summary>The events of the current page that have arrived so far. The list is given away with the answer.</summary>
    private List<IPersistentRepresentation> _events = [];

    /// <summary>The sender of the current request, which gets the page.</summary>
    private IActorRef _asker = ActorRefs.Nobody;

    /// <summary>The request that the journal is answering; null while there is none.</summary>
    private ReadPage? _request;

    /// <summary>The props of a reader for one persistence id, which runs on the consensus dispatcher.</summary>
    public static Props Props(IActorRef journal, string persistenceId, TimeSpan timeout) =>
        ActorProps.Of(() => new JournalReader(journal, persistenceId, timeout)).WithDispatcher(HoconNames.Consensus);

    /// <summary>
    /// Asks the journal to replay a requested page, collects its events, and answers when the replay ends, fails or times out.
    /// </summary>
    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ReadPage request:
                _request = request;
                _asker = Sender;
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

    /// <summary>
    /// Returns the callback with which the write-ahead log adds events directly to the list, until their size reaches
    /// <paramref name="bytesLeft"/>; see <c>ReplayWhile</c> in <c>WalJournal</c>. The list belongs to the journal until it has answered.
    /// </summary>
    private static Func<IPersistentRepresentation, bool> Collect(List<IPersistentRepresentation> events, long bytesLeft) => stored =>
    {
        events.Add(stored);
        bytesLeft -= JournalPages.SizeOf(stored);
        return bytesLeft > 0;
    };

    /// <summary>
    /// Sends the page to the asker, and gets ready for the next request. For a request with <see cref="ReadPage.Finish"/>, it sends that
    /// function's result instead, and stops this actor.
    /// </summary>
    private void Answer(ReadPage request, JournalPage page)
    {
        _request = null;
        _events = [];
        Context.SetReceiveTimeout(null);
        _asker.Tell(request.Finish?.Invoke(page) ?? page);
        if (request.Finish is not null)
        {
            Context.Stop(Self);
        }
    }
}
