using Microsoft.Data.Sqlite;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Sqlite.Digests;
using RaftActors.Sqlite.Native;
using static RaftActors.Sqlite.Native.Sqlite3;

namespace RaftActors.Sqlite.Sql;

/// <summary>Runs the application's SQL on the store's connection. Each statement and each command is atomic.</summary>
/// <remarks>Short queries use it too, and so share the page cache; a second connection would lose its cache at every batch.</remarks>
internal class WriteSession(
    Database db, Lock gate, ContentDigest digest, IRedoLog redo, long maxSteps, FailureLatch failure, CancellationToken closing)
    : Session(db, gate, maxSteps, failure, closing)
{
    private readonly Savepoint _command = new(db, "command");
    private readonly Savepoint _statement = new(db, "statement");
    private readonly Savepoint _nested = new(db, "nested");
    private readonly List<NestedStart> _openNested = [];
    private ContentDigest.Mark _start;
    private long _redoStart;
    private ulong _firstSeed;
    private int? _thread;
    private bool _hasWritten;
    private bool _isNeverUndone;
    private bool _hasSuspendedForeignKeys;
    private bool _hasChangedPlans;
    private bool _hasChangedSchema;

    // The corruption that a full-text index has reported in this command.
    private SqliteException? _indexError;
    private bool _isFatalErrorUncaught;

    /// <summary>Null unless the running raise is an attempt, which is not in the log yet.</summary>
    public Func<bool>? IsRaiseCancelled { get; set; }

    /// <summary>The last command or raise has drawn a random number.</summary>
    public bool HasUsedRandomness { get; private set; }

    /// <summary>Whether its writes may take any number of steps. Each command begins with false.</summary>
    public bool IsUnlimited { get; set; }

    /// <summary>A conflict with the resolution ROLLBACK has ended SQLite's transaction. The command can only be undone.</summary>
    public bool HasRolledBack { get; private set; }

    public ContentDigest Digest => digest;

    protected OptionSwitch Options { get; } = new(db);

    protected override long ProducedBytes => base.ProducedBytes + digest.AddedBytes;

    /// <summary>An error that other members may not meet at the same point, so that no result may depend on it.</summary>
    protected Exception? FatalError => Interruption ?? _indexError;

    /// <summary>A statement of this command has tried to change the schema or its statistics, even if that was rolled back.</summary>
    protected bool HasRunDefinition => _hasChangedSchema || _hasChangedPlans;

    public void Begin(Phase phase, EntryId id, DateTimeOffset now)
    {
        EndUnitOfWork();
        CloseReaders();
        (Phase, Now, NowOfThread, _thread, _hasWritten) = (phase, now, now, Environment.CurrentManagedThreadId, false);
        (_indexError, _isFatalErrorUncaught, _hasChangedPlans, _isNeverUndone) = (null, false, false, false);
        (_start, _redoStart) = (digest.MarkCommand(), redo.Length);
        Functions.BeginCommand(id, now);
        _firstSeed = Functions.Seed;
        _hasChangedSchema = false;
        IsUnlimited = false;
        HasRolledBack = false;
        Meter.Reset();
    }

    /// <summary>
    /// Begins the store's own command, which writes an <see cref="IWriteBuffer"/>. After an error it stays open, and the batch can never be
    /// committed. So it needs no savepoints, for which SQLite would copy the changed pages, from 64 KiB on into a temporary file.
    /// </summary>
    public void BeginOwnCommand()
    {
        Begin(Phase.Command, default, default);
        _isNeverUndone = true;
    }

    /// <exception cref="CommandAbortedException">The handler has caught an error that fails its command.</exception>
    public void End(bool keepChanges)
    {
        CloseReaders();
        bool isRaise = Phase == Phase.VersionRaise;
        Exception? unfinished = keepChanges ? FindUnfinished() : null;
        _openNested.Clear();
        EndUnitOfWork();
        Exception? fatal = HasRolledBack && !keepChanges ? null : FatalError ?? unfinished;
        HasUsedRandomness = Functions.Seed != _firstSeed;
        FollowsSqlite = false;
        (Phase, Now, NowOfThread, Interruption) = (Phase.Reading, null, null, null);
        object? orphans = isRaise ? EndVersionRaise(keepChanges && fatal is null) : null;
        if (keepChanges && Database.HasDeferredViolations)
        {
            // Each kind of command checks this itself. One that has failed to must not make the commit of the whole batch fail.
            fatal ??= ResultCodes.ForeignKeyViolation();
        }

        if (isRaise)
        {
            Options.ForgetDeferredViolations();
        }

        if (!keepChanges || fatal is not null || orphans is not null)
        {
            Undo();
        }
        else if (_hasWritten)
        {
            Database.Step(_command.Release);
        }

        if (orphans is not null)
        {
            throw new CommandAbortedException($"OnVersionRaised has left rows in the table {orphans} that violate a foreign key.");
        }

        digest.ComputeStale();
        if (fatal is not null && (keepChanges || !_isFatalErrorUncaught))
        {
            throw new CommandAbortedException(fatal.Message, fatal);
        }
    }

    /// <summary>
    /// Makes the planner know exactly what a new connection would read from the file. SQLite itself keeps statistics after their rollback,
    /// and the size of a table after that has been emptied, so a member that has restarted would choose other plans.
    /// </summary>
    public void ReloadSchema()
    {
        Cache.Clear();
        Database.Execute("PRAGMA writable_schema = RESET");
    }

    /// <summary>Begins a transaction within the command, which can be rolled back alone.</summary>
    public NestedStart BeginNested()
    {
        CheckAccess();
        if (!_hasWritten)
        {
            Run(_command.Begin);
            _hasWritten = true;
        }

        Run(_nested.Begin);
        _openNested.Add(new NestedStart(digest.MarkStatement(), redo.Length));
        return _openNested[^1];
    }

    /// <summary>Also ends those that began after it. It does nothing once the whole command is ended or certain to be undone.</summary>
    public virtual void EndNested(NestedStart start, bool keepChanges)
    {
        int index = _openNested.LastIndexOf(start);
        if (index < 0 || Failure.First is not null || Interruption is not null || Database.Handle == 0)
        {
            return;
        }

        CheckAccess();
        for (int inner = _openNested.Count - 1; inner > index; inner--)
        {
            Run(_nested.Release);
        }

        _openNested.RemoveRange(index, _openNested.Count - index);
        if (!keepChanges)
        {
            RollBack(_nested, start.Digest);
            redo.Truncate(start.RedoLength);
            if (HasRunDefinition)
            {
                ReloadSchema();
            }
        }

        Run(_nested.Release);
    }

    /// <summary>The rest of the command runs under the rules of a version raise: it may change the schema, and has no step limit.</summary>
    public void AllowSchemaChanges() => Phase = Phase.VersionRaise;

    /// <summary>
    /// Gives the next statement the time, the random numbers and the settings that it had in a <see cref="Clients.Draft"/>.
    /// </summary>
    public void Adopt(in StatementContext context)
    {
        (Now, Functions.State) = (context.Now, context.Functions);
        if (Phase == Phase.VersionRaise)
        {
            Options.Set(context.Options);

            // Otherwise the draft has decided whether the commit may leave orphans.
            _hasSuspendedForeignKeys |= context.Options.HasFlag(SqlOptions.IgnoresForeignKeys) && !FollowsSqlite;
        }
    }

    /// <summary>
    /// Runs <see cref="RowChange"/>s within a command. They have passed the checks, and include the effects of triggers and foreign keys,
    /// so all those are off meanwhile.
    /// </summary>
    public T WriteRows<T>(Func<T> write)
    {
        // Only this phase may set the counters of AUTOINCREMENT.
        Phase = Phase.VersionRaise;
        Options.Set(SqlOptions.IgnoresForeignKeys | SqlOptions.WritesRows);
        try
        {
            return write();
        }
        finally
        {
            Phase = Phase.Command;
            Options.Set(SqlOptions.None);
        }
    }

    /// <summary>A random GUID that all members of that stream compute alike.</summary>
    public Guid NewGuid(StreamId stream) => Functions.NewGuid(stream);

    /// <summary>The command has thrown this.</summary>
    public void OnUncaught(Exception exception) => _isFatalErrorUncaught |= exception == FatalError;

    public override void CheckAccess()
    {
        if (Phase != Phase.Reading && _thread is { } thread && thread != Environment.CurrentManagedThreadId)
        {
            throw new InvalidOperationException(
                "The connection was used from another thread while a command is applied. Use it only within Apply and queries.");
        }

        base.CheckAccess();
    }

    public override void Start(Statement statement)
    {
        base.Start(statement);
        if (statement.SetsForeignKeys is { } isOn)
        {
            _hasSuspendedForeignKeys |= !isOn;
            Options.EnforceForeignKeys(isOn);
        }
    }

    /// <summary>Runs a statement to its end, so that its errors appear now, whatever becomes of the rows that it returns.</summary>
    /// <returns>The number of changed rows; -1 for a change of the schema or its statistics.</returns>
    public virtual int Write(Statement statement, out Queue<object[]>? rows)
    {
        _hasChangedSchema |= statement.ChangesSchema;
        if (statement.Verb == "ANALYZE" || (statement.ChangesSchema && digest.HasStatistics))
        {
            // No statement may be running when the schema is reloaded.
            BufferReaders();
            _hasChangedPlans = true;
        }

        // Without a savepoint, SQLite keeps part of a statement after some errors, and does not say which part.
        Savepoint? savepoint = _isNeverUndone ? null : _hasWritten ? _statement : _command;
        if (savepoint is not null)
        {
            Run(savepoint.Begin);
            _hasWritten = true;
        }

        bool usesSqliteChanges = FollowsSqlite && (statement.HasNestedChanges || digest.TablesCallChanges);
        if (usesSqliteChanges)
        {
            UseSqliteChanges();
        }

        long totalBefore = FollowsSqlite ? sqlite3_total_changes64(Database.Handle) : 0;
        ContentDigest.Mark mark = digest.MarkStatement();
        digest.IsPaused = statement.Verb == "ALTER";
        try
        {
            bool reloads = statement.ChangesPlans && _hasChangedPlans;
            StatementContext context = new(Now.GetValueOrDefault(), Functions.State, Options.For(statement)) { ChangesPlans = reloads };
            rows = null;
            while (Read(statement) is { } row)
            {
                (rows ??= new()).Enqueue(row);
            }

            if (digest.HasLargestRowid)
            {
                throw Rejections.Refusal($"The rowid {long.MaxValue} cannot be used: after it, SQLite chooses rowids at random.");
            }

            int changes = statement.ChangesPlans ? -1 : sqlite3_changes(Database.Handle);
            Complete(statement, changes, reloads);
            redo.Add(statement, context with { UsesSqliteChanges = usesSqliteChanges });
            return changes;
        }
        catch (SqliteException e) when (Failure.First is null && savepoint is not null)
        {
            SqliteException? refusal = null;
            if (!HasRolledBack)
            {
                refusal = FollowsSqlite ? FindPartialFailure(statement, e, totalBefore) : null;
                RollBack(savepoint, mark);
            }

            if (!FollowsSqlite || !statement.ChangesPlans)
            {
                Functions.OnChanged(0);
            }

            if (refusal is not null)
            {
                throw refusal;
            }

            throw;
        }
        catch (Exception e) when (e is OutOfMemoryException or IOException or UnauthorizedAccessException)
        {
            Failure.Record(e);
            throw;
        }
        finally
        {
            digest.IsPaused = false;
            Functions.UseOwnChanges();
            if (savepoint == _statement && Failure.First is null && Interruption is null)
            {
                Run(savepoint.Release);
            }
        }
    }

    public override void Classify(Exception error)
    {
        switch (error)
        {
            case SqliteException { SqliteErrorCode: ResultCodes.Full } when IsRaiseCancelled is not null && !digest.HasLargestRowid:
                // All members run this attempt at once, and it can still be undone. As the store's failure it would stop them all.
                throw Interruption ??= new CommandAbortedException("The disk is full.", error);
            case SqliteException { SqliteErrorCode: ResultCodes.Constraint } conflict when !Database.IsInTransaction:
                // Every member meets it alike. Undoing the command restores the earlier ones of its batch.
                Interruption ??= Rejections.Marked(conflict);
                HasRolledBack = true;
                break;
            case var _ when Phase != Phase.Reading && !Database.IsInTransaction:
                Failure.Record(error);
                break;
            case SqliteException { SqliteErrorCode: ResultCodes.Full } full when digest.HasLargestRowid:
                // AUTOINCREMENT reports a full disk for the row after the largest rowid.
                Rejections.Marked(full);
                break;
            case SqliteException { SqliteExtendedErrorCode: ResultCodes.CorruptVirtualTable } ofIndex:
                // Mostly a bug that every member meets. As the store's failure it would stop them all, with no entry to skip.
                _indexError ??= ofIndex;
                break;
            default:
                base.Classify(error);
                break;
        }
    }

    // The runtime's records, and the indexes of virtual tables, depend on where each member's batches have ended.
    protected override bool IsAnalyzed(string table) => digest.IsContent(table);

    // A faster member may finish in time, so this must be no rejection, and no error that a handler can ignore.
    protected override void OnTimeout(string message)
    {
        if (Phase != Phase.Reading)
        {
            Interruption ??= new CommandAbortedException($"The command's SQL was interrupted, because {message}.");
        }
    }

    protected override Exception? WhyStop() => Phase == Phase.Command && !IsUnlimited && Meter.Steps > MaxSteps
        ? new CommandAbortedException(
            $"The command's SQL was interrupted after {MaxSteps} steps. If it is not endless, split the command or raise MaxCommandSteps.")
        : Phase == Phase.VersionRaise && IsRaiseCancelled?.Invoke() == true ? new CommandAbortedException("The migration was called off.")
        : base.WhyStop();

    /// <summary>Runs the open readers to their end, because a rollback or a change of the schema or of an option aborts them.</summary>
    protected void BufferReaders() => Readers.ForEach(static reader => reader.Buffer());

    /// <summary>
    /// For a session that has transactions in place of commands: keeps or undoes all writes since the last call. The caller has checked
    /// that there is no <see cref="FatalError"/>, and that it has not <see cref="HasRunDefinition"/>.
    /// </summary>
    protected void EndWrites(bool keepChanges)
    {
        _openNested.Clear();
        if (_hasWritten && !keepChanges)
        {
            RollBack(_command, _start);
        }

        if (_hasWritten)
        {
            Run(_command.Release);
        }

        _hasWritten = false;
        redo.Truncate(0);
        digest.Rows?.Clear();
        _start = digest.MarkCommand();
    }

    private Exception? FindUnfinished() => _openNested.Count > 0
        ? new InvalidOperationException("The handler has left a transaction open. Commit it, or dispose it to roll it back.")
        : UnitOfWork?.FindUnfinished();

    private void UseSqliteChanges()
    {
        digest.IsPaused = true;
        try
        {
            Functions.UseSqliteChanges();
        }
        catch (SqliteException e)
        {
            Failure.Record(e);
            throw;
        }
    }

    private SqliteException? FindPartialFailure(Statement statement, SqliteException error, long totalBefore)
    {
        try
        {
            return PartialFailure.RefusalFor(Database, statement, error, totalBefore);
        }
        catch (SqliteException e)
        {
            Failure.Record(e);
            throw;
        }
    }

    private void RollBack(Savepoint savepoint, ContentDigest.Mark mark)
    {
        // If the batch has changed the schema, a rollback aborts all readers, and batches differ between members.
        BufferReaders();
        Failure.ThrowIfSet();
        Run(savepoint.RollBack);
        digest.RollBack(mark);
        ForgetIndexSettingsSince(mark);
    }

    /// <summary>
    /// Called after a rollback to the mark. If that has undone a setting of a full-text index, such as its rank function, this makes SQLite
    /// connect to the index again. FTS5 would keep the setting, and rank rows differently than on a member that has restarted.
    /// </summary>
    private void ForgetIndexSettingsSince(ContentDigest.Mark mark)
    {
        if (digest.IndexSettingWrites == mark.IndexSettingWrites)
        {
            return;
        }

        try
        {
            ReloadSchema();
        }
        catch (SqliteException e)
        {
            Failure.Record(e);
            throw;
        }
    }

    private void Undo()
    {
        digest.RollBack(_start);
        redo.Truncate(_redoStart);
        if (!Database.IsInTransaction)
        {
            // Only the store's session has commands to undo. A draft, whose log is of another kind, has transactions instead.
            RedoBatch((RedoLog)redo);
        }
        else if (_hasWritten)
        {
            Database.Step(_command.RollBack);
            Database.Step(_command.Release);
            ForgetIndexSettingsSince(_start);
            if (_hasChangedPlans)
            {
                ReloadSchema();
            }
        }
    }

    /// <summary>Restores what the batch held before the interrupted command. The sums in memory still include it.</summary>
    private void RedoBatch(RedoLog batch)
    {
        ReloadSchema();
        Database.Execute("BEGIN IMMEDIATE");
        digest.IsPaused = true;
        foreach ((string sql, StatementContext context, object?[] values) in batch.Statements())
        {
            Options.Set(context.Options);
            nint statement = Database.Prepare(sql);
            try
            {
                Database.BindValues(statement, values);
                Database.Step(_statement.Begin);
                (ClockVfs.Now, Functions.State) = (context.Now, context.Functions);
                if (context.UsesSqliteChanges)
                {
                    Functions.UseSqliteChanges();
                }

                while (Meter.Read(statement) is not null)
                {
                }

                Database.Step(_statement.Release);
            }
            finally
            {
                Functions.UseOwnChanges();
                _ = sqlite3_finalize(statement);
            }

            if (context.ChangesPlans)
            {
                ReloadSchema();
            }
        }

        Options.Set(SqlOptions.None);
        Options.ForgetDeferredViolations();
        digest.IsPaused = false;
    }

    private void Complete(Statement statement, int changes, bool reloads)
    {
        if (changes >= 0)
        {
            Functions.OnChanged(changes);
            return;
        }

        Cache.Clear();
        try
        {
            if (reloads)
            {
                ReloadSchema();
            }

            if (!statement.IsTemporary)
            {
                digest.OnSchemaChanged(hasAnalyzed: statement.Verb == "ANALYZE");
            }
        }
        catch (SqliteException e)
        {
            Failure.Record(e);
            throw;
        }
    }

    /// <summary>Returns the name of a table that violates a foreign key, if there is one.</summary>
    private object? EndVersionRaise(bool keepChanges)
    {
        Cache.Clear();
        Options.Set(SqlOptions.None);
        object? orphans = keepChanges && _hasSuspendedForeignKeys
            && Database.Query("SELECT \"table\" FROM pragma_foreign_key_check LIMIT 1") is [[var table]] ? table : null;
        _hasSuspendedForeignKeys = false;
        return orphans;
    }

    private void Run(nint own)
    {
        try
        {
            Database.Step(own);
        }
        catch (SqliteException e)
        {
            Failure.Record(e);
            throw;
        }
    }

    /// <summary>Where a nested transaction began. Two at the same point are still different ones.</summary>
    public sealed class NestedStart(ContentDigest.Mark digest, long redoLength)
    {
        public ContentDigest.Mark Digest => digest;

        public long RedoLength => redoLength;
    }

    private sealed class Savepoint(Database db, string name)
    {
        public nint Begin { get; } = db.Keep($"SAVEPOINT {name}");

        public nint RollBack { get; } = db.Keep($"ROLLBACK TO {name}");

        public nint Release { get; } = db.Keep($"RELEASE {name}");
    }
}
