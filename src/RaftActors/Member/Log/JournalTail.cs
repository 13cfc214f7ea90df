using Akka.Actor;
using Akka.Persistence;
using RaftActors.Internal.Diagnostics;
using RaftActors.Persistence;

namespace RaftActors.Internal.Members.Log;

/// <summary>
/// The events that a member has yet to write. One write is under way at a time, and everything that waits meanwhile becomes the next, so
/// nothing can be in the journal behind a write that was rejected. After a failure or rejection it takes nothing more.
/// </summary>
/// <remarks>
/// Like a mailbox, it is filled by one actor and emptied by another, and only the queue is shared. The write under way belongs to the actor
/// that took it: that of the write-ahead log if there is a <see cref="Group"/>, and otherwise the <see cref="LogActor"/>.
/// </remarks>
internal sealed class JournalTail(string persistenceId, long highest, int maxWriteBytes, JournalIndex index, JournalTail.Actors actors)
    : WriteGroup.IMember, IWriteGroup.IWrite
{
    private readonly Lock _gate = new();
    private readonly Queue<Effect.Persist> _waiting = new();
    private readonly List<JournaledEvent> _events = [];
    private JournalMark _newest;
    private bool _isBusy;
    private bool _isClosed;

    /// <summary>Through which the events are written; null if the <see cref="LogActor"/> persists them.</summary>
    public WriteGroup? Group { get; init; }

    public string PersistenceId => persistenceId;

    public string Writer { get; } = Guid.NewGuid().ToString();

    public long FirstSequenceNr { get; private set; } = highest + 1;

    public IReadOnlyList<object> Events => _events;

    /// <summary>Queues an event.</summary>
    /// <returns>True if nothing was waiting or under way.</returns>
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

    public IWriteGroup.IWrite? Take()
    {
        lock (_gate)
        {
            long bytes = 0;
            while (_waiting.TryPeek(out Effect.Persist? next) && ((bytes += SizeOf(next)) <= maxWriteBytes || _events.Count == 0))
            {
                _waiting.Dequeue();
                _events.Add(JournaledEvent.For(next.Event));
                _newest = next.Mark;
            }

            return _events.Count > 0 && !_isClosed ? this : null;
        }
    }

    public void Written()
    {
        if (Volatile.Read(ref _isClosed))
        {
            return;
        }

        foreach (JournaledEvent written in _events)
        {
            index.Follow(written.Content, FirstSequenceNr++);
            if (written.Content is LogCompacted compaction)
            {
                // In this order, a purge that the node allows reaches the journal after the deletion.
                DeletePrefix();
                actors.Node.Tell(new CompactionOnDisk(compaction), actors.Log);
            }
        }

        _events.Clear();
        actors.Node.Tell(new RaftInput.Durable(_newest), actors.Log);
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

    public void Failed(Exception cause, bool isRejected)
    {
        if (Close())
        {
            string what = isRejected ? "rejected a write of" : "failed to write";
            string reason = $"the journal {what} '{persistenceId}' at sequence number {FirstSequenceNr}: {StorageTrouble.Say(cause)}";
            actors.Node.Tell(new JournalFailed(reason, cause), actors.Log);
        }
    }

    /// <summary>Drops what waits. No write is taken after this, so the member's next run finds all that this one has written.</summary>
    /// <returns>False if it was closed already.</returns>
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

    /// <summary>Deletes the events that the last compaction has made superfluous.</summary>
    public void DeletePrefix()
    {
        if (index.TakeDeletable() is { } last)
        {
            actors.Journal.Tell(new DeleteMessagesTo(persistenceId, last, actors.Log), actors.Log);
        }
    }

    private static int SizeOf(Effect.Persist write) => write.Event is EntriesAppended entries ? entries.Batch.Encoded.Length : 0;

    /// <param name="Node">Is told what is durable, and what has failed.</param>
    /// <param name="Log">The member's <see cref="LogActor"/>.</param>
    /// <param name="Journal">The plugin's actor.</param>
    internal readonly record struct Actors(IActorRef Node, IActorRef Log, IActorRef Journal);
}
