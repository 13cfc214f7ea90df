using Akka.Actor;
using Akka.Persistence;
using RaftActors.Internal.Diagnostics;
using RaftActors.Persistence;

namespace RaftActors.Internal.Members.Log;

// The start: the journal is read in pages, and the next one is asked for when the node has the last one. Akka.Persistence would send all
// events at once, however large they are.
internal sealed partial class LogActor
{
    private readonly ReplayTurns _turns;
    private IActorRef _reader = ActorRefs.Nobody;
    private JournalPages? _pages;
    private List<RaftEvent> _recovered = [];
    private long _lastRecovered;
    private long _replayed;

    protected override void PostStop()
    {
        _tail?.Close();
        _turns.Leave(Self);
        base.PostStop();
    }

    protected override void OnRecover(object message)
    {
        if (message is RecoveryCompleted)
        {
            JournalAccess access = Access?.Value ?? JournalAccesses.Plain(Context.System.Settings.Config, JournalPluginId);
            JournalTail.Actors actors = new(Context.Parent, Self, Journal);
            _tail = new JournalTail(PersistenceId, LastSequenceNr, _settings.MaxJournalWriteBytes, _index, actors) { Group = access.Group };

            // Sized pages bypass the replay filter, which has to run if it is meant to repair.
            bool areSized = access is { Group: not null, ChecksWriters: true };
            _pages = new JournalPages(LastSequenceNr, access.ChecksWriters) { AreSized = areSized };
            _reader = _pages.IsDone ? _reader : StartReader(access.ReadTimeout);
            ReadNextPage();
        }
    }

    protected override void OnRecoveryFailure(Exception reason, object? message = null)
    {
        _tail?.Close();
        string text = reason is JournalCorruptException
            ? reason.Message
            : $"the journal of '{PersistenceId}' could not be read after sequence number {_lastRecovered}: {StorageTrouble.Say(reason)}";
        Context.Parent.Tell(new JournalFailed(text, reason));
    }

    private void OnPage(JournalPage page)
    {
        _turns.Leave(Self);
        if ((Take(page.Events) ?? page.Failure) is { } cause)
        {
            OnRecoveryFailure(cause);
            Context.Stop(Self);
            return;
        }

        HandOver();
        _pages!.End();
        ReadNextPage();
    }

    private void ReadNextPage()
    {
        if (_pages!.IsDone)
        {
            _pages = null;
            _reader.Tell(PoisonPill.Instance);
            TakeJoined();
            HandOver();
            _tail.DeletePrefix();
            Context.Parent.Tell(new RecoveryFinished(_replayed) { Tail = _tail.Group is null ? null : _tail });
        }
        else if (_turns.TryEnter(Self))
        {
            _reader.Tell(_pages.Next(), Self);
        }
    }

    /// <returns>Why one of the events is unusable; null if none is.</returns>
    private Exception? Take(IReadOnlyList<IPersistentRepresentation> events)
    {
        try
        {
            foreach (IPersistentRepresentation stored in events)
            {
                CheckThatNothingIsMissing(stored.SequenceNr);
                RaftEvent fact = EventOf(stored);
                _pages!.Took(stored.SequenceNr, stored.WriterGuid ?? string.Empty, JournalPages.SizeOf(stored));
                Recovered(fact, stored.SequenceNr);
            }

            return null;
        }
        catch (Exception e) when (e is JournalCorruptException or InvalidOperationException)
        {
            return e;
        }
    }

    private RaftEvent EventOf(IPersistentRepresentation stored) => stored.Payload switch
    {
        JournaledEvent journaled => journaled.Content,
        UnreadableEvent unreadable => throw new JournalCorruptException(PersistenceId, stored.SequenceNr, unreadable.Error),
        var other => throw new JournalCorruptException(
            PersistenceId, stored.SequenceNr, $"it holds a {other?.GetType().Name}, which is not a RaftActors event"),
    };

    /// <summary>
    /// Events are deleted from the front only, so the numbers of those that are left have no gap. A vote that is missing would not show in
    /// any other way.
    /// </summary>
    private void CheckThatNothingIsMissing(long sequenceNr)
    {
        if (_lastRecovered != 0 && sequenceNr != _lastRecovered + 1)
        {
            throw new JournalCorruptException(PersistenceId, sequenceNr, $"the event before it is missing: it follows {_lastRecovered}");
        }

        _lastRecovered = sequenceNr;
        _replayed++;
    }

    private void Recovered(RaftEvent raftEvent, long sequenceNr)
    {
        _index.Follow(raftEvent, sequenceNr);
        if (raftEvent is not EntriesAppended { Batch: EntryBatch batch })
        {
            TakeJoined();
            _recovered.Add(raftEvent);
        }
        else if (!_joiner.TryAdd(batch))
        {
            TakeJoined();
            _joiner.TryAdd(batch);
        }
    }

    private void TakeJoined()
    {
        if (_joiner.Count > 0)
        {
            _recovered.Add(new EntriesAppended(_joiner.Take()));
        }
    }

    private void HandOver()
    {
        if (_recovered.Count > 0)
        {
            Context.Parent.Tell(new RecoveredEvents(_recovered));
            _recovered = [];
        }
    }
}
