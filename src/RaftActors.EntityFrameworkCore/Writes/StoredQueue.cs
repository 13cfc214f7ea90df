using RaftActors.Features.Tables;
using RaftActors.Sqlite;
using RaftActors.Sqlite.Sql;

namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>
/// A member's copy of the write lock's <see cref="WriteQueue"/>. It is stored among the runtime's records with each batch, and published to
/// this node's clients after each command.
/// </summary>
internal sealed class StoredQueue : IWriteBuffer
{
    /// <summary>
    /// The write lock's queue as of the last command that has changed it. The applying thread replaces it, and clients read it.
    /// </summary>
    private volatile Publication _published = new(WriteQueue.Empty, Turn.Shared);

    /// <summary>The member's store, which holds the queue's record; null until <see cref="Load"/>.</summary>
    private volatile SqliteStore? _store;

    /// <summary>
    /// The write lock's queue as it was last loaded from the store or written to it. While <see cref="Current"/> is another object, a write
    /// is due.
    /// </summary>
    private WriteQueue _stored = WriteQueue.Empty;

    /// <summary>
    /// The counter behind <see cref="Writes"/>, which rises whenever this member's data may have changed. Clients compare two readings to
    /// learn whether a write was applied between them.
    /// </summary>
    private long _writes;

    /// <summary>
    /// The write lock's queue as the running command sees and changes it. Only the applying thread uses it; clients read
    /// <see cref="Published"/>.
    /// </summary>
    public WriteQueue Current { get; set; } = WriteQueue.Empty;

    /// <summary>
    /// The stored parts of a commit that the lock's holder sends in several log entries. Only the applying thread uses it. It is set once
    /// the store is open.
    /// </summary>
    public StoredParts Parts { get; private set; } = null!;

    /// <summary>
    /// The write lock's queue after the last applied command, with signals for its next change. This node's clients read it, on any thread.
    /// </summary>
    public Publication Published => _published;

    /// <summary>The pool of read connections to the member's database; null while that is not open.</summary>
    public ViewPool? Views => _store?.Views;

    /// <summary>
    /// A counter that rises whenever this member's data may have changed. An unchanged value shows that no write was applied in between, so
    /// that the result of a trial run may still be committed. It is local to this object, not replicated, and thread-safe.
    /// </summary>
    public long Writes => Interlocked.Read(ref _writes);

    /// <summary>
    /// True if this write buffer has nothing to write: the queue is unchanged since it was last stored. It does not mean that the queue has
    /// no turns.
    /// </summary>
    public bool IsEmpty => ReferenceEquals(Current, _stored);

    /// <summary>The key of the queue's record among the runtime's records in the store.</summary>
    private static ReadOnlySpan<byte> Key => [RecordKeys.WriteQueue];

    /// <summary>
    /// Reads the write lock's queue from a store that was opened or replaced, and publishes it. A store without the record has an empty
    /// queue.
    /// </summary>
    public void Load(SqliteStore store)
    {
        _stored = store.Get(Key) is { } bytes ? WriteQueue.Decode(bytes) : WriteQueue.Empty;
        Current = _stored;
        Parts = new(store, Current.Upload.Parts);
        _store = store;
        CountWrite();
        EndCommand(keepChanges: true);
    }

    /// <summary>
    /// Raises <see cref="Writes"/>, because the member's data may change. A client then no longer commits the result of a trial run that it
    /// has made on the earlier data.
    /// </summary>
    public void CountWrite() => Interlocked.Increment(ref _writes);

    /// <summary>
    /// While version 1 of the commands is in effect, removes the shared turn (the place of the blocked writes outside of transactions) if
    /// it is alone in the write lock's queue. Entries of that version have to replay so. Called after each command.
    /// </summary>
    public void DropLoneSharedTurnUnderVersion1()
    {
        if (_store!.EffectiveVersion < 2)
        {
            Current = Current.WithoutLoneSharedTurn();
        }
    }

    /// <summary>
    /// Writes the write lock's queue to the store, and deletes the stored parts of a large commit that is applied or given up. The store
    /// calls this before it commits a batch.
    /// </summary>
    public void Write()
    {
        _stored = Current;
        _store!.PutBuffered(Key, _stored.Encode());
        Parts.Truncate(Current.Upload.Parts);
    }

    /// <summary>
    /// Called after each command. Publishes the command's change of the queue to this node's clients, or discards it if the command was
    /// undone.
    /// </summary>
    public void EndCommand(bool keepChanges)
    {
        Publication last = _published;
        Current = keepChanges ? Current : last.Queue;
        if (!ReferenceEquals(Current, last.Queue))
        {
            PublishAfter(last);
        }
    }

    /// <summary>
    /// Called when the store discards its open batch of commands. Leaves nothing to write, because <see cref="Load"/> follows and reads the
    /// write lock's queue again.
    /// </summary>
    public void Clear() => _stored = Current;

    /// <summary>
    /// Shows the write lock's changed queue to this node's clients in place of the last one, and wakes those that wait for a change. Those
    /// that wait only for the head are woken only if that has changed. It also notes whose turn has ended last.
    /// </summary>
    private void PublishAfter(Publication last)
    {
        bool hasSameHead = Current.Head == last.Queue.Head;
        bool hasHeadLeft = !last.Queue.Turns.IsEmpty && Current.Head.Ticket != last.Queue.Head.Ticket;
        long previousHead = hasHeadLeft ? last.Queue.Head.Ticket : last.PreviousHead;
        _published = hasSameHead ? new(Current, previousHead) { HeadChanged = last.HeadChanged } : new(Current, previousHead);
        last.Replaced.SetResult();
        if (!hasSameHead)
        {
            last.HeadChanged.SetResult();
        }
    }

    /// <summary>The write lock's queue after a command, and the signal that a later command has changed it.</summary>
    /// <param name="Queue">The queue.</param>
    /// <param name="PreviousHead">
    /// The ticket of the last turn that this member has seen end. A node that finds its own there seems to be the only writer.
    /// </param>
    public sealed record Publication(WriteQueue Queue, long PreviousHead)
    {
        /// <summary>
        /// Completed when a later command has changed the queue in any way, and a newer publication has replaced this one.
        /// </summary>
        public TaskCompletionSource Replaced { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>
        /// Completed when the head of the write lock's queue has changed: another holder, or another count, as after a renewal. Waiting
        /// writers use this signal, so that each one that joins the queue does not wake all the others.
        /// </summary>
        public TaskCompletionSource HeadChanged { get; init; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
