namespace RaftActors.Journal.Wal;

/// <summary>An event on its way into the log.</summary>
internal readonly record struct EventToWrite(
    long SequenceNr, int SerializerId, string Manifest, string AdapterManifest, string Writer, long Ticks, ReadOnlyMemory<byte> Payload);

/// <summary>An event as it was read.</summary>
internal readonly record struct StoredEvent(
    long SequenceNr, int SerializerId, string Manifest, string AdapterManifest, string Writer, long Ticks, byte[] Payload);

/// <summary>Something for the writer to do, answered on its thread when it is durable: what an answer leads to must be short.</summary>
internal abstract class Request
{
    /// <summary>It is durable.</summary>
    public abstract void Complete();

    /// <summary>It is not done, or nobody knows.</summary>
    public abstract void Fail(Exception cause);
}

/// <summary>Atomic writes of one persistence id, in order.</summary>
internal abstract class AppendRequest(string persistenceId, IReadOnlyList<EventToWrite[]> writes) : Request
{
    public string PersistenceId { get; } = persistenceId;

    public IReadOnlyList<EventToWrite[]> Writes { get; } = writes;
}

/// <summary>A write that somebody awaits.</summary>
internal sealed class AwaitedAppend(string persistenceId, List<EventToWrite[]> writes) : AppendRequest(persistenceId, writes)
{
    private readonly TaskCompletionSource _done = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task Done => _done.Task;

    public override void Complete() => _done.TrySetResult();

    public override void Fail(Exception cause) => _done.TrySetException(cause);
}

/// <summary>Something that somebody awaits.</summary>
internal abstract class AwaitedRequest : Request
{
    private readonly TaskCompletionSource _done = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task Done => _done.Task;

    public override void Complete() => _done.TrySetResult();

    public override void Fail(Exception cause) => _done.TrySetException(cause);
}

/// <summary>Answered when everything before it is. Fails while a postponed write holds events of the persistence id.</summary>
internal sealed class BarrierRequest(string persistenceId) : AwaitedRequest
{
    public string PersistenceId { get; } = persistenceId;
}

/// <summary>Forgets the events of a persistence id up to a number.</summary>
internal sealed class DeleteRequest(string persistenceId, long to) : AwaitedRequest
{
    public string PersistenceId { get; } = persistenceId;

    public long To { get; } = to;
}

/// <summary>Answered when no file holds the bytes of an event that was deleted before.</summary>
internal sealed class PurgeRequest : AwaitedRequest;
