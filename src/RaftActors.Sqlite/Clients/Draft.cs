using System.Diagnostics;
using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Digests;
using RaftActors.Sqlite.Files;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;

namespace RaftActors.Sqlite.Clients;

/// <summary>
/// A private, writable copy of one committed state of the database, on which a client's transactions run. It costs only the pages that they
/// change. It follows the rules of commands, and records its writes, so that a command can repeat them on the same state with the same
/// results.
/// </summary>
/// <remarks>
/// Opening one parses the whole schema. So it serves one transaction after another, and can move on to a later state with that schema.
/// Both end with the first transaction that leaves more in the connection than changed rows: see <see cref="IsReusable"/>.
/// </remarks>
internal sealed class Draft : WriteSession
{
    /// <summary>SQL that sets one AUTOINCREMENT counter. A commit's changed rows include it for each counter that has changed.</summary>
    private const string SetSequence = "REPLACE INTO sqlite_sequence(rowid,name,seq) VALUES(?,?,?)";

    /// <summary>The virtual files under the draft's connection: the pinned pages, and a private WAL.</summary>
    private readonly DraftFiles _files;

    /// <summary>Lets the draft's connection call the user-defined functions of the transaction's client.</summary>
    private readonly FunctionBridge _bridge;

    /// <summary>The read connection of the draft's view. It shows the state that the draft began with, without any of its writes.</summary>
    private readonly Database _base;

    /// <summary>
    /// The key of the set of user-defined functions that this draft's transactions are expected to have: that of the read connection which
    /// it copies. A transaction with other functions keeps the draft from being reused.
    /// </summary>
    private readonly string _signature;

    /// <summary>
    /// True if the schema is known not to use the names of the expected user-defined functions, so that later transactions skip that check.
    /// </summary>
    private bool _hasCheckedFunctions;

    /// <summary>
    /// True once a transaction has left state in the connection: it has set an option, created temporary objects, or had unexpected
    /// functions. The draft then serves no further transaction.
    /// </summary>
    private bool _hasOwnState;

    /// <summary>
    /// The settings of the client's connection, such as its pragmas, as of the last SQL text. Writes are checked against them, for example
    /// against <c>query_only</c>. They are the defaults between transactions.
    /// </summary>
    private ClientState _client = new();

    /// <summary>The options, such as foreign keys off, that are now set on the draft's connection.</summary>
    private SqlOptions _options;

    /// <summary>
    /// The user-defined functions of the running transaction's client, which its writes must not use. None between transactions.
    /// </summary>
    private OwnFunctions _functions = OwnFunctions.None;

    /// <summary>Tracks which of the client's temporary objects the draft has; null until the transaction's first text.</summary>
    private DraftTemporaries? _temporaries;

    /// <summary>
    /// True while the draft runs writes of its own, such as those that create or drop a client's temporary objects. Their statements skip
    /// the checks for the application's writes.
    /// </summary>
    private bool _isInternalWrite;

    /// <summary>False while a member may run a release that reads no seeds, so that writes have to use the generator of that.</summary>
    private bool _allowsSeeds = true;

    /// <summary>
    /// The content's digest and the AUTOINCREMENT counters before the transaction's first write; null until then. The commit is described
    /// as the difference from these.
    /// </summary>
    private (ulong Digest, List<object[]> Sequences)? _before;

    /// <summary>
    /// The work meter's count of steps at the start of the running write; null between writes. Only writes count toward the limit on steps.
    /// </summary>
    private long? _writeStart;

    /// <summary>
    /// Sets up the session on a connection that <see cref="Open"/> has made. It runs under the rules of a version raise (a migration), so
    /// that a transaction may change the schema.
    /// </summary>
    private Draft(DraftFiles files, Database db, DraftLog log, long maxSteps, ClientView view)
        : base(db, view.Session.Gate, new ContentDigest(db) { Rows = new(db) }, log, maxSteps, new FailureLatch(), view.Closing)
    {
        _files = files;
        _bridge = new(db, Interrupt);
        _base = view.Session.Database;
        _signature = view.Signature;
        ForeignKeys = new(this, _base);
        IsOfClient = true;
        Log = log;
        Phase = Phase.VersionRaise;
        EndWrites(keepChanges: true);
    }

