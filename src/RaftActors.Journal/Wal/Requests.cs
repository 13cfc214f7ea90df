namespace RaftActors.Journal.Wal;

/// <summary>A serialized event with its metadata, on its way into the log. <c>Ticks</c> is its timestamp in UTC.</summary>
internal readonly record struct EventToWrite(
    long SequenceNr, int SerializerId, string Manifest, string AdapterManifest, string Writer, long Ticks, ReadOnlyMemory<byte> Payload);

/// <summary>An event as it was read from the log, still serialized, with its metadata. <c>Ticks</c> is its timestamp in UTC.</summary>
internal readonly record struct StoredEvent(
    long SequenceNr, int SerializerId, string Manifest, string AdapterManifest, string Writer, long Ticks, byte[] Payload);

/// <summary>
/// A task for the <see cref="LogWriter"/>. The writer answers on its own thread, so the code that an answer runs must be short.
/// </summary>
internal abstract class Request
{
    /// <summary>Called by the log's writer when the request is carried out, and what it has written is durable.</summary>
    public abstract void Complete();

    /// <summary>
    /// Called when the request was refused, or when it is unknown whether it took effect. The caller is the log's writer, or the submitting
    /// thread if the log is not open.
    /// </summary>
    public abstract void Fail(Exception cause);
}

/// <summary>A request to append atomic writes of one persistence id, in order.</summary>
internal abstract class AppendRequest(string persistenceId, IReadOnlyList<EventToWrite[]> writes) : Request
{
    public string PersistenceId { get; } = persistenceId;

    /// <summary>The atomic writes, in order. Each array is recovered completely or not at all after a crash.</summary>
    public IReadOnlyList<EventToWrite[]> Writes { get; } = writes;
}

/// <summary>A request to append whose outcome is a task.</summary>
internal sealed class AwaitedAppend(string persistenceId, List<EventToWrite[]> writes) : AppendRequest(persistenceId, writes)
{
    private readonly TaskCompletionSource _done = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes when the log's writer has carried out the request, and fails if it could not.</summary>
    public Task Done => _done.Task;

    public override void Complete() => _done.TrySetResult();

    public override void Fail(Exception cause) => _done.TrySetException(cause);
}

/// <summary>A request, other than an append, whose outcome is a task.</summary>
internal abstract class AwaitedRequest : Request
{
    private readonly TaskCompletionSource _done = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes when the log's writer has carried out the request, and fails if it could not.</summary>
    public Task Done => _done.Task;

    public override void Complete() => _done.TrySetResult();

    public override void Fail(Exception cause) => _done.TrySetException(cause);
}

/// <summary>
/// A request that writes nothing, and is answered after the writes and deletions before it, so that a read sees them. It fails while a
/// postponed write holds events of the persistence id.
/// </summary>
internal sealed class BarrierRequest(string persistenceId) : AwaitedRequest
{
    public string PersistenceId { get; } = persistenceId;
}

/// <summary>A request to delete the events of a persistence id up to a sequence number.</summary>
internal sealed class DeleteRequest(string persistenceId, long to) : AwaitedRequest
{
    public string PersistenceId { get; } = persistenceId;

    /// <summary>The sequence number of the last event to delete.</summary>
    public long To { get; } = to;
}

/// <summary>
/// A request to erase deleted events from the disk. It completes when no file holds the bytes of an event deleted before it.
/// </summary>
internal sealed class PurgeRequest : AwaitedRequest;
