using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using Microsoft.Data.Sqlite;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Digests;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Plans;
using RaftActors.Sqlite.Sql;
using RaftActors.Threads;

namespace RaftActors.Sqlite.Clients;

/// <summary>
/// A read connection of the <see cref="ViewPool"/>, on which a client reads one committed state of the database. It can also lend a
/// writable copy of that state, a <see cref="Draft"/>. Any thread may close it, at any time.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "Close releases all that it holds.")]
internal sealed class ClientView : IRunningQuery
{
    /// <summary>
    /// How many progress checks (a million steps of SQLite) a statement may still run after its cancellation. Shorter SQL runs to its end,
    /// because an interruption would cost the other readers their view, or a transaction its draft.
    /// </summary>
    private const int ChecksBeforeInterrupt = 1000;

    /// <summary>
    /// How long a statement may still run after its cancellation. It limits SQL that spends its time in a function, and so takes too few
    /// steps to reach <see cref="ChecksBeforeInterrupt"/>.
    /// </summary>
    private static readonly TimeSpan TimeBeforeInterrupt = TimeSpan.FromSeconds(3);

    private readonly ViewPool _pool;

    /// <summary>Cancelled when the view is closed, which interrupts its running SQL and that of its draft.</summary>
    private readonly CancellationTokenSource _closing = new();

    /// <summary>The registration that closes this view when its store closes.</summary>
    private readonly CancellationTokenRegistration _storeClosing;

    /// <summary>Owns the SQLite connection and its session, and records their failure.</summary>
    private readonly QueryView _view;

    /// <summary>Lets the connection call the user-defined functions of the client that has rented the view.</summary>
    private readonly FunctionBridge _bridge;

    /// <summary>The prepared statement <c>BEGIN</c>, which opens the read transaction that pins a state.</summary>
    private readonly nint _begin;

    /// <summary>The prepared statement <c>COMMIT</c>, which ends the read transaction and so releases its state.</summary>
    private readonly nint _commit;

    /// <summary>
    /// The prepared statement <c>PRAGMA schema_version</c>. Running it takes the snapshot, and shows whether the schema has changed.
    /// </summary>
    private readonly nint _schemaVersion;

    /// <summary>
    /// SQLite's schema version when the view last began a read transaction; -1 before the first. When the version changes, the cached
    /// statements, the classifier of writes and the writable copy are discarded.
    /// </summary>
    private long _knownSchema = -1;

    /// <summary>The first reason for which the view was closed; null while it is open.</summary>
    private volatile string? _whyClosed;

    /// <summary>
    /// The view's writable copy, in use or suspended; null if it has none. It is kept between rentals, because opening one parses the whole
    /// schema.
    /// </summary>
    private Draft? _draft;

    /// <summary>
    /// True while a client uses the view's draft (its private, writable copy of the database). Returning the view to the pool then has to
    /// suspend or close the draft.
    /// </summary>
    private bool _isDraftActive;

    /// <summary>
    /// How many of SQLite's progress checks have found the current token cancelled. The running SQL is interrupted only beyond a limit, so
    /// that short statements finish and the view stays usable.
    /// </summary>
    private int _checks;

    /// <summary>
    /// The <see cref="Stopwatch"/> timestamp of the first progress check that has found the current token cancelled. SQL that still runs a
    /// few seconds later is interrupted.
    /// </summary>
    private long _firstCheckAt;

    /// <summary>
    /// Classifies writes on the current schema; null until <see cref="Classify"/> needs it, and after a change of the schema.
    /// </summary>
    private WritePlan? _plan;

    /// <summary>
    /// True once the current schema is known not to use the name of any of the client's user-defined functions. The check is then skipped
    /// until the schema changes.
    /// </summary>
    private bool _hasCheckedFunctions;

    /// <summary>
    /// Wraps a new read connection, which the view then owns, for clients whose user-defined functions have this signature. It pins no
    /// state before <see cref="TryBegin"/>, and is closed when the store's token is cancelled.
    /// </summary>
    public ClientView(ViewPool pool, Database db, string signature, FailureLatch ofStore, CancellationToken closing)
    {
        _pool = pool;
        Signature = signature;
        db.Regexp.Timeout = RegexpFunction.ClientTimeout;

        // A write that is classified here must be prepared as the store will prepare it.
        db.EnforceForeignKeys(true);
        db.BeDefensive();
        _begin = db.Keep("BEGIN");
        _commit = db.Keep("COMMIT");
        _schemaVersion = db.Keep("PRAGMA schema_version");
        _view = new QueryView(db, this, this, ofStore, pool.OnReadEnded, _closing.Token);
        _bridge = new(db, Session.Interrupt);
        Session.IsOfClient = true;
        _storeClosing = closing.Register(() => Interrupt("this node's member has stopped, or is replacing its state"));
    }