    /// <summary>The writes of the running transaction, which its commit sends to the members.</summary>
    public DraftLog Log { get; }

    /// <summary>Decides whether the foreign keys allow the running transaction's commit. Each transaction gets a new one.</summary>
    public ForeignKeyCheck ForeignKeys { get; private set; }

    /// <summary>The steps and the time that the running transaction's writes have taken. Each transaction gets a new one.</summary>
    public WriteCost Cost { get; private set; } = new();

    /// <summary>
    /// True if this draft (a private copy of the database) holds the committed writes of earlier transactions, so that it is ahead of the
    /// state from which it was copied.
    /// </summary>
    public bool HasCommits { get; private set; }

    /// <summary>
    /// True if the running transaction's client has user-defined functions, so that its SQL may be inside the application's code.
    /// </summary>
    public bool HasOwnFunctions => !_functions.IsEmpty;

    /// <summary>
    /// True if the draft can serve another transaction or a later state: transactions have changed only rows, it holds few resources, and
    /// no error has left it in doubt.
    /// </summary>
    private bool IsReusable => HasOnlyChangedRows && IsSmall && !MayBeInconsistent;

    /// <summary>
    /// True if transactions have left nothing in the connection that a rollback would not undo: no option or temporary object, no change of
    /// the schema or its statistics, and no setting of a full-text index.
    /// </summary>
    private bool HasOnlyChangedRows => !_hasOwnState && !HasRunDefinition && Digest.IndexSettingWrites == 0;

    /// <summary>
    /// True if keeping this draft (a private copy of the database) for another transaction would hold neither a scratch file nor much
    /// memory.
    /// </summary>
    private bool IsSmall => !_files.HasWal && !Log.HasLargeCapacity;

    /// <summary>
    /// True if the connection was interrupted or has failed, or the digest may lack a change. The draft's content or digest can then not be
    /// trusted for another transaction.
    /// </summary>
    private bool MayBeInconsistent => FatalError is not null || Failure.First is not null || !Digest.IsExact;

