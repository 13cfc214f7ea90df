using Microsoft.Data.Sqlite;
using Microsoft.Win32.SafeHandles;
using RaftActors.Disk;
using RaftActors.Features.Versions;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Scheduling;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Files;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Operators;
using RaftActors.Sqlite.Sql;
using RaftActors.Threads;

namespace RaftActors.Sqlite;

/// <summary>One member's database.</summary>
internal sealed class SqliteStore : IStateStore, IQueryStore, IMigrationStore, IOperatedStore, IPurgeableStore
{
    private readonly Lock _gate = new();
    private readonly FailureLatch _failure = new();
    private readonly CancellationTokenSource _closing = new();
    private readonly string _file;
    private readonly StateConnection _connection;
    private readonly StoreOptions _options;

    // Null during an import, and when it is disposed.
    private OpenDatabase? _open;
    private SafeFileHandle? _importing;
    private FilePurge? _purge;
    private bool _isInBatch;

    // The seed for the command or raise that begins next; 0 for none.
    private UInt128 _nextSeed;

    public SqliteStore(string directory, StateConnection connection, StoreOptions options)
    {
        (_file, _connection, _options) = (Path.GetFullPath(Path.Combine(directory, DatabaseFile.Name)), connection, options);
        Open();
    }

    public ulong Digest => Call(0, static (store, open, _) =>
    {
        if (!store._isInBatch)
        {
            open.NoticeForeignWrites();
            open.Scrubber.StartIfDue();
        }

        store.WriteBuffered(open);
        return open.Digest.Value + open.Scrubber.Drift;
    });

    public Exception? Failure => _failure.First;

    public bool IsInBatch => _isInBatch;

    public bool NeedsCommit => Call(0, static (_, open, _) => open.HasSurplusPages);

    public bool HasRaiseUsedEntry => _open?.Session.HasUsedRandomness == true;

    public bool HasRaiseCalledRandom => _open?.Session.HasCalledRandom == true;

    /// <summary>It serves operators' requests in its own format, and may forbid their SQL.</summary>
    public SqliteStateMachine? Machine { get; init; }

    /// <summary>The version from which an operator's changes have <see cref="Session.FollowsSqlite"/>; null for none.</summary>
    public int? FollowsSqliteFrom { get; set; }

    /// <summary>The state machine version that is in effect for the running command.</summary>
    public int EffectiveVersion { get; private set; }

    public bool IsDeleting => Machine?.IsDeleting() == true;

    /// <summary>Thread-safe. Null while the store is closed or being replaced.</summary>
    public ViewPool? Views => Volatile.Read(ref _open)?.Views;

    public void UseFormat(byte format) => _open?.Session.Format = format;

    public void UseSeed(UInt128 seed) => _nextSeed = seed;

    public void UseVersion(int version) => EffectiveVersion = version;

    public byte[] Answer(OperatorQuery query) =>
        !query.IsSql ? Machine!.AnswerOperator(query.Request.ToArray())
        : query.IsPreview ? Preview(query.Request)
        : OperatorSql.Query(_connection, SqlRequest.Decode(query.Request));

    public string Apply(ReadOnlyMemory<byte> change, bool isSql, IApplyContext context)
    {
        Machine?.OnOperatorChange();
        return isSql ? Change(change, null) : Machine!.ApplyOperator(change.ToArray(), context);
    }

    public void BeginQuery(IRunningQuery query) => _open?.Session.SetQuery(query);

    public void EndQuery() => _open?.Session.SetQuery(null);

    public bool PrepareForView() => Call(0, static (_, open, _) => open.Views.IsReadyForQuery());

