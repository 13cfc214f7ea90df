namespace RaftActors.Sqlite.Tests.Services;

/// <summary>Lets the copies of one node's stores take as long as a test wants, like those of a large state, or fills its disk.</summary>
internal sealed class SlowDisk
{
    private const int NoSpace = 28;
    private const int NoSpaceWindows = unchecked((int)0x80070070);

    private volatile TaskCompletionSource? _held;
    private volatile bool _isFull;
    private int _copies;

    /// <summary>How many exports and imports have begun.</summary>
    public int Copies => Volatile.Read(ref _copies);

    /// <summary>No batch can be committed.</summary>
    public bool IsFull
    {
        get => _isFull;
        set => _isFull = value;
    }

    public static IOException Full() => new("No space left on device", OperatingSystem.IsWindows() ? NoSpaceWindows : NoSpace);

    /// <summary>No copy ends until <see cref="Release"/>.</summary>
    public void Hold() => _held = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <param name="failure">Ends the copies that are being held; null to let them finish.</param>
    public void Release(Exception? failure = null)
    {
        (TaskCompletionSource? held, _held) = (_held, null);
        _ = failure is null ? held?.TrySetResult() : held?.TrySetException(failure);
    }

    public IStateStore Wrap(IStateStore store) => new Store(store, this);

    private async Task DelayAsync(Task copy, CancellationToken cancellation)
    {
        Task held = _held?.Task ?? Task.CompletedTask;
        Interlocked.Increment(ref _copies);
        await copy;
        await held.WaitAsync(cancellation);
    }

    private sealed class Store(IStateStore inner, SlowDisk disk) : IStateStore
    {
        public ulong Digest => inner.Digest;

        public Exception? Failure => inner.Failure;

        public void BeginBatch() => inner.BeginBatch();

        public void BeginCommand(EntryId id, DateTimeOffset now) => inner.BeginCommand(id, now);

        public void BeginVersionRaise(EntryId id, DateTimeOffset now) => inner.BeginVersionRaise(id, now);

        public void EndCommand(bool keepChanges) => inner.EndCommand(keepChanges);

        public void CommitBatch()
        {
            if (disk.IsFull)
            {
                throw Full();
            }

            inner.CommitBatch();
        }

        public Task SyncAsync() => inner.SyncAsync();

        public byte[]? Get(ReadOnlySpan<byte> key) => inner.Get(key);

        public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => inner.Put(key, value);

        public void Delete(ReadOnlySpan<byte> key) => inner.Delete(key);

        public IReadOnlyList<KeyValuePair<byte[], byte[]>> Scan(ReadOnlySpan<byte> from, ReadOnlySpan<byte> before, int limit) =>
            inner.Scan(from, before, limit);

        public Task ExportAsync(Stream destination, CancellationToken cancellationToken) =>
            disk.DelayAsync(inner.ExportAsync(destination, cancellationToken), cancellationToken);

        public Task ImportAsync(Stream source, CancellationToken cancellationToken) =>
            disk.DelayAsync(inner.ImportAsync(source, cancellationToken), cancellationToken);

        public void Dispose() => inner.Dispose();
    }
}
