namespace RaftActors;

/// <summary>
/// The storage engine of an <see cref="IStateOnDisk"/>: a transactional store that holds the application's data and, beside it, ordered
/// records of the runtime, such as the applied index, sessions, timers and idempotency keys.
/// </summary>
/// <remarks>
/// It is called by the caller of the state machine, one call at a time. Only the tasks of <see cref="SyncAsync"/> and
/// <see cref="ExportAsync"/> run beside other calls. Queries come between batches. Disposing it discards an open batch, and ends those
/// tasks. If a handler hangs, another thread disposes the store during that command or query; any later use must then fail.
/// </remarks>
public interface IStateStore : IDisposable
{
    /// <summary>
    /// A digest of the application's data, including the open batch, without the runtime's records; 0 for an empty store. Equal contents
    /// must give equal values on every member, however they are laid out on disk. It must not take longer as the store grows.
    /// </summary>
    ulong Digest { get; }

    /// <summary>
    /// The first failure of the storage, such as a full disk; null while there was none. It must be set even if the state machine catches
    /// the exception, so that such a failure stops this member and never rejects a command. An <see cref="InvalidDataException"/> says
    /// that the content cannot be trusted, as after a failed fsync. The member then fetches the state from the leader.
    /// </summary>
    Exception? Failure { get; }

    /// <summary>Begins the transaction for a batch of entries.</summary>
    void BeginBatch();

    /// <summary>The state machine is about to apply a command. Only until the end of it may it write.</summary>
    /// <param name="id">The entry. It is the same on every member, so it can seed random numbers that are no secret.</param>
    /// <param name="now">The replicated time, for anything that would otherwise read a clock.</param>
    void BeginCommand(EntryId id, DateTimeOffset now);

    /// <summary>Begins a raise of the state machine's version: a command that may also change the schema.</summary>
    /// <param name="id">The entry.</param>
    /// <param name="now">The replicated time.</param>
    void BeginVersionRaise(EntryId id, DateTimeOffset now) => BeginCommand(id, now);

    /// <summary>
    /// The reason for the proposer, if an exception that a command has not caught rejects it, as a violated constraint does. Every member
    /// must decide alike. With null, the exception counts as a bug, and fails the command.
    /// </summary>
    /// <param name="exception">What the state machine has thrown.</param>
    string? RejectionFor(Exception exception) => null;

    /// <summary>Ends the command, or the raise.</summary>
    /// <param name="keepChanges">False if it was rejected or has thrown: everything that it changed must be undone.</param>
    void EndCommand(bool keepChanges);

    /// <summary>Commits atomically. Until <see cref="SyncAsync"/>, a crash may lose the latest batches, but only whole ones.</summary>
    void CommitBatch();

    /// <summary>Makes all batches durable that are committed when it is called. The log is compacted only up to there.</summary>
    Task SyncAsync();

    /// <summary>Reads one of the runtime's records, including the open batch; null if there is none.</summary>
    /// <param name="key">Its key.</param>
    byte[]? Get(ReadOnlySpan<byte> key);

    /// <summary>Adds or replaces a record, in the open batch and outside of a command.</summary>
    /// <param name="key">Its key.</param>
    /// <param name="value">Its value, which may be empty.</param>
    void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);

    /// <summary>Deletes a record if it exists, in the open batch and outside of a command.</summary>
    /// <param name="key">Its key.</param>
    void Delete(ReadOnlySpan<byte> key);

    /// <summary>The first records of a range, including the open batch. Keys are ordered byte by byte.</summary>
    /// <param name="from">The lowest key to include.</param>
    /// <param name="before">The lowest key to leave out.</param>
    /// <param name="limit">The maximum number of records.</param>
    IReadOnlyList<KeyValuePair<byte[], byte[]>> Scan(ReadOnlySpan<byte> from, ReadOnlySpan<byte> before, int limit);

    /// <summary>
    /// Writes the data and the records exactly as they are committed when it is called. It must return its task quickly; further batches
    /// are applied while that runs. Write asynchronously, or the bytes stay in memory.
    /// </summary>
    /// <param name="destination">Where to write.</param>
    /// <param name="cancellationToken">Cancelled when the stream stops.</param>
    Task ExportAsync(Stream destination, CancellationToken cancellationToken);

    /// <summary>Fills a new, empty store with an export. It need not be atomic or durable. Nothing else is called meanwhile.</summary>
    /// <param name="source">What <see cref="ExportAsync"/> has written on this or another member, perhaps with an earlier release.</param>
    /// <param name="cancellationToken">Cancelled when the stream stops.</param>
    Task ImportAsync(Stream source, CancellationToken cancellationToken);
}
