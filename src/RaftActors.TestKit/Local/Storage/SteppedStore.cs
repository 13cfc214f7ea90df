using RaftActors.Internal.Members.FsmCaller.Stores;

namespace RaftActors.TestKit.Local;

/// <summary>
/// A state store in virtual time. An engine finishes its tasks on threads of its own, at moments that no seed decides. So the caller waits
/// for each of them in real time, and the runtime hears of it in the simulation's loop.
/// </summary>
/// <param name="engine">The real store.</param>
/// <param name="afterDiskDelay">Runs an action in the loop, after the time that a write takes.</param>
internal sealed class SteppedStore(IStateStore engine, Action<Action> afterDiskDelay) : IStateStore, IStoreWrapper
{
    // The engine syncs as late as possible, so that a crash before the end of the task finds the batches unsynced.
    private Lazy<Task>? _sync;
    private bool _isDisposed;

    public IStateStore Engine => engine;

    public ulong Digest => engine.Digest;

    public Exception? Failure => engine.Failure;

    public void BeginBatch()
    {
        _ = _sync?.Value;
        _sync = null;
        engine.BeginBatch();
    }

    public void BeginCommand(EntryId id, DateTimeOffset now) => engine.BeginCommand(id, now);

    public void BeginVersionRaise(EntryId id, DateTimeOffset now) => engine.BeginVersionRaise(id, now);

    public string? RejectionFor(Exception exception) => engine.RejectionFor(exception);

    public void EndCommand(bool keepChanges) => engine.EndCommand(keepChanges);

    public void CommitBatch() => engine.CommitBatch();

    public Task SyncAsync()
    {
        Lazy<Task> sync = _sync is { IsValueCreated: false } pending ? pending : _sync = new(() => Finished(SyncEngine));
        TaskCompletionSource synced = new();
        afterDiskDelay(() => synced.SetFromTask(sync.Value));
        return synced.Task;
    }

    public byte[]? Get(ReadOnlySpan<byte> key) => engine.Get(key);

    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => engine.Put(key, value);

    public void Delete(ReadOnlySpan<byte> key) => engine.Delete(key);

    public IReadOnlyList<KeyValuePair<byte[], byte[]>> Scan(ReadOnlySpan<byte> from, ReadOnlySpan<byte> before, int limit) =>
        engine.Scan(from, before, limit);

    public async Task ExportAsync(Stream destination, CancellationToken cancellationToken)
    {
        using MemoryStream export = new();
        await Finished(() => engine.ExportAsync(export, cancellationToken)).ConfigureAwait(false);
        await destination.WriteAsync(export.ToArray(), cancellationToken).ConfigureAwait(false);
    }

    public async Task ImportAsync(Stream source, CancellationToken cancellationToken)
    {
        using MemoryStream export = new();
        await source.CopyToAsync(export, cancellationToken).ConfigureAwait(true);
        export.Position = 0;
        await Finished(() => engine.ImportAsync(export, cancellationToken)).ConfigureAwait(true);
    }

    public void Dispose()
    {
        _isDisposed = true;
        engine.Dispose();
    }

    /// <summary>Calls the engine outside of the actor's task scheduler, which could not continue it while this thread waits.</summary>
    private static Task Finished(Func<Task> call)
    {
        Task<Task> begun = new(call);
        begun.RunSynchronously(TaskScheduler.Default);
        Task task = begun.Unwrap();
        Task.WaitAny(task);
        return task;
    }

    private Task SyncEngine() => _isDisposed ? throw new ObjectDisposedException(engine.GetType().Name) : engine.SyncAsync();
}