    public IStoreView OpenView(IRunningQuery query)
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_open is null, this);
            _open.Checkpointer.OnLongQueryStarted();
            return _open.Views.OpenForQuery(_connection, query);
        }
    }

    public void InterruptRaiseWhen(Func<bool>? isCancelled) => _open?.Session.IsRaiseCancelled = isCancelled;

    public void RollBackBatch() => Call(0, static (store, open, _) =>
    {
        store.CheckBetweenCommands(open);
        open.RollBack();
        open.Session.ReloadSchema();
        return store._isInBatch = false;
    });

    // Without the gate, which the migration holds for as long as a statement runs.
    public IStoreView OpenViewBesideBatch(IRunningQuery query) =>
        Views?.OpenForQuery(owner: null, query) ?? throw new ObjectDisposedException(nameof(SqliteStore));

    public void BeginBatch() => Call(0, static (store, open, _) =>
    {
        open.Begin();
        return store._isInBatch = true;
    });

    public void BeginCommand(EntryId id, DateTimeOffset now) => Begin(Phase.Command, id, now);

    public void BeginVersionRaise(EntryId id, DateTimeOffset now) => Begin(Phase.VersionRaise, id, now);

    public string? RejectionFor(Exception exception)
    {
        // A handler is synchronous, so it waits for Dapper's asynchronous methods.
        Exception cause = exception is AggregateException all ? all.Flatten().InnerException ?? all : exception;
        _open?.Session.OnUncaught(cause);
        return Failure is null ? Rejections.ReasonOf(cause) : null;
    }

    public void EndCommand(bool keepChanges) => Call(keepChanges, static (store, open, keep) =>
    {
        bool isRaise = open.Session.Phase == Phase.VersionRaise;
        store.End(open, keep);
        if (isRaise && keep)
        {
            open.Scrubber.OnVersionRaised();
        }

        return true;
    });

    public void CommitBatch() => Call(0, static (store, open, _) =>
    {
        store.CheckBetweenCommands(open);
        store.WriteBuffered(open);
        open.Commit();
        return store._isInBatch = false;
    });

    public Task SyncAsync() => Call(0, static (_, open, _) => open.Checkpointer.SyncAsync());

    public byte[]? Get(ReadOnlySpan<byte> key) => Call(key, static (_, open, k) => open.Records.Get(k));

    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => Call(new SpanArguments(key, value), static (store, open, record) =>
    {
        store.CheckBetweenCommands(open);
        open.Records.Put(record.First, record.Second);
        return true;
    });

    /// <summary>Only within a command that is never undone, such as the store's own for <see cref="IWriteBuffer.Write"/>.</summary>
    public void PutBuffered(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        Call(new SpanArguments(key, value), static (_, open, record) =>
        {
            open.Records.Put(record.First, record.Second);
            return true;
        });

    /// <summary>Deletes a range of records in the store's own command.</summary>
    public void DeleteBuffered(ReadOnlySpan<byte> from, ReadOnlySpan<byte> before) => _open!.Records.Delete(from, before);

    public void Delete(ReadOnlySpan<byte> key) => Call(key, static (store, open, k) =>
    {
        store.CheckBetweenCommands(open);
        open.Records.Delete(k);
        return true;
    });

    public IReadOnlyList<KeyValuePair<byte[], byte[]>> Scan(ReadOnlySpan<byte> from, ReadOnlySpan<byte> before, int limit) =>
        Call(new SpanArguments(from, before, limit), static (_, open, range) => open.Records.Scan(range.First, range.Second, range.Limit));

    public async Task ExportAsync(Stream destination, CancellationToken cancellationToken)
    {
        Scrubber scrubber = Call(0, static (_, open, _) => open.Scrubber);
        using CancellationTokenSource ending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _closing.Token);
        using ReadView view = new(_file, _options, _failure, ending.Token), checkedView = new(_file, _options, _failure, ending.Token);
        await Transfer.ExportAsync(view, checkedView, _file, destination, scrubber.Hasten, ending.Token).ConfigureAwait(false);
    }

    public async Task ImportAsync(Stream source, CancellationToken cancellationToken)
    {
        using CancellationTokenSource ending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _closing.Token);
        using (SafeFileHandle file = BeginImport())
        {
            await Transfer.ImportAsync(source, file, ending.Token).ConfigureAwait(false);
        }

        await OwnThread.Run(OpenAndCheck).ConfigureAwait(false);

        void OpenAndCheck()
        {
            Open();
            Machine?.Check(this);
        }
    }

    public bool MergeIndexes(bool isFirstStep) => Call(isFirstStep, static (_, open, isFirst) => open.MergeIndexes(isFirst));

    public string? BeginPurge() => Call(0, static (store, open, _) =>
    {
        store._purge?.Dispose();
        store._purge = open.BeginPurge(store._file, store._options, store._failure, out string? whyNot);
        return whyNot;
    });

    public void RunPurge()
    {
        FilePurge purge = _purge!;
        try
        {
            purge.Run();
        }
        catch
        {
            // Its view would keep the WAL from restarting.
            purge.Dispose();
            throw;
        }
    }

    public string? EndPurge() => Call(0, static (store, _, _) =>
    {
        using FilePurge purge = store._purge!;
        store._purge = null;
        return purge.End();
    });

    public void Dispose()
    {
        // This closes the connections of exports and scrubs. The writer must be the last, or the WAL stays.
        _closing.Cancel();
        lock (_gate)
        {
            _importing?.Dispose();
            _open?.Close(mayCheckpoint: true);
            _open = null;
        }
    }

    private string Change(ReadOnlyMemory<byte> change, MemoryStream? results)
    {
        if (Machine?.WhyNoSqlChanges is { } why)
        {
            throw new CommandRejectedException(why);
        }

        OpenDatabase open = Call(0, static (_, open, _) => open);
        open.Session.FollowsSqlite = EffectiveVersion >= FollowsSqliteFrom;
        return OperatorSql.Change(_connection, open.Digest, SqlRequest.Decode(change), results);
    }

    /// <summary>A batch of its own that is rolled back like a migration's attempt, so that not even a full disk stops the member.</summary>
    private byte[] Preview(ReadOnlyMemory<byte> change)
    {
        BeginBatch();
        InterruptRaiseWhen(static () => false);
        try
        {
            Call(0, static (_, open, _) =>
            {
                open.OnRaiseBegins();
                return true;
            });
            UseSeed(new SystemSecrets().Next());
            BeginCommand(default, DateTimeOffset.UtcNow);
            using MemoryStream results = new();
            return SqlAnswer.Complete(Change(change, results), results);
        }
        finally
        {
            InterruptRaiseWhen(null);
            try
            {
                EndCommand(keepChanges: false);
            }
            finally
            {
                RollBackBatch();
            }
        }
    }

    private void Open()
    {
        lock (_gate)
        {
            _closing.Token.ThrowIfCancellationRequested();
            try
            {
                _open = new OpenDatabase(_file, _options, _gate, _failure, _closing.Token);
                _connection.Session = _open.Session;
            }
            catch (SqliteException e)
            {
                throw _failure.Record(e);
            }
        }
    }

    private SafeFileHandle BeginImport()
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_open is null, this);
            _open.Close(mayCheckpoint: false);
            _open = null;
            HeldFiles.Delete($"{_file}-wal");
            HeldFiles.Delete($"{_file}-shm");
            return _importing = HeldFiles.Retry(
                _file, () => File.OpenHandle(_file, FileMode.Create, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete));
        }
    }

    private void Begin(Phase phase, EntryId id, DateTimeOffset now) => Call((phase, id, now), static (store, open, command) =>
    {
        store.CheckBetweenCommands(open);
        if (command.phase == Phase.VersionRaise)
        {
            store.WriteBuffered(open);
            open.OnRaiseBegins();
        }

        open.Session.Begin(command.phase, command.id, command.now, store._nextSeed);
        store._nextSeed = 0;

        // Each command of a RaftDatabase says for itself what its SQL means.
        open.Session.CountsAsSqlite = open.Session.Format >= LogRules.SeededFormat && store.Machine is { RunsOnlySql: false };
        return true;
    });

    private void End(OpenDatabase open, bool keepChanges)
    {
        bool isKept = false;
        try
        {
            open.Session.End(keepChanges);
            isKept = keepChanges;
        }
        finally
        {
            Machine?.WriteBuffer?.EndCommand(isKept);
        }
    }

    private void WriteBuffered(OpenDatabase open)
    {
        if (Machine?.WriteBuffer is { IsEmpty: false } buffer)
        {
            CheckBetweenCommands(open);
            open.Session.BeginOwnCommand();
            buffer.Write();
            End(open, keepChanges: true);
        }
    }

    private void CheckBetweenCommands(OpenDatabase open)
    {
        if (!_isInBatch || open.Session.Phase != Phase.Reading)
        {
            throw new InvalidOperationException("The store needs an open batch, and no open command.");
        }
    }

    private TResult Call<T, TResult>(T argument, Func<SqliteStore, OpenDatabase, T, TResult> call)
        where T : allows ref struct
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_open is null, this);
            _failure.ThrowIfSet();
            try
            {
                return call(this, _open, argument);
            }
            catch (Exception e) when (e is SqliteException or IOException or OutOfMemoryException)
            {
                throw _failure.Record(e);
            }
        }
    }
}
