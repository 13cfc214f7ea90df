using RaftActors.Features.Tables;
using RaftActors.Sqlite;
using RaftActors.Sqlite.Sql;

namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>
/// A member's <see cref="WriteQueue"/>. It is stored among the runtime's records with each batch, and published to this node's clients
/// after each command.
/// </summary>
internal sealed class StoredQueue : IWriteBuffer
{
    private volatile Publication _published = new(WriteQueue.Empty, Turn.Shared);
    private volatile SqliteStore? _store;
    private WriteQueue _stored = WriteQueue.Empty;
    private long _writes;

    /// <summary>For the running command.</summary>
    public WriteQueue Current { get; set; } = WriteQueue.Empty;

    /// <summary>For the running command. It is set once the store is open.</summary>
    public StoredParts Parts { get; private set; } = null!;

    /// <summary>Thread-safe.</summary>
    public Publication Published => _published;

    /// <inheritdoc cref="SqliteStore.Views"/>
    public ViewPool? Views => _store?.Views;

    /// <summary>Rises whenever this member's data may change. It is local to this object, and thread-safe.</summary>
    public long Writes => Interlocked.Read(ref _writes);

    public bool IsEmpty => ReferenceEquals(Current, _stored);

    private static ReadOnlySpan<byte> Key => [RecordKeys.WriteQueue];

    public void Load(SqliteStore store)
    {
        Current = _stored = store.Get(Key) is { } bytes ? WriteQueue.Decode(bytes) : WriteQueue.Empty;
        Parts = new(store, Current.Upload.Parts);
        _store = store;
        CountWrite();
        EndCommand(keepChanges: true);
    }

    public void CountWrite() => Interlocked.Increment(ref _writes);

    /// <summary>For the running command. Members of release 0.6.0 apply the same log until version 2 is in effect.</summary>
    public void DropLoneSharedTurnUnderVersion1()
    {
        if (_store!.EffectiveVersion < 2)
        {
            Current = Current.WithoutLoneSharedTurn();
        }
    }

    public void Write()
    {
        _store!.PutBuffered(Key, (_stored = Current).Encode());
        Parts.Truncate(Current.Upload.Parts);
    }

    public void EndCommand(bool keepChanges)
    {
        Publication last = _published;
        Current = keepChanges ? Current : last.Queue;
        if (!ReferenceEquals(Current, last.Queue))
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
    }

    // Load follows.
    public void Clear() => _stored = Current;

    /// <summary>The queue after a command, and the signal that a later command has changed it.</summary>
    /// <param name="Queue">The queue.</param>
    /// <param name="PreviousHead">The ticket of the last turn that this member has seen end.</param>
    public sealed record Publication(WriteQueue Queue, long PreviousHead)
    {
        public TaskCompletionSource Replaced { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>Writers wait for this signal, so that each one that joins the queue does not wake all the others.</summary>
        public TaskCompletionSource HeadChanged { get; init; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
