namespace RaftActors.Hosting.Tests.Health;

/// <summary>A state store in a folder that stalls or fails.</summary>
internal sealed class ObstructedStore(IStateStore engine, Obstacles obstacles) : IStateStore
{
    public ulong Digest => engine.Digest;

    public Exception? Failure => engine.Failure;

    public void CommitBatch()
    {
        obstacles.Pass("commit");
        engine.CommitBatch();
    }

    public Task SyncAsync() => Task.WhenAll(engine.SyncAsync(), obstacles.PassAsync("sync"));

    public Task ExportAsync(Stream destination, CancellationToken cancellationToken)
    {
        obstacles.Pass("copy");
        return engine.ExportAsync(destination, cancellationToken);
    }

    public Task ImportAsync(Stream source, CancellationToken cancellationToken) => engine.ImportAsync(source, cancellationToken);

    public void BeginBatch() => engine.BeginBatch();

    public void BeginCommand(EntryId id, DateTimeOffset now) => engine.BeginCommand(id, now);

    public void BeginVersionRaise(EntryId id, DateTimeOffset now) => engine.BeginVersionRaise(id, now);

    public string? RejectionFor(Exception exception) => engine.RejectionFor(exception);

    public void EndCommand(bool keepChanges) => engine.EndCommand(keepChanges);

    public byte[]? Get(ReadOnlySpan<byte> key) => engine.Get(key);

    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => engine.Put(key, value);

    public void Delete(ReadOnlySpan<byte> key) => engine.Delete(key);

    public IReadOnlyList<KeyValuePair<byte[], byte[]>> Scan(ReadOnlySpan<byte> from, ReadOnlySpan<byte> before, int limit) =>
        engine.Scan(from, before, limit);

    public void Dispose() => engine.Dispose();
}
