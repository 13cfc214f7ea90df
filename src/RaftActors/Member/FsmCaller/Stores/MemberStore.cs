using RaftActors.Features.Tables;
using RaftActors.Features.Versions;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.Resources;

namespace RaftActors.Internal.Members.FsmCaller.Stores;

/// <summary>
/// A state machine's <see cref="IStateStore"/> (its storage engine) and the member's folder for it, as the runtime uses them. Whatever the
/// engine throws becomes a <see cref="StoreFailedException"/>. Only the actor that calls the state machine uses it.
/// </summary>
internal sealed class MemberStore(IStateOnDisk machine) : IRecordStore, IDisposable
{
    /// <summary>The open storage engine; null while no store is open.</summary>
    private IStateStore? _engine;

    /// <summary>The member's folder, which holds the store and its lock; null until <see cref="TryOpen"/>.</summary>
    private StoreFolder? _folder;

    /// <summary>
    /// True if the store in the folder does not belong to this member's journal. It may hold the only copy of another history, so it is set
    /// aside instead of deleted when it is replaced.
    /// </summary>
    private bool _isForeign;

    /// <summary>The volume of the state directory, whose free space is checked before an import; null until <see cref="Admit"/>.</summary>
    private Volume? _disk;

    /// <summary>
    /// The node's budget of file descriptors, while some are reserved there for opening this store. Null when none are reserved, so that
    /// they are given back only once.
    /// </summary>
    private OpenFiles? _descriptorClaim;

    /// <summary>
    /// The first error of the open engine, after which the store must not be used; null while it works. It is volatile, because a sync may
    /// end and set it on another thread than the actor's.
    /// </summary>
    private volatile Exception? _failure;

    /// <summary>
    /// The function that opens the engine in a directory. A simulation, in which nothing may finish on another thread, replaces it with one
    /// that wraps the engine.
    /// </summary>
    public Func<string, IStateStore> OpenEngine { get; set; } = machine.OpenStore;

    /// <summary>The state machine whose state is in this store.</summary>
    public IStateOnDisk Machine => machine;

    /// <summary>The store's failure, whether a call has met it or the engine reports it; null while the store works.</summary>
    public StoreFailedException? Failure => (_failure ?? _engine?.Failure) is { } cause ? new(cause) : null;

    /// <summary>
    /// The engine as a store with interruptible queries; null if it is none, or is closed. A simulation's wrapper is bypassed, because
    /// queries start no task.
    /// </summary>
    public IQueryStore? Queries => (_engine is IStoreWrapper wrapper ? wrapper.Engine : _engine) as IQueryStore;

    /// <summary>The engine as a store that supports an operator's SQL; null if it is none, or is closed.</summary>
    public IOperatedStore? Operated => Queries as IOperatedStore;

    /// <summary>The engine's hash of the application's data, without the runtime's records; 0 for an empty store.</summary>
    public ulong Digest => Engine.Digest;

    /// <summary>
    /// True if the open transaction may stay uncommitted for later entries to join it. Only our own engine allows that, and only while it
    /// has no upkeep that needs a commit. Another engine may need a transaction to end on the thread that began it.
    /// </summary>
    public bool MayHoldBatch => Queries is { } queries && CallEngine(queries, static (_, engine) => !engine.NeedsCommit);

    /// <summary>Names the store and its folder, for messages.</summary>
    public string Description => _folder is null ? "the state store" : $"the state store in {_folder.Store}";

    /// <summary>
    /// The key of the runtime's record with the <see cref="StorePosition"/>, which says up to which entry the store is applied.
    /// </summary>
    private static ReadOnlySpan<byte> PositionKey => [RecordKeys.Position];

    /// <summary>The open storage engine; throws if no store is open.</summary>
    private IStateStore Engine => _engine ?? throw new InvalidOperationException("The state store is not open.");

