using Akka.Actor;
using Akka.Persistence;
using RaftActors.Internal.Diagnostics;
using RaftActors.Persistence;

namespace RaftActors.Internal.Members.Log;

/// <summary>
/// The queue of events that a member has yet to write to its journal. One write is in progress at a time, and the events that arrive
/// meanwhile form the next, so the journal never holds anything after a rejected write. After a failure or rejection, the queue accepts
/// nothing more.
/// </summary>
/// <remarks>
/// Like a mailbox, it is filled by one actor and emptied by another, and only the queue is shared. The write in progress belongs to the
/// actor that took it: that of the write-ahead log if there is a <see cref="Group"/>, and otherwise the <see cref="LogActor"/>.
/// </remarks>
internal sealed class JournalTail(string persistenceId, long highest, int maxWriteBytes, JournalIndex index, JournalTail.Actors actors)
    : WriteGroup.IMember, IWriteGroup.IWrite
{
    /// <summary>Guards the queue and its flags, which the actor that adds events shares with the actor that writes them.</summary>
    private readonly Lock _gate = new();

    /// <summary>The events that no write has taken yet, oldest first.</summary>
    private readonly Queue<Effect.Persist> _waiting = new();

    /// <summary>The events of the write in progress; empty between writes.</summary>
    private readonly List<JournaledEvent> _events = [];

    /// <summary>
    /// The mark of the last event of the write in progress: its number among the events that the core has asked to persist since its start.
    /// When the write is done, the node is told that everything up to this mark is durable.
    /// </summary>
    private JournalMark _lastTakenMark;

    /// <summary>
    /// True while events wait or a write is in progress. A new event then needs no notification: the end of that write leads to the next.
    /// </summary>
    private bool _isBusy;

    /// <summary>True once a write has failed or the member has stopped. No event is accepted, written or confirmed after that.</summary>
    private bool _isClosed;

    /// <summary>
    /// The node's group commit, through which the write-ahead log takes the events of many members for one write. Null with other journals,
    /// for which the <see cref="LogActor"/> persists the events.
    /// </summary>
    public WriteGroup? Group { get; init; }

    /// <summary>The Akka.Persistence id under which this member's events are stored.</summary>
    public string PersistenceId => persistenceId;

    /// <summary>
    /// A GUID for this run of the member, stored with each event like Akka.Persistence's writer GUID, so that recovery can detect two
    /// processes that wrote at the same time.
    /// </summary>
    public string Writer { get; } = Guid.NewGuid().ToString();

    /// <summary>The sequence number of the first event of the write in progress, or of the next write if there is none.</summary>
    public long FirstSequenceNr { get; private set; } = highest + 1;

    /// <summary>The events of the write that <see cref="Take"/> has returned. They are valid until that write ends.</summary>
    public IReadOnlyList<object> Events => _events;

    /// <summary>
    /// Queues an event, or drops it if the queue is closed. If the queue was idle, its <see cref="Group"/> is told that this member is
    /// ready to write.
    /// </summary>
    /// <returns>True if the queue was idle. Without a group, the caller then has to start the write.</returns>
    public bool Add(Effect.Persist write)
    {
        lock (_gate)
        {
            if (_isClosed)
            {
                return false;
            }

            _waiting.Enqueue(write);
            if (_isBusy)
            {
                return false;
            }

            _isBusy = true;
        }

        Group?.Add(this);
        return true;
    }

    /// <summary>Begins a write with the waiting events, up to the size limit of a write but at least one.</summary>
    /// <returns>This object as the write; null if no event waits, or the queue is closed.</returns>
    public IWriteGroup.IWrite? Take()
    {
        lock (_gate)
        {
            long bytes = 0;
            while (_waiting.TryPeek(out Effect.Persist? next))
            {
                bytes += SizeOf(next);
                if (bytes > maxWriteBytes && _events.Count > 0)
                {
                    break;
                }

                _waiting.Dequeue();
                _events.Add(JournaledEvent.For(next.Event));
                _lastTakenMark = next.Mark;
            }

            return _events.Count > 0 && !_isClosed ? this : null;
        }
    }

    /// <summary>
    /// Ends the write in progress as durable: indexes its events, and tells the node. If more events wait, the member joins its
    /// <see cref="Group"/> again for the next write.
    /// </summary>
    public void Written()
    {
        if (Volatile.Read(ref _isClosed))
        {
            return;
        }

        foreach (JournaledEvent written in _events)
        {
            index.Record(written.Content, FirstSequenceNr);
            FirstSequenceNr++;
            if (written.Content is LogCompacted compaction)
            {
                // The deletion is sent first, so that a purge which the node then allows reaches the journal after it.
                DeletePrefix();
                actors.Node.Tell(new CompactionOnDisk(compaction), actors.Log);
            }
        }

        _events.Clear();
        actors.Node.Tell(new RaftInput.Durable(_lastTakenMark), actors.Log);
        lock (_gate)
        {
            _isBusy = _waiting.Count > 0;
            if (!_isBusy)
            {
                return;
            }
        }

        Group?.Add(this);
    }

    /// <summary>
    /// Ends the write in progress as failed or rejected: closes the queue, and tells the node, unless it was closed already.
    /// </summary>
    public void Failed(Exception cause, bool isRejected)
    {
        bool wasOpen = Close();
        if (wasOpen)
        {
            string what = isRejected ? "rejected a write of" : "failed to write";
            string reason = $"the journal {what} '{persistenceId}' at sequence number {FirstSequenceNr}: {StorageTrouble.Say(cause)}";
            actors.Node.Tell(new JournalFailed(reason, cause), actors.Log);
        }
    }

    /// <summary>
    /// Drops the waiting events, and refuses further ones. No write is taken after this, so the member's next run finds all that this one
    /// has written.
    /// </summary>
    /// <returns>False if the queue was closed already.</returns>
    public bool Close()
    {
        lock (_gate)
        {
            bool wasOpen = !_isClosed;
            _isClosed = true;
            _waiting.Clear();
            return wasOpen;
        }
    }

    /// <summary>
    /// Asks the journal to delete the events that the last log compaction has made superfluous, unless it was already asked to.
    /// </summary>
    public void DeletePrefix()
    {
        if (index.TakeDeletable() is { } last)
        {
            actors.Journal.Tell(new DeleteMessagesTo(persistenceId, last, actors.Log), actors.Log);
        }
    }

    /// <summary>
    /// Returns the bytes that an event counts towards the size limit of a write: those of its entries, and 0 for other events.
    /// </summary>
    private static int SizeOf(Effect.Persist write) => write.Event is EntriesAppended entries ? entries.Batch.Encoded.Length : 0;

    /// <summary>The actors that a <see cref="JournalTail"/> sends messages to.</summary>
    /// <param name="Node">The member's node actor, which is told what is durable and what has failed.</param>
    /// <param name="Log">
    /// The member's <see cref="LogActor"/>, which is the sender of these messages and gets the answers to deletions.
    /// </param>
    /// <param name="Journal">The journal plugin's actor, which gets the requests to delete.</param>
    internal readonly record struct Actors(IActorRef Node, IActorRef Log, IActorRef Journal);
}
