using System.Diagnostics;
using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Digests;
using RaftActors.Sqlite.Files;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;

namespace RaftActors.Sqlite.Clients;

/// <summary>
/// A private, writable copy of one committed state, which costs only the pages that it changes. It follows the rules of commands, and
/// records its writes, so that a command can repeat them on the same state with the same results.
/// </summary>
/// <remarks>
/// Opening one parses the whole schema. So it serves one transaction after another, and can move on to a later state with that schema.
/// Both end with the first transaction that leaves more in the connection than changed rows: see <see cref="IsReusable"/>.
/// </remarks>
internal sealed class Draft : WriteSession
{
    private const string SetSequence = "REPLACE INTO sqlite_sequence(rowid,name,seq) VALUES(?,?,?)";

    private readonly DraftFiles _files;
    private readonly FunctionBridge _bridge;
    private readonly Database _base;

    // The Signature of the functions that its transactions are expected to have, and whether the schema is known not to use their names.
    private readonly string _signature;
    private bool _hasCheckedFunctions;

    // A transaction has set an option, has created temporary objects, or has had other functions.
    private bool _hasOwnState;

    private ClientState _client = new();
    private SqlOptions _options;
    private OwnFunctions _functions = OwnFunctions.None;
    private DraftTemporaries? _temporaries;
    private bool _isUnnoticed;

    // The digest and the counters of AUTOINCREMENT before the transaction's first write; null until then.
    private (ulong Digest, List<object[]> Sequences)? _before;

    // The meter's steps at the start of the running write; null between writes.
    private long? _writeStart;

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

    /// <summary>That of the running transaction.</summary>
    public DraftLog Log { get; }

    /// <summary>That of the running transaction.</summary>
    public ForeignKeyCheck ForeignKeys { get; private set; }

    /// <summary>That of the running transaction.</summary>
    public WriteCost Cost { get; private set; } = new();

    /// <summary>It holds the writes of earlier transactions, which the state of its view lacks.</summary>
    public bool HasCommits { get; private set; }

    public bool HasOwnFunctions => !_functions.IsEmpty;

    private bool IsReusable => HasOnlyChangedRows && IsSmall && !IsInDoubt;

    private bool HasOnlyChangedRows => !_hasOwnState && !HasRunDefinition && !Digest.HasChangedIndexSetting;

    /// <summary>Keeping it holds neither a scratch file nor much memory.</summary>
    private bool IsSmall => !_files.HasWal && !Log.HasBeenLong;

    private bool IsInDoubt => FatalError is not null || Failure.First is not null || !Digest.IsExact;

    /// <param name="pages">The state.</param>
    /// <param name="file">The store's file.</param>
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

    /// <summary>Sets <see cref="Session.FollowsSqlite"/> for a transaction, before its first statement.</summary>
    public void Begin(bool followsSqlite)
    {
        // The statements of earlier transactions were admitted under the other rules.
        if (followsSqlite != FollowsSqlite)
        {
            Cache.Clear();
            FollowsSqlite = followsSqlite;
        }
    }

    /// <summary>Gives it the state of the client's connection, as far as a text needs that. Call it before each text.</summary>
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
    /// Prepares the commit. Afterwards the log has all that members must repeat, and nothing if only temporary objects have changed.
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

    /// <summary>Ends the running transaction, and prepares for the next. False if it cannot serve another, and has to be closed.</summary>
    /// <param name="keepChanges">The caller sends the writes as a commit, and uses the draft again only if that is acknowledged.</param>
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
        Functions.State = (Functions.Seed, Changes: 0, TotalChanges: 0, LastRowid: 0);
        return true;
    }

    /// <summary>Forgets all writes and pages, and keeps the parsed schema and statements. False if it has to be closed instead.</summary>
    public bool TrySuspend()
    {
        if (!TryEndTransaction(keepChanges: false) || !TryExecute("ROLLBACK"))
        {
            return false;
        }

        HasCommits = false;
        return Database.TryDropCachedPages();
    }

    /// <summary>After <see cref="TrySuspend"/>, makes it a copy of these pages. False if it has to be closed instead.</summary>
    /// <param name="pages">A state with the same version of the schema.</param>
    public bool TryResume(PinnedPages pages)
    {
        _files.Pages = pages;
        return TryExecute("BEGIN IMMEDIATE") && Digest.TryLoadSums();
    }

    /// <summary>Runs writes that the application has not asked for, with foreign keys off. They leave its counters as they are.</summary>
    public void WriteUnnoticed(Action<Draft> write)
    {
        (long, long) counters = Counters;
        BufferReaders();
        SetOptions(_options | SqlOptions.IgnoresForeignKeys);
        _isUnnoticed = true;
        try
        {
            write(this);
        }
        finally
        {
            _isUnnoticed = false;
        }

        Counters = counters;
    }

    public override void EndNested(NestedStart start, bool keepChanges)
    {
        base.EndNested(start, keepChanges);
        _temporaries?.OnRolledBack();
    }

    // Reads are not repeated, so they may use the local time zone.
    public override Phase PhaseOf(Statement statement) => statement.Writes || statement.ChangesSchema ? Phase : Phase.Reading;

    public override void Start(Statement statement)
    {
        Now = DateTimeOffset.UtcNow;
        base.Start(statement);
    }

    public override int Write(Statement statement, out Queue<object[]>? rows)
    {
        _functions.RefuseInWrite(statement.Text);
        if (!_isUnnoticed)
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

    /// <summary>By how much the transaction, which has written, has changed the digest of the state.</summary>
    public ulong ComputeDigestChange() => Digest.ComputeValue() - _before!.Value.Digest;

    /// <summary>The whole effect of its writes as changes of single rows; null if it is too large for that, or is more than rows.</summary>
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

    /// <summary>Discards it. The caller holds the gate.</summary>
    public void Close()
    {
        Dispose();
        Database.Dispose();
        _files.Dispose();
    }

    // No other member has to agree, so it is an ordinary error of the statement.
    protected override void OnTimeout(string message)
    {
    }

    protected override Exception? WhyStop()
    {
        if (IsUnlimited || _writeStart is not { } start || Cost.Steps + Meter.Steps - start - Cost.FreeSteps <= MaxSteps)
        {
            return base.WhyStop();
        }

        return new ProposalFailedException(new ProposalRefused(
            RefusalCode.CommandFailed,
            $"its SQL was interrupted after {MaxSteps} steps. If it is not endless, split the write or raise MaxCommandSteps."));
    }

    /// <summary>Checks and notes a write of the application.</summary>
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
        IsUnlimited |= !statement.IsTemporary
            && (statement.ChangesSchema || statement.NeedsVersionRaise || _options.HasFlag(SqlOptions.IgnoresForeignKeys));
    }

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

    private List<object[]> ReadSequences() => Digest.HasSequences ? Database.Query("SELECT rowid, name, seq FROM sqlite_sequence") : [];

    // The hook does not see these counters, and they also rise for a row that is ignored as a duplicate.
    private IEnumerable<RowChange> ChangedSequences() => _before?.Sequences is not { } before ? [] : ReadSequences()
        .Where((counter, i) => i >= before.Count || !counter.SequenceEqual(before[i]))
        .Select(static counter => new RowChange(SetSequence, counter));
}
