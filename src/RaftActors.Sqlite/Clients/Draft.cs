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
internal sealed class Draft : WriteSession
{
    private const string SetSequence = "REPLACE INTO sqlite_sequence(rowid,name,seq) VALUES(?,?,?)";
    private const long SlowSteps = 5_000_000;

    private static readonly TimeSpan SlowTime = TimeSpan.FromMilliseconds(100);

    private readonly DraftFiles _files;
    private readonly ulong _baseDigest;
    private readonly FunctionBridge _bridge;
    private ClientState _client = new();
    private SqlOptions _options;
    private OwnFunctions _functions = OwnFunctions.None;
    private DraftTemporaries? _temporaries;
    private bool _isUnnoticed;

    // The counters of AUTOINCREMENT before the first write; null until then.
    private List<object[]>? _baseSequences;

    // The work of the writes that have ended. Reads do not count, because no member repeats them.
    private long _writeSteps;
    private TimeSpan _writeTime;

    // The steps that its writes may take beyond the limit, so that the mere size of their values never reaches that.
    private long _freeSteps;

    // The meter's steps at the start of the running write; null between writes.
    private long? _writeStart;

    private Draft(DraftFiles files, Database db, DraftLog log, long maxSteps, Session reader, CancellationToken closing)
        : base(db, reader.Gate, new ContentDigest(db) { Rows = new(db) }, log, maxSteps, new FailureLatch(), closing)
    {
        _files = files;
        _baseDigest = Digest.Value;
        _bridge = new(db, Interrupt);
        ForeignKeys = new(this, reader.Database);
        IsOfClient = true;
        Log = log;
        Phase = Phase.VersionRaise;
    }

    public DraftLog Log { get; }

    public ForeignKeyCheck ForeignKeys { get; }

    public bool HasOwnFunctions => !_functions.IsEmpty;

    /// <summary>Its writes have taken so long that queries would notice if a member repeated them.</summary>
    public bool IsSlow => _writeSteps > SlowSteps || _writeTime > SlowTime;

    /// <summary>The <see cref="RegexpFunction.TimeOfSlowMatches"/> of its writes.</summary>
    public TimeSpan TimeOfSlowMatches { get; private set; }

    /// <param name="pages">The state.</param>
    /// <param name="file">The store's file.</param>
    /// <param name="options">The store's options.</param>
    /// <param name="reader">The session that has pinned the pages. The draft shares its gate.</param>
    /// <param name="closing">Interrupts the draft's SQL.</param>
    public static Draft Open(PinnedPages pages, string file, StoreOptions options, Session reader, CancellationToken closing)
    {
        DraftFiles files = new(pages, $"{file}-draft");
        Database? db = null;
        try
        {
            db = files.Connect(FormattableString.Invariant(
                $"PRAGMA temp_store = {reader.Database.Number("PRAGMA temp_store")}; PRAGMA cache_size = {options.DraftCachePages}"));
            db.EnforceForeignKeys(true);
            db.BeDefensive();
            db.Regexp.Timeout = RegexpFunction.ClientTimeout;
            return new Draft(files, db, new DraftLog(), options.MaxCommandSteps, reader, closing);
        }
        catch
        {
            db?.Dispose();
            files.Dispose();
            throw;
        }
    }

    /// <summary>Gives it the state of the client's connection, as far as a text needs that. Call it before each text.</summary>
    /// <exception cref="SqliteException">The schema uses the name of one of the client's functions.</exception>
    public void Adopt(ClientState client, string sql)
    {
        _client = client;
        if (client.Functions != _functions)
        {
            client.Functions.RefuseInSchemaOf(Database);
            _bridge.Use(client.Functions);
            _functions = client.Functions;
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

        _baseSequences ??= ReadSequences();
        _freeSteps += WorkMeter.StepsToStore(statement);
        _writeStart = Meter.Steps;
        TimeSpan matchesBefore = Database.Regexp.TimeOfSlowMatches;
        long start = Stopwatch.GetTimestamp();
        try
        {
            return base.Write(statement, out rows);
        }
        finally
        {
            _writeSteps += Meter.Steps - _writeStart.Value;
            _writeTime += Stopwatch.GetElapsedTime(start);
            TimeOfSlowMatches += Database.Regexp.TimeOfSlowMatches - matchesBefore;
            _writeStart = null;
        }
    }

    /// <summary>By how much its writes have changed the digest of the state.</summary>
    public ulong ComputeDigestChange() => Digest.ComputeValue() - _baseDigest;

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
        if (IsUnlimited || _writeStart is not { } start || _writeSteps + Meter.Steps - start - _freeSteps <= MaxSteps)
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

        BufferReaders();
        Options.Set(options);
        _options = options;
    }

    private List<object[]> ReadSequences() => Digest.HasSequences ? Database.Query("SELECT rowid, name, seq FROM sqlite_sequence") : [];

    // The hook does not see these counters, and they also rise for a row that is ignored as a duplicate.
    private IEnumerable<RowChange> ChangedSequences() => _baseSequences is not { } before ? [] : ReadSequences()
        .Where((counter, i) => i >= before.Count || !counter.SequenceEqual(before[i]))
        .Select(static counter => new RowChange(SetSequence, counter));
}
