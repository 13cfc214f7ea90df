using Microsoft.Data.Sqlite;
using RaftActors.Features.Versions;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Sqlite.Native;

namespace RaftActors.Sqlite.Sql;

/// <summary>Runs the application's reading SQL on one connection. A <see cref="WriteSession"/> adds commands.</summary>
/// <remarks>Callers hold <see cref="Gate"/>, so that a stray thread of the application cannot corrupt memory.</remarks>
internal class Session : IDisposable
{
    private readonly StatementRules _rules;
    private readonly CancellationToken _closing;
    private IRunningQuery? _query;
    private QueryView? _target;
    private long _askQueryAt;
    private bool _isDisposed;

    public Session(Database db, Lock gate, long maxSteps, FailureLatch failure, CancellationToken closing)
    {
        (Database, Gate, MaxSteps, Failure, _closing) = (db, gate, maxSteps, failure, closing);
        LocalTimeGuard.Install();
        _rules = new StatementRules(db, IsAnalyzed);
        Functions = new CommandFunctions(db);
        Meter = new WorkMeter(db, () => ProducedBytes, () => MustStop() || IsMoving);
        db.Regexp.MustStop = MustStopMatching;
        db.Regexp.OnTimeout = OnTimeout;
    }

    public Database Database { get; }

    public Lock Gate { get; }

    public StatementCache Cache { get; } = new();

    public Phase Phase { get; protected set; }

    /// <summary>The stream's typed format. Under an earlier one, a command must do what it does on the releases of that format.</summary>
    public byte Format { get => _rules.Format; set => _rules.Format = value; }

    /// <summary>
    /// True if SQL has the meaning that it has on a plain file, also where release 0.6.0 gave it another. Each command begins with false,
    /// because old entries must replay as they did.
    /// </summary>
    public bool FollowsSqlite { get => _rules.FollowsSqlite; set => _rules.FollowsSqlite = Functions.RefusesTotalChanges = value; }

    /// <inheritdoc cref="StatementRules.IsOfClient"/>
    public bool IsOfClient { get => _rules.IsOfClient; set => _rules.IsOfClient = value; }

    /// <summary>Once it is set, all further SQL of the command or query throws it.</summary>
    public Exception? Interruption { get; protected set; }

    /// <summary>The query has taken too long for this connection, and has to <see cref="Move"/>.</summary>
    public bool IsMoving => _target is not null;

    /// <summary>What <c>changes()</c> and <c>last_insert_rowid()</c> return next.</summary>
    public (long Changes, long LastRowid) Counters
    {
        get => (Functions.State.Changes, Functions.State.LastRowid);
        set => Functions.State = Functions.State with { Changes = value.Changes, LastRowid = value.LastRowid };
    }

    protected FailureLatch Failure { get; }

    protected CommandFunctions Functions { get; }

    protected WorkMeter Meter { get; }

    protected List<IOpenReader> Readers { get; } = [];

    /// <summary>The replicated time; null outside of a command.</summary>
    protected DateTimeOffset? Now { get; set; }

    protected long MaxSteps { get; }

    protected virtual long ProducedBytes => Functions.RandomBytes;

    /// <summary>Begins a query; null ends it.</summary>
    public void SetQuery(IRunningQuery? query)
    {
        lock (Gate)
        {
            CloseReaders();
            (_query, _target, Interruption, _askQueryAt) = (query, null, null, 0);
            Meter.Reset();
        }
    }

    /// <summary>Hands the query and its readers to its view. The caller holds this gate once before, and the view's afterwards.</summary>
    public void Move()
    {
        (IRunningQuery query, QueryView view) = (_query!, _target!);
        view.Session.Gate.Enter();
        while (Readers.Count > 0)
        {
            Readers[^1].MoveTo(view.Session);
        }

        SetQuery(null);
        view.Enter();
        Gate.Exit();
        query.OnMoved();
    }

    /// <summary>Throws unless this thread may use the connection now.</summary>
    public virtual void CheckAccess()
    {
        if (_isDisposed)
        {
            throw Interruption ??= Closed();
        }

        // SQLite may have rolled the batch back, and a further statement would be committed on its own.
        Failure.ThrowIfSet();
        ThrowIfInterrupted();
    }

    /// <summary>Makes the running statement fail with this error, and all that follow it in the same query or transaction.</summary>
    public void Interrupt(Exception error) => Interruption ??= error;

    public void Add(IOpenReader reader) => Readers.Add(reader);

    public void Remove(IOpenReader reader) => Readers.Remove(reader);

    /// <summary>A reader that stayed open would pin the WAL, and see later commands.</summary>
    public void CloseReaders()
    {
        while (Readers.Count > 0)
        {
            Readers[^1].Abandon();
        }
    }

    /// <summary>A statement of a script, if it may run now; null after the last.</summary>
    public Statement? StatementOf(Script script, int index)
    {
        Statement? statement = Prepare(script, index);
        statement?.Admit(PhaseOf(statement));
        return statement;
    }