    /// <summary>
    /// Registers the store with its member before <see cref="TryOpen"/>: has the state directory's disk watched, publishes the state
    /// machine's SQLite settings in the member's status, and at the first start sets file descriptors aside for opening the store.
    /// </summary>
    /// <exception cref="OutOfFilesException">Too few file descriptors are left.</exception>
    public void Admit(StreamLink member)
    {
        _disk = member.Resources.States;
        member.Resources.Watch(_disk);
        (machine as IGeneratesKeys)?.Stream = member.Id;
        member.OnDisk = machine;
        member.Status.SqliteVersion = (machine as IStateInSqlite)?.SqliteVersion;
        member.Status.MaxSqlSteps = machine is IStateInSqlite { RunsOnlySql: true } database ? database.MaxCommandSteps : null;

        // A member that restarts has just given its descriptors back.
        if (!member.Gate.HasRun)
        {
            OpenFiles files = member.Resources.Files;
            _descriptorClaim = files.TryBeginOpening(member.Definition.IsDeclared)
                ? files
                : throw new OutOfFilesException($"too many open files: {files}");
        }
    }

    /// <summary>
    /// Locks the member's folder until <see cref="Close"/>, and opens the store in it, if that belongs to this journal and is not older
    /// than the journal's snapshot.
    /// </summary>
    /// <returns>
    /// The store's position; null if it cannot be used, with the reason in <paramref name="whyNot"/>. It is then left as it is until there
    /// is a replacement.
    /// </returns>
    public StorePosition? TryOpen(string folder, RaftCore journal, out string? whyNot)
    {
        _folder = new StoreFolder(folder);
        if (!_folder.TryLock())
        {
            throw new IOException($"another node uses {folder}. Give each node its own raft-actors.state-directory");
        }

        whyNot = _folder.WhyUnusable;
        if (whyNot is not null || !Directory.Exists(_folder.Store) || !Directory.EnumerateFileSystemEntries(_folder.Store).Any())
        {
            whyNot ??= "it is missing";
            return null;
        }

        Open(_folder.Store);
        StorePosition? found = Get(PositionKey) is { } bytes ? CallEngine(bytes, static (_, b) => StorePosition.Decode(b)) : null;
        whyNot = found is null && Digest != 0 ? "it holds data, but no applied index" : found?.WhyForeign(journal);
        if (whyNot is not null && found?.Applied == EntryId.Zero && Digest == 0)
        {
            // A member that has ended before its journal got its first record leaves such a store. There is nothing to keep.
            found = null;
            whyNot = null;
        }

        _isForeign = whyNot is not null;
        LogIndex snapshot = journal.Snapshot?.Last.Index ?? LogIndex.Zero;
        if (!_isForeign && found?.Applied.Index >= snapshot)
        {
            return found;
        }

        Dispose();
        whyNot ??= found is null ? "it is empty" : $"it ends at entry {found.Value.Applied.Index}, before snapshot {snapshot}";
        return null;
    }

    /// <summary>
    /// Replaces the member's store with an export, or with an empty one if the export is null, and makes it durable at the given position.
    /// A store of another history is set aside, and <paramref name="onSetAside"/> is told where.
    /// </summary>
    public async Task ReplaceAsync(StorePosition position, Stream? export, Action<string> onSetAside, CancellationToken cancellation)
    {
        Clear(onSetAside);
        if (export is not null)
        {
            _disk?.Require(export.Length);
        }

        Open(_folder!.Store);
        if (export is not null)
        {
            try
            {
                await ImportAsync(export, cancellation).ConfigureAwait(true);
            }
            catch (Exception e) when (StorageTrouble.IsFull(e))
            {
                // Half a store is of no use, and other streams need the space.
                Dispose();
                StoreFolder.Delete(_folder.Store);
                throw;
            }
        }

        BeginBatch();
        CommitBatch(position);
        await MakeUsableAsync().ConfigureAwait(true);
    }

    /// <summary>
    /// Replaces the member's store with an empty one and opens that. A restart ignores the new store until <see cref="MakeUsableAsync"/>
    /// has completed, so a crash while it is filled leaves no half state in use.
    /// </summary>
    public void OpenEmpty(Action<string> onSetAside)
    {
        try
        {
            Clear(onSetAside);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StoreFailedException(e);
        }

        Open(_folder!.Store);
    }

    /// <summary>Syncs a newly filled store to disk, and only then marks it as one that a restart may use.</summary>
    public async Task MakeUsableAsync()
    {
        await SyncAsync().ConfigureAwait(true);
        _folder!.MarkUsable();
    }

