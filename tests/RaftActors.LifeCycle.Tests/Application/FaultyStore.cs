using RaftActors.Internal.Members.FsmCaller.Stores;

namespace RaftActors.LifeCycle.Tests.Application;

/// <summary>The SQLite store of a <see cref="Book"/>, on a disk that can fail.</summary>
internal sealed class FaultyStore(IStateStore engine, Stalls stalls) : IStateStore, IStoreWrapper
{
    private const int NoSpaceError = 28;

    private readonly int _damagesBefore = stalls.StoreDamages;

    public IStateStore Engine => engine;

    public ulong Digest => engine.Digest;

    public Exception? Failure => engine.Failure;

    public void BeginBatch() => engine.BeginBatch();

    public void BeginCommand(EntryId id, DateTimeOffset now)
    {
        if (stalls.StoreDamages > _damagesBefore)
        {
            throw new InvalidDataException("database disk image is malformed");
        }

        engine.BeginCommand(id, now);
    }

    public void BeginVersionRaise(EntryId id, DateTimeOffset now) => engine.BeginVersionRaise(id, now);

    public string? RejectionFor(Exception exception) => engine.RejectionFor(exception);

    public void EndCommand(bool keepChanges) => engine.EndCommand(keepChanges);

    public void CommitBatch()
    {
        RequireSpace();
        engine.CommitBatch();
    }

    public Task SyncAsync() => stalls.AreStoresFull ? Task.FromException(NoSpace()) : engine.SyncAsync();

    public byte[]? Get(ReadOnlySpan<byte> key) => engine.Get(key);

    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => engine.Put(key, value);

    public void Delete(ReadOnlySpan<byte> key) => engine.Delete(key);

    public IReadOnlyList<KeyValuePair<byte[], byte[]>> Scan(ReadOnlySpan<byte> from, ReadOnlySpan<byte> before, int limit) =>
        engine.Scan(from, before, limit);

    public Task ExportAsync(Stream destination, CancellationToken cancellationToken) => engine.ExportAsync(destination, cancellationToken);

    public Task ImportAsync(Stream source, CancellationToken cancellationToken)
    {
        RequireSpace();
        return engine.ImportAsync(source, cancellationToken);
    }

    public void Dispose() => engine.Dispose();

    private static IOException NoSpace() => new("No space left on device", NoSpaceError);

    private void RequireSpace()
    {
        if (stalls.AreStoresFull)
        {
            throw NoSpace();
        }
    }
}