    /// <summary>A statement of a script, to be inspected but not run; null after the last.</summary>
    public Statement? Prepare(Script script, int index)
    {
        while (index >= script.Statements.Count)
        {
            if (!TryPrepareNext(script))
            {
                return null;
            }
        }

        return script.Statements[index];
    }

    /// <summary>The phase whose rules a statement has to follow.</summary>
    public virtual Phase PhaseOf(Statement statement) => Phase;

    /// <summary>The statement is bound, and about to run.</summary>
    public virtual void Start(Statement statement)
    {
        Meter.Start(statement);
        if (PhaseOf(statement) == Phase.Reading)
        {
            statement.Environment = (DateTimeOffset.UtcNow, Functions.NewRandom());
            _askQueryAt = 0;
        }

        ThrowIfInterrupted();
    }

    /// <summary>The next row of a statement; null at its end. It does not count if the query <see cref="IsMoving"/>.</summary>
    public object[]? Read(Statement statement)
    {
        try
        {
            Functions.DescribesLibrary = IsOfClient && !statement.Writes;
            object[]? row = PhaseOf(statement) == Phase.Reading ? ReadInQuery(statement) : ReadInCommand(statement);
            ThrowIfInterrupted();
            return row;
        }
        catch (SqliteException e) when ((Interruption is not null || IsMoving) && ResultCodes.MayBeInterruption(e))
        {
            return Interruption is null ? null : throw Interruption;
        }
        catch (Exception e) when (e is SqliteException or OutOfMemoryException)
        {
            Classify(e);
            throw;
        }
    }

    /// <summary>Decides whether an error is that of the statement, or this member's failure.</summary>
    public virtual void Classify(Exception error)
    {
        if (error is SqliteException e && ResultCodes.IsOfStatement(e))
        {
            Rejections.Marked(e);
        }
        else if (error is not SqliteException { SqliteExtendedErrorCode: ResultCodes.CorruptVirtualTable })
        {
            Failure.Record(error);
        }
    }

    public void Dispose()
    {
        CloseReaders();
        Cache.Clear();
        _isDisposed = true;
    }

    /// <summary>Whether ANALYZE gathers statistics of this table.</summary>
    protected virtual bool IsAnalyzed(string table) => false;

    /// <summary>A function has run out of time, and is about to fail its statement with this message.</summary>
    protected virtual void OnTimeout(string message)
    {
    }

    /// <summary>Null if the running SQL may go on.</summary>
    protected virtual Exception? WhyStop()
    {
        if (_query is not null && Meter.Steps is var steps && steps >= _askQueryAt)
        {
            _askQueryAt = steps + WorkMeter.StepsBetweenChecks;
            if (_query.MustStop(seemsEndless: steps > MaxSteps))
            {
                return new OperationCanceledException("The query was interrupted.");
            }

            _target ??= (QueryView?)_query.TryBeginMove();
        }

        return _closing.IsCancellationRequested ? Closed() : null;
    }

    private static InvalidOperationException Closed() => new("The database is closed.");

    /// <summary>Steps a statement that no member repeats. Its time and random numbers are its own, not those of a write.</summary>
    private object[]? ReadInQuery(Statement statement)
    {
        RandomState ofWrite = Functions.Random;
        ClockVfs.Now = statement.Environment.Now;
        Functions.Random = statement.Environment.Random;
        try
        {
            return Meter.Read(statement.Handle);
        }
        finally
        {
            statement.Environment = (statement.Environment.Now, Functions.Random);
            Functions.Random = ofWrite;
        }
    }

    /// <summary>Steps a statement that all members repeat. It has the replicated time, and may not ask for the time zone.</summary>
    private object[]? ReadInCommand(Statement statement)
    {
        bool refusesLocalTime = Format >= LogRules.SeededFormat;
        ClockVfs.Now = Now;
        LocalTimeGuard.IsOn = refusesLocalTime;
        try
        {
            return Meter.Read(statement.Handle);
        }
        catch (SqliteException e) when (refusesLocalTime && LocalTimeGuard.HasCaused(e))
        {
            throw Rejections.Refusal(StatementRules.LocalTime);
        }
        finally
        {
            LocalTimeGuard.IsOn = false;
        }
    }

    private bool MustStop() => (Interruption ??= WhyStop()) is not null;

    // A match counts no steps, however long it takes. So the query is asked at once.
    private bool MustStopMatching()
    {
        _askQueryAt = 0;
        return MustStop();
    }

    private void ThrowIfInterrupted()
    {
        if (MustStop())
        {
            throw Interruption!;
        }
    }

    private bool TryPrepareNext(Script script)
    {
        try
        {
            if (script.Rest.IsEmpty || _rules.Prepare(script.Rest.Span, Phase, out int length) is not { } statement)
            {
                script.Rest = default;
                return false;
            }

            script.Statements.Add(statement);
            script.Rest = script.Rest[length..];
            if (statement.Verb is "PRAGMA" or "EXPLAIN")
            {
                // They do their work when they are prepared.
                Cache.Evict(script);
            }

            return true;
        }
        catch (SqliteException e) when (!ResultCodes.IsOfStatement(e))
        {
            Failure.Record(e);
            throw;
        }
    }
}
