using Microsoft.Data.Sqlite;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Sqlite.Digests;
using RaftActors.Sqlite.Native;
using static RaftActors.Sqlite.Native.Sqlite3;

namespace RaftActors.Sqlite.Sql;

/// <summary>Runs the application's SQL on the store's connection. Each statement and each command is atomic.</summary>
/// <remarks>
/// Short queries use it too, and so share the page cache; a second connection would lose its cache at every batch.
/// <para>
/// One long class, because commands, nested savepoints and statements nest in one transaction. Each level's rollback must restore the same
/// digest, redo log and flags.
/// </para>
/// </remarks>
internal class WriteSession(
    Database db, Lock gate, ContentDigest digest, IRedoLog redo, long maxSteps, FailureLatch failure, CancellationToken closing)
    : Session(db, gate, maxSteps, failure, closing)
{
    /// <summary>
    /// The savepoint that undoes the whole command. It is opened only at the command's first write or nested transaction.
    /// </summary>
    private readonly Savepoint _command = new(db, "command");

    /// <summary>The savepoint around each write after the command's first, which undoes only that statement if it fails.</summary>
    private readonly Savepoint _statement = new(db, "statement");

    /// <summary>
    /// The savepoint of a transaction within a command, or within a client's private copy of the database (<see cref="Clients.Draft"/>).
    /// Such transactions may be nested, and each opens it once more.
    /// </summary>
    private readonly Savepoint _nested = new(db, "nested");

    /// <summary>The nested transactions that have begun and not ended yet, outermost first.</summary>
    private readonly List<NestedStart> _openNested = [];

    /// <summary>The state of the content digest when the command began, to which an undo returns.</summary>
    private ContentDigest.Mark _digestAtStart;

    /// <summary>The length of the redo log when the command began, to which an undo truncates it.</summary>
    private long _redoLengthAtStart;

    /// <summary>
    /// The state of the random functions when the command began. If it differs at its end, the command has drawn a random number.
    /// </summary>
    private RandomState _randomAtStart;

    /// <summary>
    /// The managed thread that began the latest command, which alone may use the connection until that ends; null before the first command.
    /// </summary>
    private int? _commandThreadId;

    /// <summary>True once the current command has opened its savepoint, which then has to be released or rolled back at its end.</summary>
    private bool _hasWritten;

    /// <summary>
    /// True during the store's own command (<see cref="BeginOwnCommand"/>), which writes the rows that were buffered in memory. It is never
    /// rolled back, and so writes without savepoints.
    /// </summary>
    private bool _isNeverUndone;

    /// <summary>
    /// True if the running version raise (migration) has turned foreign keys off, so that all of them are checked at its end.
    /// </summary>
    private bool _hasSuspendedForeignKeys;

    /// <summary>
    /// True if this command has run ANALYZE, or changed the schema of a database with statistics. The schema is then reloaded after such
    /// statements and after an undo, so that all members choose the same query plans.
    /// </summary>
    private bool _hasChangedPlans;

    /// <summary>True if a statement of this command has tried to change the schema, even if that was rolled back.</summary>
    private bool _hasChangedSchema;

    /// <summary>
    /// The corruption that a full-text index has reported in this command; null if none has. It aborts the command, even if the handler
    /// catches it.
    /// </summary>
    private SqliteException? _indexError;

    /// <summary>
    /// True if the handler has let the <see cref="FatalError"/> escape. The command has then already failed with it, and <see cref="End"/>
    /// need not throw it again.
    /// </summary>
    private bool _isFatalErrorUncaught;

    /// <summary>
    /// Tells whether the running version raise (migration) has been called off, which interrupts its SQL. Null unless that raise is an
    /// attempt that the member runs before the raise's entry is in the log.
    /// </summary>
    public Func<bool>? IsRaiseCancelled { get; set; }

    /// <summary>
    /// True if the last command or version raise (migration) that ended has drawn a random number. Those derive from the ID and the
    /// seed of the log entry, so the result of a migration that ran ahead of its entry then holds only for those.
    /// </summary>
    public bool HasUsedRandomness { get; private set; }

    /// <inheritdoc cref="CommandFunctions.HasCalledRandom"/>
    public bool HasCalledRandom => Functions.HasCalledRandom;

    /// <summary>
    /// True if <c>changes()</c> has SQLite's meaning in the current command even without <see cref="Session.FollowsSqlite"/>, as it has for
    /// a state machine's own SQL from typed format 3 on.
    /// </summary>
    public bool CountsAsSqlite { get => field || FollowsSqlite; set; }

    /// <summary>True if the current command is exempt from the limit on SQLite's steps. Each command begins with false.</summary>
    public bool IsUnlimited { get; set; }

    /// <summary>
    /// True if a conflict with the resolution ROLLBACK has ended SQLite's transaction in this command. The command can then only be undone.
    /// </summary>
    public bool HasRolledBack { get; private set; }

    /// <summary>The running hash of the database's content, which follows this session's writes and rollbacks.</summary>
    public ContentDigest Digest => digest;

    /// <summary>Switches the connection's options that statements depend on, such as the enforcement of foreign keys.</summary>
    protected OptionSwitch Options { get; } = new(db);

    /// <summary>The bytes that SQL has produced, including the texts and blobs by which writes have made rows grow.</summary>
    protected override long ProducedBytes => base.ProducedBytes + digest.AddedBytes;

    /// <summary>
    /// The error that aborts the command even if its handler catches it; null if there is none. Other members may not meet it at the same
    /// point, so no result may depend on it.
    /// </summary>
    protected Exception? FatalError => Interruption ?? _indexError;

    /// <summary>
    /// True if a statement of this command has tried to change the schema or its statistics, even if that was rolled back.
    /// </summary>
    protected bool HasRunDefinition => _hasChangedSchema || _hasChangedPlans;

    /// <summary>
    /// Begins a command or version raise (migration) on the calling thread. It resets the state of the previous one, notes the point to
    /// which an undo returns, and gives SQL functions the entry's time and random seed, so that all members compute the same values.
    /// </summary>
    public void Begin(Phase phase, EntryId id, DateTimeOffset now, UInt128 seed)
    {
        CloseReaders();
        Phase = phase;
        Now = now;
        _commandThreadId = Environment.CurrentManagedThreadId;
        _hasWritten = false;
        _indexError = null;
        _isFatalErrorUncaught = false;
        _hasChangedPlans = false;
        _isNeverUndone = false;
        _digestAtStart = digest.MarkCommand();
        _redoLengthAtStart = redo.Length;
        Functions.BeginCommand(id, now, seed);
        _randomAtStart = Functions.Random;
        _hasChangedSchema = false;
        IsUnlimited = false;
        HasRolledBack = false;
        Meter.Reset();
    }

    /// <summary>
    /// Begins the store's own command, which writes the changes that a state machine has buffered in memory across commands
    /// (<see cref="IWriteBuffer"/>). After an error it stays open, and the batch can never be committed. So it needs no savepoints, for
    /// which SQLite would copy the changed pages, from 64 KiB on into a temporary file.
    /// </summary>
    public void BeginOwnCommand()
    {
        Begin(Phase.Command, default, default, seed: 0);
        _isNeverUndone = true;
    }

    /// <summary>
    /// Ends the command or version raise (migration), and keeps or undoes its writes. Even with <paramref name="keepChanges"/>, they are
    /// undone and the method throws if the command has met a fatal error or violates a foreign key.
    /// </summary>
    /// <exception cref="CommandAbortedException">The handler has caught an error that fails its command.</exception>
    public void End(bool keepChanges)
    {
        CloseReaders();
        bool isRaise = Phase == Phase.VersionRaise;
        _openNested.Clear();

        // A conflict that has rolled back the transaction is an ordinary rejection, unless the handler has caught it and continued.
        bool isRejectedByConflict = HasRolledBack && !keepChanges;
        Exception? fatal = isRejectedByConflict ? null : FatalError;
        HasUsedRandomness = Functions.Random != _randomAtStart;
        FollowsSqlite = false;
        CountsAsSqlite = false;
        Phase = Phase.Reading;
        Now = null;
        Interruption = null;
        object? violatingTable = isRaise ? EndVersionRaise(keepChanges && fatal is null) : null;
        if (keepChanges && Database.HasDeferredViolations)
        {
            // Each kind of command checks this itself. One that has failed to must not make the commit of the whole batch fail.
            fatal ??= ResultCodes.ForeignKeyViolation();
        }

        if (isRaise)
        {
            Options.ForgetDeferredViolations();
        }

        if (!keepChanges || fatal is not null || violatingTable is not null)
        {
            Undo();
        }
        else if (_hasWritten)
        {
            Database.Step(_command.Release);
        }

        if (violatingTable is not null)
        {
            throw new CommandAbortedException($"OnVersionRaised has left rows in the table {violatingTable} that violate a foreign key.");
        }

        digest.ComputeStale();
        if (fatal is not null && (keepChanges || !_isFatalErrorUncaught))
        {
            throw new CommandAbortedException(fatal.Message, fatal);
        }
    }

    /// <summary>
    /// Drops the cached statements and reloads the schema, so that the planner knows exactly what a new connection would read from the
    /// file. SQLite itself keeps statistics after their rollback, and the size of a table after that has been emptied, so a member that has
    /// restarted would choose other plans.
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
            StepOrFail(_command.Begin);
            _hasWritten = true;
        }

        StepOrFail(_nested.Begin);
        _openNested.Add(new NestedStart(digest.MarkStatement(), redo.Length));
        return _openNested[^1];
    }

    /// <summary>
    /// Commits or rolls back a transaction that <see cref="BeginNested"/> began, together with those begun after it. It does nothing once
    /// the whole command has ended or is certain to be undone.
    /// </summary>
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
            StepOrFail(_nested.Release);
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

        StepOrFail(_nested.Release);
    }

    /// <summary>
    /// Runs the rest of the command under the rules of a version raise (migration): it may change the schema, and has no step limit.
    /// </summary>
    public void AllowSchemaChanges() => Phase = Phase.VersionRaise;

    /// <summary>Makes the command's further random numbers follow from a seed that the command itself has brought.</summary>
    public void UseSeed(UInt128 seed) => Functions.Random = Functions.Random with { Seed = seed };

    /// <summary>
    /// Gives the next statement the time, the random numbers and the settings that it had when it first ran, on the client's private copy
    /// of the database (<see cref="Clients.Draft"/>). So each member that repeats it gets the same result.
    /// </summary>
    public void Adopt(in StatementContext context)
    {
        Now = context.Now;
        Functions.State = context.Functions;
        if (Phase == Phase.VersionRaise)
        {
            Options.Set(context.Options);

            // Otherwise the draft has decided whether the commit may leave rows that violate a foreign key.
            _hasSuspendedForeignKeys |= context.Options.HasFlag(SqlOptions.IgnoresForeignKeys) && !FollowsSqlite;
        }
    }

    /// <summary>
    /// Calls a function that writes <see cref="RowChange"/>s within a command, with checks, triggers and foreign keys turned off. The
    /// changes have already passed those checks, and include the effects of triggers and foreign keys.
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

    /// <summary>
    /// Notes an exception that the command's handler has let escape. If it is the <see cref="FatalError"/>, <see cref="End"/> does not
    /// throw it a second time.
    /// </summary>
    public void OnUncaught(Exception exception) => _isFatalErrorUncaught |= exception == FatalError;

    /// <summary>
    /// Throws if the connection may not be used now. In particular, only the thread that applies a command may use it during that command.
    /// </summary>
    public override void CheckAccess()
    {
        if (Phase != Phase.Reading && _commandThreadId is { } thread && thread != Environment.CurrentManagedThreadId)
        {
            throw new InvalidOperationException(
                "The connection was used from another thread while a command is applied. Use it only within Apply and queries.");
        }

        base.CheckAccess();
    }

    /// <summary>
    /// Prepares the session to run a statement. If that is a pragma that turns foreign keys on or off, the session switches them, and
    /// remembers a suspension for the check at the end of the version raise (migration).
    /// </summary>
    public override void Start(Statement statement)
    {
        base.Start(statement);
        if (statement.SetsForeignKeys is { } isOn)
        {
            _hasSuspendedForeignKeys |= !isOn;
            Options.EnforceForeignKeys(isOn);
        }
    }

    /// <summary>
    /// Runs a writing statement atomically, and records it in the redo log. It runs to its end at once, so that its errors appear now,
    /// whether or not the caller reads the <paramref name="rows"/> that it returns (null if there are none). A statement that fails is
    /// rolled back.
    /// </summary>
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

        Savepoint? savepoint = SavepointForNextWrite();
        if (savepoint is not null)
        {
            StepOrFail(savepoint.Begin);
            _hasWritten = true;
        }

        bool usesSqliteChanges = CountsAsSqlite && (statement.HasNestedChanges || digest.TablesCallChanges);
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
                rows ??= new();
                rows.Enqueue(row);
            }

            if (digest.HasLargestRowid)
            {
                throw Rejections.Refusal($"The rowid {long.MaxValue} cannot be used: after it, SQLite chooses rowids at random.");
            }

            int changes = statement.ChangesPlans ? -1 : sqlite3_changes(Database.Handle);
            OnStatementSucceeded(statement, changes, reloads);
            if (Functions.Random == context.Functions.Random)
            {
                // The statement has drawn nothing, so a commit need not carry its seed.
                context = context with { Functions = context.Functions with { Random = default } };
            }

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

            if (!CountsAsSqlite || !statement.ChangesPlans)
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
                StepOrFail(savepoint.Release);
            }
        }
    }

    /// <summary>
    /// Decides what an error of a statement means: an ordinary error that all members meet alike, a reason to abort the command, or a
    /// failure of this member's store.
    /// </summary>
    public override void Classify(Exception error)
    {
        switch (error)
        {
            case SqliteException { SqliteErrorCode: ResultCodes.Full } when IsRaiseCancelled is not null && !digest.HasLargestRowid:
                // All members run this attempt at once, and it can still be undone. As the store's failure it would stop them all.
                Interruption ??= new CommandAbortedException("The disk is full.", error);
                throw Interruption;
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

    /// <summary>
    /// True for the tables of which ANALYZE may gather statistics: only the application's content. The runtime's records and the indexes of
    /// virtual tables depend on where each member's batches have ended.
    /// </summary>
    protected override bool IsAnalyzed(string table) => digest.IsContent(table);

    /// <summary>
    /// Aborts the command when an SQL function has run out of time. A faster member may finish in time, so the timeout must be neither a
    /// rejection nor an error that a handler can ignore.
    /// </summary>
    protected override void OnTimeout(string message)
    {
        if (Phase != Phase.Reading)
        {
            Interruption ??= new CommandAbortedException($"The command's SQL was interrupted, because {message}.");
        }
    }

    /// <summary>
    /// Returns the error that interrupts the running SQL; null lets it continue. Beside the reasons of any session, it stops a command that
    /// exceeds the step limit, and a migration attempt that has been called off.
    /// </summary>
    protected override Exception? WhyStop()
    {
        if (Phase == Phase.Command && !IsUnlimited && Meter.Steps > MaxSteps)
        {
            return new CommandAbortedException(
                $"The command's SQL was interrupted after {MaxSteps} steps. "
                + "If it is not endless, split the command or raise MaxCommandSteps.");
        }

        if (Phase == Phase.VersionRaise && IsRaiseCancelled?.Invoke() == true)
        {
            return new CommandAbortedException("The migration was called off.");
        }

        return base.WhyStop();
    }

    /// <summary>Runs the open readers to their end, because a rollback or a change of the schema or of an option aborts them.</summary>
    protected void BufferReaders() => Readers.ForEach(static reader => reader.Buffer());

    /// <summary>
    /// For a draft (a client's private copy of the database), which has transactions in place of commands: keeps or undoes all writes since
    /// the last call. The caller has checked that there is no <see cref="FatalError"/>, and that <see cref="HasRunDefinition"/> is false.
    /// </summary>
    protected void EndWrites(bool keepChanges)
    {
        _openNested.Clear();
        if (_hasWritten && !keepChanges)
        {
            RollBack(_command, _digestAtStart);
        }

        if (_hasWritten)
        {
            StepOrFail(_command.Release);
        }

        _hasWritten = false;
        redo.Truncate(0);
        digest.Rows?.Clear();
        _digestAtStart = digest.MarkCommand();
    }

    /// <summary>
    /// The savepoint that makes the next write atomic; null in the store's own command, which is never undone. The first write of a command
    /// uses the command's savepoint. Without one, SQLite keeps part of a statement after some errors, and does not say which part.
    /// </summary>
    private Savepoint? SavepointForNextWrite()
    {
        if (_isNeverUndone)
        {
            return null;
        }

        return _hasWritten ? _statement : _command;
    }

    /// <summary>
    /// Makes <c>changes()</c> use SQLite's own count for the next statement, which calls it from a trigger, a view or a table's definition.
    /// Setting that count writes temporary rows, so the digest is paused. An error is a failure of the store.
    /// </summary>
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

    /// <summary>
    /// Returns the refusal to throw in place of a failed statement's error, if plain SQLite would have kept part of that statement, which
    /// this session always undoes whole; otherwise null. An error of the check itself is a failure of the store.
    /// </summary>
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

    /// <summary>
    /// Rolls the database back to a savepoint, which stays open, and the content digest to the mark that was taken with it.
    /// </summary>
    private void RollBack(Savepoint savepoint, ContentDigest.Mark mark)
    {
        // If the batch has changed the schema, a rollback aborts all readers, and batches differ between members.
        BufferReaders();
        Failure.ThrowIfSet();
        StepOrFail(savepoint.RollBack);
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

    /// <summary>
    /// Undoes the current command in the database, the digest and the redo log. If SQLite has already rolled back the whole transaction,
    /// the batch's earlier commands are run again.
    /// </summary>
    private void Undo()
    {
        digest.RollBack(_digestAtStart);
        redo.Truncate(_redoLengthAtStart);
        if (!Database.IsInTransaction)
        {
            // Only the store's session has commands to undo. A draft, whose log is of another kind, has transactions instead.
            RedoBatch((RedoLog)redo);
        }
        else if (_hasWritten)
        {
            Database.Step(_command.RollBack);
            Database.Step(_command.Release);
            ForgetIndexSettingsSince(_digestAtStart);
            if (_hasChangedPlans)
            {
                ReloadSchema();
            }
        }
    }

    /// <summary>
    /// Begins a new transaction and runs the batch's earlier statements again, each with its recorded time, random state and options, after
    /// SQLite has rolled them back together with an interrupted command. The digest still includes them, so it is paused meanwhile.
    /// </summary>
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
                ClockVfs.Now = context.Now;
                Functions.State = context.Functions;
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

    /// <summary>
    /// Updates the session after a write has succeeded. A change of rows sets the count for <c>changes()</c>. A change of the schema or its
    /// statistics (<paramref name="changes"/> is -1) drops the cached statements, reloads the schema if needed, and informs the digest.
    /// </summary>
    private void OnStatementSucceeded(Statement statement, int changes, bool reloads)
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

    /// <summary>
    /// Restores the connection's options after a version raise (migration). If the raise is to be kept and has turned foreign keys off, it
    /// checks them all, and returns the name of a table that violates one; otherwise null.
    /// </summary>
    private object? EndVersionRaise(bool keepChanges)
    {
        Cache.Clear();
        Options.Set(SqlOptions.None);
        object? violatingTable = null;
        if (keepChanges && _hasSuspendedForeignKeys
            && Database.Query("SELECT \"table\" FROM pragma_foreign_key_check LIMIT 1") is [[var table]])
        {
            violatingTable = table;
        }

        _hasSuspendedForeignKeys = false;
        return violatingTable;
    }

    /// <summary>
    /// Runs one of the session's own prepared savepoint statements. An error is recorded as a failure of the store, since the state of the
    /// transaction is then unknown.
    /// </summary>
    private void StepOrFail(nint statement)
    {
        try
        {
            Database.Step(statement);
        }
        catch (SqliteException e)
        {
            Failure.Record(e);
            throw;
        }
    }

    /// <summary>
    /// The point at which a nested transaction began, to which its rollback returns. It is compared by reference, since two transactions
    /// may begin at the same point.
    /// </summary>
    public sealed class NestedStart(ContentDigest.Mark digest, long redoLength)
    {
        /// <summary>The state of the content digest when the nested transaction began.</summary>
        public ContentDigest.Mark Digest => digest;

        /// <summary>The length of the redo log when the nested transaction began.</summary>
        public long RedoLength => redoLength;
    }

    /// <summary>The three prepared statements of a named savepoint. They are kept, because nearly every write uses them.</summary>
    private sealed class Savepoint(Database db, string name)
    {
        /// <summary>The prepared statement that opens the savepoint.</summary>
        public nint Begin { get; } = db.Keep($"SAVEPOINT {name}");

        /// <summary>The prepared statement that undoes the writes since the savepoint, which stays open.</summary>
        public nint RollBack { get; } = db.Keep($"ROLLBACK TO {name}");

        /// <summary>The prepared statement that closes the savepoint, and keeps its writes in the surrounding transaction.</summary>
        public nint Release { get; } = db.Keep($"RELEASE {name}");
    }
}