    /// <summary>
    /// Opens a draft (a private, writable copy of the database): a new SQLite connection, in a write transaction that never commits, on top
    /// of the pinned pages.
    /// </summary>
    /// <param name="pages">The committed state to copy.</param>
    /// <param name="file">The path of the store's file, from which that of the draft's scratch file is derived.</param>
    /// <param name="options">The store's options.</param>
    /// <param name="view">The view that has pinned the pages. The draft shares its gate, and is interrupted when that closes.</param>
    public static Draft Open(PinnedPages pages, string file, StoreOptions options, ClientView view)
    {
        DraftFiles files = new(pages, $"{file}-draft");
        Database? db = null;
        try
        {
            long tempStore = view.Session.Database.Number("PRAGMA temp_store");
            db = files.Connect(
                FormattableString.Invariant($"PRAGMA temp_store = {tempStore}; PRAGMA cache_size = {options.DraftCachePages}"));
            db.EnforceForeignKeys(true);
            db.BeDefensive();
            db.Regexp.Timeout = RegexpFunction.ClientTimeout;
            return new Draft(files, db, new DraftLog(), options.MaxCommandSteps, view);
        }
        catch
        {
            db?.Dispose();
            files.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Begins a transaction, before its first statement: sets whether its SQL has SQLite's own meaning or that of release 0.6.0. Old log
    /// entries have to replay with the latter (<see cref="Session.FollowsSqlite"/>). It also sets whether its commit may carry seeds.
    /// </summary>
    public void Begin(bool followsSqlite, bool allowsSeeds)
    {
        _allowsSeeds = allowsSeeds;

        // The statements of earlier transactions were admitted under the other rules.
        if (followsSqlite != FollowsSqlite)
        {
            Cache.Clear();
            FollowsSqlite = followsSqlite;
        }
    }

    /// <summary>
    /// Gives this draft (the private copy of the database on which a transaction runs) the state of that transaction's connection: its
    /// functions, its options, and the temporary objects that this SQL text needs. Call it before each text.
    /// </summary>
    /// <exception cref="SqliteException">The schema uses the name of one of the client's functions.</exception>
    public void Adopt(ClientState client, string sql)
    {
        _client = client;
        if (client.Functions != _functions)
        {
            UseFunctions(client.Functions);
        }

        _temporaries ??= new(this, client.Temporary);
        _temporaries.Provide(sql);
        SetOptions(client.Options);
    }

    /// <summary>
    /// Prepares the commit, and checks the foreign keys. Afterwards <see cref="Log"/> has all that members must repeat, and nothing if only
    /// temporary objects have changed.
    /// </summary>
    /// <returns>The temporary objects that the client has once the commit is applied; null if no text has run.</returns>
    /// <exception cref="SqliteException">A foreign key is violated. The draft can still be used then.</exception>
    public TemporaryObjects? Finish()
    {
        ForeignKeys.Run();
        bool isReplicated = !Log.Entries.All(static entry => entry.IsTemporary);
        if (!isReplicated)
        {
            Log.Truncate(0);
        }

        return _temporaries?.Finish(isReplicated);
    }

    /// <summary>
    /// Ends the running transaction, and resets the draft for the next. Returns false if the draft cannot serve another, and has to be
    /// closed.
    /// </summary>
    /// <param name="keepChanges">
    /// False undoes the writes. True keeps them: the caller sends them as a commit, and uses the draft again only if that is acknowledged.
    /// </param>
    public bool TryEndTransaction(bool keepChanges)
    {
        CloseReaders();
        if (!IsReusable)
        {
            return false;
        }

        try
        {
            EndWrites(keepChanges);
        }
        catch (SqliteException)
        {
            return false;
        }

        HasCommits |= keepChanges;
        _bridge.Release();
        _functions = OwnFunctions.None;
        _client = new();
        _temporaries = null;
        _before = null;
        ForeignKeys = new(this, _base);
        Cost = new();
        IsUnlimited = false;
        Functions.State = (Functions.Random, Changes: 0, TotalChanges: 0, LastRowid: 0);
        return true;
    }

    /// <summary>
    /// Prepares the draft for waiting in the pool: it forgets all writes and cached pages, and keeps the parsed schema and statements.
    /// Returns false if it has to be closed instead.
    /// </summary>
    public bool TrySuspend()
    {
        if (!TryEndTransaction(keepChanges: false) || !TryExecute("ROLLBACK"))
        {
            return false;
        }

        HasCommits = false;
        return Database.TryDropCachedPages();
    }

    /// <summary>
    /// Makes a suspended draft a private copy of the committed state in these pages, which saves opening a new one. Returns false if it has
    /// to be closed instead, as after a change of the planner's statistics.
    /// </summary>
    /// <param name="pages">A state with the same version of the schema.</param>
    public bool TryResume(PinnedPages pages)
    {
        _files.Pages = pages;
        return TryExecute("BEGIN IMMEDIATE") && Digest.TryLoadSums();
    }

    /// <summary>
    /// Runs writes that the application has not asked for, such as those that create or drop its temporary objects. Foreign keys are off
    /// for them, and they leave <c>changes()</c> and <c>last_insert_rowid()</c> as they are.
    /// </summary>
    public void WriteInternally(Action<Draft> write)
    {
        (long, long) counters = Counters;
        BufferReaders();
        SetOptions(_options | SqlOptions.IgnoresForeignKeys);
        _isInternalWrite = true;
        try
        {
            write(this);
        }
        finally
        {
            _isInternalWrite = false;
        }

        Counters = counters;
    }

    /// <summary>
    /// Releases or rolls back a savepoint. Temporary objects whose creation was rolled back are then known to be absent again.
    /// </summary>
    public override void EndNested(NestedStart start, bool keepChanges)
    {
        base.EndNested(start, keepChanges);
        _temporaries?.OnRolledBack();
    }

    /// <summary>
    /// Returns the phase whose rules a statement has to follow. A read follows only those of a query: members do not repeat it, so it may
    /// use what differs between them, such as the local time zone.
    /// </summary>
    public override Phase PhaseOf(Statement statement) => statement.Writes || statement.ChangesSchema ? Phase : Phase.Reading;

    /// <summary>
    /// Gives the statement that is about to run the present time and a fresh seed. A write is recorded with both, so that members repeat
    /// it alike.
    /// </summary>
    public override void Start(Statement statement)
    {
        Now = DateTimeOffset.UtcNow;
        if (statement.Writes)
        {
            RandomState fresh = Functions.NewRandom();
            Functions.Random = _allowsSeeds ? fresh : new(Seed: 0, Position: (ulong)fresh.Seed);
        }

        base.Start(statement);
    }

    /// <summary>
    /// Checks and runs a writing statement, which is recorded for the commit, and adds its steps and time to <see cref="Cost"/>. It refuses
    /// one that uses a user-defined function, which the other nodes lack.
    /// </summary>
    /// <returns>The number of changed rows; -1 for a change of the schema or its statistics.</returns>
    public override int Write(Statement statement, out Queue<object[]>? rows)
    {
        _functions.RefuseInWrite(statement.Text);
        if (!_isInternalWrite)
        {
            Admit(statement);
        }

        _before ??= (Digest.Value, ReadSequences());
        Cost.FreeSteps += WorkMeter.StepsToStore(statement);
        _writeStart = Meter.Steps;
        TimeSpan matchesBefore = Database.Regexp.TimeOfSlowMatches;
        long start = Stopwatch.GetTimestamp();
        try
        {
            return base.Write(statement, out rows);
        }
        finally
        {
            Cost.Steps += Meter.Steps - _writeStart.Value;
            Cost.Time += Stopwatch.GetElapsedTime(start);
            Cost.TimeOfSlowMatches += Database.Regexp.TimeOfSlowMatches - matchesBefore;
            _writeStart = null;
        }
    }

    /// <summary>
    /// Returns by how much the transaction has changed the digest of the content, which members check when they repeat it. The transaction
    /// must have written.
    /// </summary>
    public ulong ComputeDigestChange() => Digest.ComputeValue() - _before!.Value.Digest;

    /// <summary>
    /// Returns the whole effect of the transaction as changes of single rows. Returns null if there are too many, or if rows cannot express
    /// it, as for a change of the schema.
    /// </summary>
    public RowChange[]? CollectRows()
    {
        if (Log.HasChangedPlans || Log.Entries.Any(static entry => entry.ChangesSchema))
        {
            return null;
        }

        // A full-text index keeps its changes in memory until the next savepoint, and the hook sees them only then.
        EndNested(BeginNested(), keepChanges: true);
        return Digest.Rows!.Changes is { } changes ? [.. ChangedSequences(), .. changes] : null;
    }

    /// <summary>Discards the draft with all its changes, and closes its connection and its files. The caller holds the gate.</summary>
    public void Close()
    {
        Dispose();
        Database.Dispose();
        _files.Dispose();
    }

    /// <summary>
    /// Does nothing when a function has run out of time. On a member that aborts the command, but on a draft no other member has to agree,
    /// so it is an ordinary error of the statement.
    /// </summary>
    protected override void OnTimeout(string message)
    {
    }

    /// <summary>
    /// Returns the error that interrupts the running SQL; null lets it continue. Beside the usual reasons, it stops a write once the
    /// transaction's writes together have exceeded the limit on steps, which keeps endless SQL out of the log.
    /// </summary>
    protected override Exception? WhyStop()
    {
        if (IsUnlimited || _writeStart is not { } start)
        {
            return base.WhyStop();
        }

        long countedSteps = Cost.Steps + Meter.Steps - start - Cost.FreeSteps;
        if (countedSteps <= MaxSteps)
        {
            return base.WhyStop();
        }

        return new ProposalFailedException(new ProposalRefused(
            RefusalCode.CommandFailed,
            $"its SQL was interrupted after {MaxSteps} steps. If it is not endless, split the write or raise MaxCommandSteps."));
    }

    /// <summary>
    /// Refuses a write of the application that the connection's settings do not allow, and notes an allowed one for the checks at the
    /// commit. A write that is typical of a migration, such as a change of the schema or one with foreign keys off, lifts the transaction's
    /// limit on steps.
    /// </summary>
    private void Admit(Statement statement)
    {
        if (_client.IsQueryOnly)
        {
            throw ResultCodes.ExceptionOf(ResultCodes.ReadOnly, "attempt to write a readonly database");
        }

        if (!FollowsSqlite && (_options & (SqlOptions.DefersForeignKeys | SqlOptions.RecursiveTriggers)) != 0)
        {
            throw Rejections.Refusal($"The pragmas defer_foreign_keys and recursive_triggers {StatementRules.UpgradeFirst}");
        }

        ForeignKeys.OnWrite(statement, _options);
        _temporaries?.OnWrite(statement);
        bool isOfMigration = statement.ChangesSchema || statement.NeedsVersionRaise || _options.HasFlag(SqlOptions.IgnoresForeignKeys);
        IsUnlimited |= isOfMigration && !statement.IsTemporary;
    }

    /// <summary>
    /// Registers the client's user-defined functions on the draft, after checking that the schema does not use their names. Functions other
    /// than the expected ones keep the draft from being reused.
    /// </summary>
    private void UseFunctions(OwnFunctions functions)
    {
        bool isExpected = functions.Signature == _signature;
        if (!isExpected || !_hasCheckedFunctions)
        {
            functions.RefuseInSchemaOf(Database);
        }

        _hasCheckedFunctions = isExpected;
        _hasOwnState |= !isExpected;
        _bridge.Use(functions);
        _functions = functions;
    }

    /// <summary>
    /// Sets the options of the draft's connection, if they differ. That keeps the draft from being reused. Open readers are buffered first,
    /// because the change would abort them.
    /// </summary>
    private void SetOptions(SqlOptions options)
    {
        if (options == _options)
        {
            return;
        }

        if (_options.HasFlag(SqlOptions.DefersForeignKeys) && !options.HasFlag(SqlOptions.DefersForeignKeys))
        {
            ForeignKeys.OnViolationsForgotten();
        }

        _hasOwnState = true;
        BufferReaders();
        Options.Set(options);
        _options = options;
    }

    /// <summary>Runs one of the draft's own statements. Returns false if SQLite fails it.</summary>
    private bool TryExecute(string sql)
    {
        try
        {
            Database.Execute(sql);
            return true;
        }
        catch (SqliteException)
        {
            return false;
        }
    }

    /// <summary>
    /// Reads all AUTOINCREMENT counters, each as its rowid, its table's name and its value. Empty if the database has never had one.
    /// </summary>
    private List<object[]> ReadSequences() => Digest.HasSequences ? Database.Query("SELECT rowid, name, seq FROM sqlite_sequence") : [];

    /// <summary>
    /// Returns a row change for each AUTOINCREMENT counter that the transaction has changed. The pre-update hook does not see these
    /// counters, and they also rise for a row that is ignored as a duplicate.
    /// </summary>
    private IEnumerable<RowChange> ChangedSequences() => _before?.Sequences is not { } before ? [] : ReadSequences()
        .Where((counter, i) => i >= before.Count || !counter.SequenceEqual(before[i]))
        .Select(static counter => new RowChange(SetSequence, counter));
}
