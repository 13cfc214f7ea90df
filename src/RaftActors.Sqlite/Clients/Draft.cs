using System.Diagnostics;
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

    // The counters of AUTOINCREMENT before the first write; null until then.
    private List<object[]>? _baseSequences;

    // The work of the writes that have ended. Reads do not count, because no member repeats them.
    private long _writeSteps;
    private TimeSpan _writeTime;

    // The meter's steps at the start of the running write; null between writes.
    private long? _writeStart;

    private Draft(DraftFiles files, Database db, DraftLog log, long maxSteps, Lock gate, CancellationToken closing)
        : base(db, gate, new ContentDigest(db) { Rows = new(db) }, log, maxSteps, new FailureLatch(), closing)
    {
        _files = files;
        _baseDigest = Digest.Value;
        Log = log;
        Phase = Phase.VersionRaise;
    }

    public DraftLog Log { get; }

    /// <summary>Whether its writes may take any number of steps. A change of the schema sets it, as it does for a command.</summary>
    public bool IsUnlimited { get; set; }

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
            return new Draft(files, db, new DraftLog(), options.MaxCommandSteps, reader.Gate, closing);
        }
        catch
        {
            db?.Dispose();
            files.Dispose();
            throw;
        }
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
        IsUnlimited |= statement.ChangesSchema || statement.NeedsVersionRaise || IgnoresForeignKeys;
        _baseSequences ??= ReadSequences();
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
        if (IsUnlimited || _writeStart is not { } start || _writeSteps + Meter.Steps - start <= MaxSteps)
        {
            return base.WhyStop();
        }

        return new ProposalFailedException(new ProposalRefused(
            RefusalCode.CommandFailed,
            $"its SQL was interrupted after {MaxSteps} steps. If it is not endless, split the write or raise MaxCommandSteps."));
    }

    private List<object[]> ReadSequences() => Digest.HasSequences ? Database.Query("SELECT rowid, name, seq FROM sqlite_sequence") : [];

    // The hook does not see these counters, and they also rise for a row that is ignored as a duplicate.
    private IEnumerable<RowChange> ChangedSequences() => _baseSequences is not { } before ? [] : ReadSequences()
        .Where((counter, i) => i >= before.Count || !counter.SequenceEqual(before[i]))
        .Select(static counter => new RowChange(SetSequence, counter));
}
