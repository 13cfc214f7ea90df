using RaftActors.Internal.Members.FsmCaller.Stores;

namespace RaftActors.LifeCycle.Tests.Application;

/// <summary>The SQLite store of a <see cref="Book"/>, on a disk that can fail and lose what is not synced.</summary>
internal sealed class FaultyStore(IStateStore engine, string directory, Stalls stalls) : IStateStore, IStoreWrapper
{
    private const string Synced = "synced";
    private const int NoSpaceError = 28;

    private readonly int _damagesBefore = stalls.StoreDamages;

    public IStateStore Engine => engine;

    public ulong Digest => engine.Digest;

    public Exception? Failure => engine.Failure;

    /// <summary>Takes the stores below this folder back to their latest sync, each if <paramref name="isLost"/> says so.</summary>
    public static void LoseUnsynced(string? states, Func<bool> isLost)
    {
        string[] images = Directory.Exists(states) ? Directory.GetDirectories(states, Synced, SearchOption.AllDirectories) : [];
        foreach (string image in images.Where(_ => isLost()))
        {
            string store = Path.GetDirectoryName(image)!;
            Array.ForEach(Directory.GetFiles(store), File.Delete);
            Drive.CopyFiles(image, store, SearchOption.TopDirectoryOnly);
        }
    }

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

    public async Task SyncAsync()
    {
        RequireSpace();
        await engine.SyncAsync();
        if (stalls.MayLosePower && Directory.Exists(directory))
        {
            // Within the store's folder, the copy is moved and deleted with it.
            DirectoryInfo image = Directory.CreateDirectory(Path.Combine(directory, Synced));
            Array.ForEach(image.GetFiles(), file => file.Delete());
            Drive.CopyFiles(directory, image.FullName, SearchOption.TopDirectoryOnly);
        }
    }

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

    private void RequireSpace()
    {
        if (stalls.AreStoresFull)
        {
            throw new IOException("No space left on device", NoSpaceError);
        }
    }
}
