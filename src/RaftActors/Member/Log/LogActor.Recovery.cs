using Akka.Actor;
using Akka.Persistence;
using RaftActors.Internal.Diagnostics;
using RaftActors.Persistence;

namespace RaftActors.Internal.Members.Log;

// The recovery at a member's start. The journal is read in pages, and the next page is requested when the last one has been sent to the
// node. Akka.Persistence would send all events at once, however large they are.
internal sealed partial class LogActor
{
    /// <summary>
    /// Limits how many streams of this node read a page of their journals at the same time, which bounds the memory of a start.
    /// </summary>
    private readonly ReplayTurns _turns;

    /// <summary>The child actor that reads the pages during recovery; <see cref="ActorRefs.Nobody"/> if the journal is empty.</summary>
    private IActorRef _reader = ActorRefs.Nobody;

    /// <summary>The position of the recovery and the size of its next page; null before the recovery reads pages, and after it.</summary>
    private JournalPages? _pages;

    /// <summary>The recovered events that have not been sent to the node yet, in order.</summary>
    private List<RaftEvent> _recovered = [];

    /// <summary>The sequence number of the last event that the recovery has read; 0 if it has read none.</summary>
    private long _lastRecovered;

    /// <summary>
    /// The number of journal events that the recovery has read, counted before small batches are joined. The node is told at the end.
    /// </summary>
    private long _replayed;

    /// <summary>
    /// Closes the queue of events, so that nothing more is written until the member restarts. It also leaves the node's limit on concurrent
    /// recovery reads, so that another stream can read.
    /// </summary>
    protected override void PostStop()
    {
        _tail?.Close();
        _turns.Leave(Self);
        base.PostStop();
    }

    /// <summary>
    /// Continues when Akka.Persistence has recovered the highest sequence number: creates the queue for new events, and begins to read the
    /// stored ones page by page.
    /// </summary>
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
            if (!_pages.IsDone)
            {
                _reader = StartReader(access.ReadTimeout);
            }

            ReadNextPage();
        }
    }

    /// <summary>
    /// Tells the node that the journal is corrupt or could not be read, and closes the queue, so that nothing is written to it.
    /// </summary>
    protected override void OnRecoveryFailure(Exception reason, object? message = null)
    {
        _tail?.Close();
        string text = reason is JournalCorruptException
            ? reason.Message
            : $"the journal of '{PersistenceId}' could not be read after sequence number {_lastRecovered}: {StorageTrouble.Say(reason)}";
        Context.Parent.Tell(new JournalFailed(text, reason));
    }

    /// <summary>
    /// Handles one page of the recovery: sends its events to the node, and requests the next page. An unusable event or a failed read ends
    /// the recovery, and stops this actor.
    /// </summary>
    private void OnPage(JournalPage page)
    {
        _turns.Leave(Self);
        Exception? unusableEvent = RecoverEvents(page.Events);
        if ((unusableEvent ?? page.Failure) is { } cause)
        {
            OnRecoveryFailure(cause);
            Context.Stop(Self);
            return;
        }

        SendRecovered();
        _pages!.End();
        ReadNextPage();
    }

    /// <summary>
    /// Requests the next page of the recovery, or finishes the recovery if none is left. While too many other streams are reading, the
    /// request waits for a <see cref="ReplayTurn"/> message.
    /// </summary>
    private void ReadNextPage()
    {
        if (_pages!.IsDone)
        {
            FinishRecovery();
        }
        else if (_turns.TryEnter(Self))
        {
            _reader.Tell(_pages.Next(), Self);
        }
    }

    /// <summary>
    /// Ends the recovery after its last page: sends the remaining events to the node, deletes events that an earlier compaction has left
    /// behind, and tells the node that the journal is ready for writes.
    /// </summary>
    private void FinishRecovery()
    {
        _pages = null;
        _reader.Tell(PoisonPill.Instance);
        FlushJoiner();
        SendRecovered();
        _tail.DeletePrefix();
        Context.Parent.Tell(new RecoveryFinished(_replayed) { Tail = _tail.Group is null ? null : _tail });
    }

    /// <summary>
    /// Checks the events of one page, and collects them for the node. It stops at the first one that is corrupt, follows a gap, or shows
    /// that two processes wrote at once.
    /// </summary>
    /// <returns>Why an event is unusable; null if all are fine.</returns>
    private Exception? RecoverEvents(IReadOnlyList<IPersistentRepresentation> events)
    {
        try
        {
            foreach (IPersistentRepresentation stored in events)
            {
                CountAndCheckForGap(stored.SequenceNr);
                RaftEvent raftEvent = EventOf(stored);
                _pages!.Took(stored.SequenceNr, stored.WriterGuid ?? string.Empty, JournalPages.SizeOf(stored));
                AddRecovered(raftEvent, stored.SequenceNr);
            }

            return null;
        }
        catch (Exception e) when (e is JournalCorruptException or InvalidOperationException)
        {
            return e;
        }
    }

    /// <summary>Returns the Raft event in a stored journal event.</summary>
    /// <exception cref="JournalCorruptException">The event is unreadable, or was not written by RaftActors.</exception>
    private RaftEvent EventOf(IPersistentRepresentation stored) => stored.Payload switch
    {
        JournaledEvent journaled => journaled.Content,
        UnreadableEvent unreadable => throw new JournalCorruptException(PersistenceId, stored.SequenceNr, unreadable.Error),
        var other => throw new JournalCorruptException(
            PersistenceId, stored.SequenceNr, $"it holds a {other?.GetType().Name}, which is not a RaftActors event"),
    };

    /// <summary>
    /// Counts a recovered event, and throws unless it directly follows the previous one. Events are deleted from the front only, so a gap
    /// means that one is lost. A lost vote would not show in any other way.
    /// </summary>
    private void CountAndCheckForGap(long sequenceNr)
    {
        if (_lastRecovered != 0 && sequenceNr != _lastRecovered + 1)
        {
            throw new JournalCorruptException(PersistenceId, sequenceNr, $"the event before it is missing: it follows {_lastRecovered}");
        }

        _lastRecovered = sequenceNr;
        _replayed++;
    }

    /// <summary>
    /// Indexes a recovered event, and queues it for the node. Consecutive batches of entries are joined first, while any other event ends
    /// the joined batch, so that the order is kept.
    /// </summary>
    private void AddRecovered(RaftEvent raftEvent, long sequenceNr)
    {
        _index.Record(raftEvent, sequenceNr);
        if (raftEvent is not EntriesAppended { Batch: EntryBatch batch })
        {
            FlushJoiner();
            _recovered.Add(raftEvent);
        }
        else if (!_joiner.TryAdd(batch))
        {
            FlushJoiner();
            _joiner.TryAdd(batch);
        }
    }

    /// <summary>Queues the small batches that have been collected so far, if any, for the node as one recovered event.</summary>
    private void FlushJoiner()
    {
        if (_joiner.Count > 0)
        {
            _recovered.Add(new EntriesAppended(_joiner.Take()));
        }
    }

    /// <summary>Sends the events that were recovered since the last call to the node, if there are any.</summary>
    private void SendRecovered()
    {
        if (_recovered.Count > 0)
        {
            Context.Parent.Tell(new RecoveredEvents(_recovered));
            _recovered = [];
        }
    }
}