    /// <summary>
    /// The session that runs queries on the view's connection. Its gate (lock) also guards the view and its writable copy.
    /// </summary>
    public Session Session => _view.Session;

    /// <summary>
    /// Identifies the set of user-defined functions that this connection serves; see <see cref="OwnFunctions.Signature"/>. The pool rents
    /// the view only to clients with the same one.
    /// </summary>
    public string Signature { get; }

    /// <summary>Cancelled when the view is closed. Work that holds the gate (lock) of its session must end then.</summary>
    public CancellationToken Closing => _closing.Token;

    /// <summary>The token that may interrupt the running SQL: that of the last <see cref="SetCancellation"/>.</summary>
    public CancellationToken Cancellation { get; private set; }

    /// <summary>Why the view was closed, for the client's error message; null while it is open.</summary>
    public string? WhyClosed => _whyClosed;

    /// <summary>
    /// True if the view's client holds the write lock. The WAL then hardly grows under it, so the pool does not close it for its age.
    /// </summary>
    public bool IsUnderLock { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>
    /// True if the view has a draft (a private, writable copy of the database), in use or suspended. Reusing a suspended one for a
    /// transaction saves parsing the schema.
    /// </summary>
    public bool HasDraft => _draft is not null;

    /// <summary>True if the view can still run SQL: it is not closed, and its connection was neither interrupted nor has failed.</summary>
    public bool IsUsable => _whyClosed is null && _view.Failure is null;

    /// <summary>
    /// Sets the token that may cancel the SQL that follows. It interrupts only SQL that runs long, because the view and its draft cannot be
    /// used after an interruption.
    /// </summary>
    public void SetCancellation(CancellationToken token)
    {
        Cancellation = token;
        _checks = 0;
    }

    /// <summary>Pins the newest committed state, when the view is rented. Returns false if the view is closed.</summary>
    public bool TryBegin()
    {
        lock (Session.Gate)
        {
            if (_whyClosed is not null)
            {
                return false;
            }

            Pin();
            return true;
        }
    }

    /// <summary>
    /// Lets the view's queries call these user-defined functions, which have its <see cref="Signature"/>. The caller holds the gate.
    /// </summary>
    /// <exception cref="SqliteException">The schema uses the name of one of them.</exception>
    public void Use(OwnFunctions functions)
    {
        if (!_hasCheckedFunctions)
        {
            functions.RefuseInSchemaOf(Session.Database);
            _hasCheckedFunctions = true;
        }

        _bridge.Use(functions);
    }

    /// <summary>
    /// Pins the newest committed state, and lends a writable copy of it until <see cref="Return"/>. It resumes the view's suspended draft
    /// if it can, and otherwise opens one. Returns null if the view is closed.
    /// </summary>
    public Draft? TryBeginDraft()
    {
        lock (Session.Gate)
        {
            if (_whyClosed is not null)
            {
                return null;
            }

            PinnedPages pages = PinnedPages.Of(Session.Database, () =>
            {
                Session.Database.Step(_commit);
                Pin();
            });
            _isDraftActive = true;
            if (_draft?.TryResume(pages) != true)
            {
                EndDraft();
                _draft = Draft.Open(pages, _pool.File, _pool.Options, this);
            }

            _draft.SetQuery(this);
            return _draft;
        }
    }

    /// <summary>
    /// Ends a transaction on the view's draft (its private, writable copy of the database), and prepares the draft for the next one.
    /// Returns false if the view has to be returned instead: it or its draft cannot be reused, or the WAL is overdue for a restart.
    /// </summary>
    /// <inheritdoc cref="Draft.TryEndTransaction" path="/param"/>
    public bool TryEndTransaction(bool keepChanges)
    {
        lock (Session.Gate)
        {
            // The WAL can restart only with a commit that is applied while no view is open.
            if (!IsUsable || (keepChanges && _pool.IsRestartOverdue))
            {
                return false;
            }

            if (_draft?.TryEndTransaction(keepChanges) != true)
            {
                return false;
            }

            SetCancellation(CancellationToken.None);
            _draft.SetQuery(this);
            return true;
        }
    }

    /// <summary>
    /// Finds the <see cref="WriteKind"/> of an SQL text with these values from its bytecode, without running it: whether members can run it
    /// as it is, or it needs a trial on a private copy first. The kind holds for the schema with the returned <see cref="Schema.Hash"/>.
    /// </summary>
    /// <exception cref="SqliteException">A statement cannot be prepared on this view.</exception>
    /// <exception cref="InvalidOperationException">The view is closed, or a parameter has no value.</exception>
    public (WriteKind Kind, ulong Schema) Classify(string sql, StateParameters parameters)
    {
        lock (Session.Gate)
        {
            Session.CheckAccess();
            _plan ??= new(Session.Database);
            Script script = new(sql);
            try
            {
                return (_plan.KindOf(BindEach(script, parameters)), _plan.SchemaHash);
            }
            finally
            {
                StatementCache.Return(script);
            }
        }
    }

    /// <summary>
    /// Ends the rental: closes the view's readers, suspends or closes its draft, releases its state, and gives it back to the pool. The
    /// pool closes it if it is no longer usable.
    /// </summary>
    public void Return()
    {
        bool isReusable;
        lock (Session.Gate)
        {
            if (_isDraftActive)
            {
                SuspendOrCloseDraft();
            }

            _isDraftActive = false;
            isReusable = IsUsable && TryReset();
        }

        _pool.Return(this, isReusable);
    }

    /// <summary>
    /// Closes the view for good, from any thread: interrupts its running SQL, and closes its draft and its connection. With user-defined
    /// functions, that happens on another thread.
    /// </summary>
    /// <param name="why">Completes "The read was ended, because".</param>
    public void Close(string why)
    {
        _whyClosed ??= why;
        if (Signature != "" || _draft is { HasOwnFunctions: true })
        {
            // Closing waits for the running SQL, which may hang in a function of the application. The caller must not pay for that.
            _ = OwnThread.Run(CloseNow);
        }
        else
        {
            CloseNow();
        }

        void CloseNow()
        {
            Interrupt(why);
            _storeClosing.Dispose();
        }
    }

    /// <summary>
    /// Called by SQLite's progress check while SQL runs. Returns true to interrupt it, once it has continued for too many steps or too long
    /// after its token was cancelled.
    /// </summary>
    bool IRunningQuery.MustStop(bool seemsEndless)
    {
        if (!Cancellation.IsCancellationRequested)
        {
            return false;
        }

        _checks++;
        if (_checks == 1)
        {
            _firstCheckAt = Stopwatch.GetTimestamp();
        }

        return _checks > ChecksBeforeInterrupt || Stopwatch.GetElapsedTime(_firstCheckAt) > TimeBeforeInterrupt;
    }

    /// <summary>Always null: a client's query has a connection of its own already, and never moves to another.</summary>
    IStoreView? IRunningQuery.TryBeginMove() => null;

    /// <summary>Is never called, because a client's query never moves to another connection.</summary>
    void IRunningQuery.OnMoved()
    {
    }

    /// <summary>
    /// Prepares each statement of a script and binds its parameters, without running it. It is lazy, because a statement after a change of
    /// the schema cannot be prepared yet.
    /// </summary>
    private IEnumerable<Statement> BindEach(Script script, StateParameters parameters)
    {
        for (int i = 0; Session.Prepare(script, i) is { } statement; i++)
        {
            parameters.Bind(Session, statement);
            yield return statement;
        }
    }

    /// <summary>
    /// Suspends the draft (the view's writable copy of the database), so that the view's next transaction can reuse it, or closes it if
    /// that is not possible.
    /// </summary>
    private void SuspendOrCloseDraft()
    {
        bool isSuspended = IsUsable && _draft?.TrySuspend() == true;
        if (!isSuspended)
        {
            EndDraft();
        }
    }

    /// <summary>
    /// Clears all that the last client has left in the view, and ends its read transaction. Returns false if SQLite fails to end that, so
    /// the view cannot be reused.
    /// </summary>
    private bool TryReset()
    {
        Cancellation = default;
        IsUnderLock = false;
        Session.SetQuery(this);
        _bridge.Release();
        try
        {
            Session.Database.Step(_commit);
            return true;
        }
        catch (SqliteException)
        {
            return false;
        }
    }

    /// <summary>
    /// Begins a read transaction, which pins the newest committed state. If the schema has changed since the last one, all that depends on
    /// it is dropped: the cached statements, the writable copy and the classifier of writes.
    /// </summary>
    private void Pin()
    {
        Database db = Session.Database;
        db.Step(_begin);
        long schema = db.Number(_schemaVersion);
        if (schema != _knownSchema)
        {
            // A statement knows its columns from when it was prepared, and SQLite reads a new schema only when one runs.
            Session.Cache.Clear();
            db.Query("SELECT 1 FROM sqlite_schema LIMIT 0");
            _knownSchema = schema;
            EndDraft();
            _plan = null;
            _hasCheckedFunctions = false;
        }
    }

    /// <summary>
    /// Records the reason, interrupts the running SQL, waits until that has released the gate, and closes the draft and the connection.
    /// </summary>
    private void Interrupt(string why)
    {
        _whyClosed ??= why;
        _closing.Cancel();
        lock (Session.Gate)
        {
            EndDraft();
        }

        _view.Dispose();
    }

    /// <summary>
    /// Closes the view's draft (its writable copy of the database) with all its changes, if it has one. The caller holds the session's
    /// lock.
    /// </summary>
    private void EndDraft()
    {
        _draft?.Close();
        _draft = null;
    }
}