    /// <summary>
    /// Closes and deletes the unfinished store that <see cref="OpenEmpty"/> has begun. A store of another history that is still in the
    /// folder is kept.
    /// </summary>
    public void Discard()
    {
        Dispose();
        if (!_isForeign)
        {
            _folder!.TryDeleteStore();
        }
    }

    /// <summary>
    /// If the failure means that the store is damaged, marks the store so that the next start does not use it. Returns true if it was
    /// marked; false for any other failure, or if the mark cannot be written.
    /// </summary>
    public bool TryMarkDamaged(Exception? failure)
    {
        if (failure is not StoreFailedException { IsDamage: true, InnerException: { } damage })
        {
            return false;
        }

        try
        {
            _folder!.MarkUnusable($"it is damaged: {damage.Message}");
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    /// <inheritdoc cref="StoreFolder.MeasureStore"/>
    public long Measure() => _folder!.MeasureStore();

    /// <summary>Closes the engine, gives back any file descriptors that were set aside, and unlocks the member's folder.</summary>
    public void Close()
    {
        EndOpening();
        using (_folder)
        {
            Dispose();
        }
    }

    /// <summary>Closes the store that is open, if any, and opens the one in that folder.</summary>
    public void Open(string directory)
    {
        Dispose();
        try
        {
            _engine = OpenEngine(directory);
            EndOpening();
        }
        catch (Exception e)
        {
            throw new StoreFailedException(e);
        }
    }

    /// <summary>Begins the engine's transaction for a batch of entries; throws if the store has failed.</summary>
    public void BeginBatch()
    {
        ThrowIfFailed();
        CallEngine(0, static (engine, _) => engine.BeginBatch());
    }

    /// <summary>Begins one command within the open batch, with its entry's ID, its replicated time in UTC ticks, and its seed.</summary>
    public void BeginCommand(EntryId id, long time, UInt128 seed = default)
    {
        Operated?.UseSeed(seed);
        CallEngine((id, time), static (engine, entry) => engine.BeginCommand(entry.id, new DateTimeOffset(entry.time, TimeSpan.Zero)));
    }

    /// <summary>
    /// Begins the migration to a new version of the state machine within the open batch, at a replicated time in UTC ticks.
    /// </summary>
    public void BeginVersionRaise(VersionRaise raise, long time)
    {
        Operated?.UseFormat(raise.Format);
        Operated?.UseSeed(raise.Seed);
        DateTimeOffset now = new(time, TimeSpan.Zero);
        CallEngine((raise.Id, now), static (engine, entry) => engine.BeginVersionRaise(entry.Id, entry.now));
    }

    /// <summary>
    /// Asks the engine whether an exception of a command is a rejection, such as a violated constraint. Returns its message, or null if it
    /// is none.
    /// </summary>
    public string? RejectionFor(Exception exception) => Engine.RejectionFor(exception);

    /// <summary>
    /// Ends the current command, and keeps or undoes its writes. Throws if the store has failed during the command, even if the state
    /// machine has caught that exception.
    /// </summary>
    /// <exception cref="CommandAbortedException">The command is undone, and counts as one that has thrown.</exception>
    public void EndCommand(bool keepChanges)
    {
        ThrowIfFailed();
        CallEngine(keepChanges, static (engine, keep) => engine.EndCommand(keep));
    }

    /// <summary>
    /// Commits the open batch together with the position up to which it is applied, so that data and position always agree after a crash.
    /// Only <see cref="SyncAsync"/> makes it durable.
    /// </summary>
    public void CommitBatch(StorePosition position)
    {
        Span<byte> bytes = stackalloc byte[StorePosition.Size];
        position.Write(bytes);
        Put(PositionKey, bytes);
        ThrowIfFailed();
        CallEngine(0, static (engine, _) => engine.CommitBatch());
    }

    /// <summary>
    /// Makes the committed batches durable. If that fails, the store has failed, and counts as damaged unless a resource such as disk space
    /// ran out.
    /// </summary>
    public async Task SyncAsync()
    {
        ThrowIfFailed();
        IStateStore engine = Engine;
        try
        {
            await engine.SyncAsync().ConfigureAwait(false);
        }
        catch (Exception e) when (engine == _engine)
        {
            // After a failed fsync the next one may succeed, although the data is lost.
            _failure ??= e is InvalidDataException || StorageTrouble.IsShortage(e)
                ? e
                : new InvalidDataException($"it could not be made durable: {e.FullMessage()}", e);
            ThrowIfFailed();
        }
    }

    /// <summary>
    /// Writes the store's content to a stream, in the form that <see cref="ImportAsync"/> reads. Errors are passed on as they are.
    /// </summary>
    public Task ExportAsync(Stream destination, CancellationToken cancellation) => Engine.ExportAsync(destination, cancellation);

    /// <summary>Fills the store from an export. Errors are passed on as they are.</summary>
    public Task ImportAsync(Stream source, CancellationToken cancellation) => Engine.ImportAsync(source, cancellation);

    /// <summary>Reads one of the runtime's own records from the store; null if the key has none.</summary>
    public byte[]? Get(ReadOnlySpan<byte> key) => CallEngine(key, static (engine, k) => engine.Get(k));

    /// <summary>Writes one of the runtime's own records, as part of the open batch.</summary>
    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        CallEngine(new SpanArguments(key, value), static (engine, record) => engine.Put(record.First, record.Second));

    /// <summary>Deletes one of the runtime's own records, as part of the open batch.</summary>
    public void Delete(ReadOnlySpan<byte> key) => CallEngine(key, static (engine, k) => engine.Delete(k));

    /// <summary>
    /// Reads up to <paramref name="limit"/> of the runtime's own records in key order, from one key up to, but not including, another.
    /// </summary>
    public IReadOnlyList<KeyValuePair<byte[], byte[]>> Scan(ReadOnlySpan<byte> from, ReadOnlySpan<byte> before, int limit) =>
        CallEngine(
            new SpanArguments(from, before, limit), static (engine, range) => engine.Scan(range.First, range.Second, range.Limit));

    /// <summary>
    /// Records that a runtime record in the store cannot be decoded, which fails the store, and returns the exception to throw.
    /// </summary>
    public Exception Damaged(InvalidDataException cause) => new StoreFailedException(_failure ??= cause);

    /// <summary>
    /// Closes the engine, if one is open, and forgets its failure. The folder stays locked, and a store may be opened again.
    /// </summary>
    public void Dispose()
    {
        IStateStore? engine = _engine;
        _engine = null;
        _failure = null;
        engine?.Dispose();
    }

    /// <summary>
    /// Closes the engine and empties the member's folder for a new store. A store of another history is moved aside first, and <paramref
    /// name="onSetAside"/> is told where.
    /// </summary>
    private void Clear(Action<string> onSetAside)
    {
        Dispose();
        if (_isForeign)
        {
            onSetAside(_folder!.SetAside());
            _isForeign = false;
        }

        _folder!.Clear();
    }

    /// <summary>
    /// Gives back the file descriptors that <see cref="Admit"/> has set aside for opening the store. Further calls do nothing.
    /// </summary>
    private void EndOpening() => Interlocked.Exchange(ref _descriptorClaim, null)?.EndOpening();

    private void ThrowIfFailed()
    {
        if (Failure is { } failure)
        {
            throw failure;
        }
    }

    /// <summary>
    /// Calls the engine, and turns any exception into the store's failure, except a <see cref="CommandAbortedException"/>, which concerns
    /// only the command. The argument is passed separately, so that callers need no closure.
    /// </summary>
    private void CallEngine<T>(T argument, Action<IStateStore, T> call)
        where T : allows ref struct
    {
        IStateStore engine = Engine;
        try
        {
            call(engine, argument);
        }
        catch (Exception e) when (e is not CommandAbortedException)
        {
            throw new StoreFailedException(_failure ??= engine.Failure ?? e);
        }
    }

    /// <summary>
    /// Calls the engine for a result, and turns any exception into the store's failure. The argument is passed separately, so that callers
    /// need no closure.
    /// </summary>
    private TResult CallEngine<T, TResult>(T argument, Func<IStateStore, T, TResult> call)
        where T : allows ref struct
    {
        IStateStore engine = Engine;
        try
        {
            return call(engine, argument);
        }
        catch (Exception e)
        {
            throw new StoreFailedException(_failure ??= engine.Failure ?? e);
        }
    }
}
