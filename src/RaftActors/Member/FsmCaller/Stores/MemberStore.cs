using RaftActors.Features.Tables;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.Resources;

namespace RaftActors.Internal.Members.FsmCaller.Stores;

/// <summary>
/// A state machine's <see cref="IStateStore"/> as the runtime uses it. Whatever the engine throws becomes a
/// <see cref="StoreFailedException"/>. Only the caller of the state machine uses it.
/// </summary>
internal sealed class MemberStore(IStateOnDisk machine) : IRecordStore, IDisposable
{
    private IStateStore? _engine;
    private StoreFolder? _folder;
    private bool _isForeign;
    private Volume? _disk;
    private OpenFiles? _opening;

    // Also set where a sync ends, beside the actor.
    private volatile Exception? _failure;

    /// <summary>Opens the engine. A simulation, in which nothing may finish on another thread, puts a wrapper here.</summary>
    public Func<string, IStateStore> OpenEngine { get; set; } = machine.OpenStore;

    public IStateOnDisk Machine => machine;

    /// <summary>Null while it works.</summary>
    public StoreFailedException? Failure => (_failure ?? _engine?.Failure) is { } cause ? new(cause) : null;

    /// <summary>Null unless the engine offers that. A simulation's wrapper is passed by, because queries start no task.</summary>
    public IQueryStore? Queries => (_engine is IStoreWrapper wrapper ? wrapper.Engine : _engine) as IQueryStore;

    /// <inheritdoc cref="Queries"/>
    public IOperatedStore? Operated => Queries as IOperatedStore;

    public ulong Digest => Engine.Digest;

    /// <summary>Only with our own engine. Another one may need a transaction to end on the thread that began it.</summary>
    public bool MayHoldBatch => Queries is { } queries && Call(queries, static (_, engine) => !engine.NeedsCommit);

    public string Description => _folder is null ? "the state store" : $"the state store in {_folder.Store}";

    private static ReadOnlySpan<byte> PositionKey => [RecordKeys.Position];

    private IStateStore Engine => _engine ?? throw new InvalidOperationException("The state store is not open.");

    /// <summary>Before <see cref="TryOpen"/>: has the disk watched, and claims file descriptors.</summary>
    /// <exception cref="OutOfFilesException">Too few are left.</exception>
    public void Admit(StreamLink member)
    {
        member.Resources.Watch(_disk = member.Resources.States);
        (machine as IGeneratesKeys)?.Stream = member.Id;
        member.OnDisk = machine;
        member.Status.SqliteVersion = (machine as IStateInSqlite)?.SqliteVersion;
        member.Status.MaxSqlSteps = machine is IStateInSqlite { RunsOnlySql: true } database ? database.MaxCommandSteps : null;

        // A member that restarts has just given its descriptors back.
        if (!member.Gate.HasRun)
        {
            OpenFiles files = member.Resources.Files;
            _opening = files.TryBeginOpening(member.Definition.IsDeclared)
                ? files
                : throw new OutOfFilesException($"too many open files: {files}");
        }
    }

    /// <summary>Locks the member's folder until <see cref="Close"/>, and opens its store if that belongs to this journal.</summary>
    /// <returns>Null if the store cannot be used. It is then left as it is until there is a replacement.</returns>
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
        StorePosition? found = Get(PositionKey) is { } bytes ? Call(bytes, static (_, b) => StorePosition.Decode(b)) : null;
        whyNot = found is null && Digest != 0 ? "it holds data, but no applied index" : found?.WhyForeign(journal);
        if (whyNot is not null && found?.Applied == EntryId.Zero && Digest == 0)
        {
            // A member that has ended before its journal got its first record leaves such a store. There is nothing to keep.
            (found, whyNot) = (null, null);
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

    /// <summary>Replaces the member's store with an export, or with an empty one. A store of another history is set aside.</summary>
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

    /// <summary>Replaces the member's store with an empty one, which no start uses before <see cref="MakeUsableAsync"/>.</summary>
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

    public async Task MakeUsableAsync()
    {
        await SyncAsync().ConfigureAwait(true);
        _folder!.MarkUsable();
    }

    /// <summary>Gives up what <see cref="OpenEmpty"/> has begun.</summary>
    public void Discard()
    {
        Dispose();
        if (!_isForeign)
        {
            _folder!.TryDeleteStore();
        }
    }

    /// <summary>True if that failure is damage, and the next start will therefore not use the store.</summary>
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

    /// <summary>Closes the engine, and lets others into the folder.</summary>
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

    public void BeginBatch()
    {
        ThrowIfFailed();
        Call(0, static (engine, _) => engine.BeginBatch());
    }

    public void BeginCommand(EntryId id, long time) =>
        Call((id, time), static (engine, command) => engine.BeginCommand(command.id, new DateTimeOffset(command.time, TimeSpan.Zero)));

    public void BeginVersionRaise(EntryId id, long time) =>
        Call((id, time), static (engine, raise) => engine.BeginVersionRaise(raise.id, new DateTimeOffset(raise.time, TimeSpan.Zero)));

    public string? RejectionFor(Exception exception) => Engine.RejectionFor(exception);

    /// <summary>Throws if the store has failed during the command, even if the state machine has caught that exception.</summary>
    /// <exception cref="CommandAbortedException">The command is undone, and counts as one that has thrown.</exception>
    public void EndCommand(bool keepChanges)
    {
        ThrowIfFailed();
        Call(keepChanges, static (engine, keep) => engine.EndCommand(keep));
    }

    public void CommitBatch(StorePosition position)
    {
        Span<byte> bytes = stackalloc byte[StorePosition.Size];
        position.Write(bytes);
        Put(PositionKey, bytes);
        ThrowIfFailed();
        Call(0, static (engine, _) => engine.CommitBatch());
    }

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

    public Task ExportAsync(Stream destination, CancellationToken cancellation) => Engine.ExportAsync(destination, cancellation);

    public Task ImportAsync(Stream source, CancellationToken cancellation) => Engine.ImportAsync(source, cancellation);

    public byte[]? Get(ReadOnlySpan<byte> key) => Call(key, static (engine, k) => engine.Get(k));

    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        Call(new SpanArguments(key, value), static (engine, record) => engine.Put(record.First, record.Second));

    public void Delete(ReadOnlySpan<byte> key) => Call(key, static (engine, k) => engine.Delete(k));

    public IReadOnlyList<KeyValuePair<byte[], byte[]>> Scan(ReadOnlySpan<byte> from, ReadOnlySpan<byte> before, int limit) =>
        Call(new SpanArguments(from, before, limit), static (engine, range) => engine.Scan(range.First, range.Second, range.Limit));

    public Exception Damaged(InvalidDataException cause) => new StoreFailedException(_failure ??= cause);

    public void Dispose()
    {
        (IStateStore? engine, _engine, _failure) = (_engine, null, null);
        engine?.Dispose();
    }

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

    private void EndOpening() => Interlocked.Exchange(ref _opening, null)?.EndOpening();

    private void ThrowIfFailed()
    {
        if (Failure is { } failure)
        {
            throw failure;
        }
    }

    private void Call<T>(T argument, Action<IStateStore, T> call)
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

    private TResult Call<T, TResult>(T argument, Func<IStateStore, T, TResult> call)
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
