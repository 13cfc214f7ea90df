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

/// <summary>One committed state on a read connection of the <see cref="ViewPool"/>. Any thread may close it, at any time.</summary>
[SuppressMessage("Design", "CA1001", Justification = "Close releases all that it holds.")]
internal sealed class ClientView : IRunningQuery
{
    // A million steps. Shorter SQL runs to its end, and so costs neither the other readers their view nor a transaction its draft.
    private const int ChecksBeforeInterrupt = 1000;

    // The same for SQL that spends its time in a function, and takes few steps.
    private static readonly TimeSpan TimeBeforeInterrupt = TimeSpan.FromSeconds(3);

    private readonly ViewPool _pool;
    private readonly CancellationTokenSource _closing = new();
    private readonly CancellationTokenRegistration _withStore;
    private readonly QueryView _view;
    private readonly FunctionBridge _bridge;
    private readonly nint _begin;
    private readonly nint _commit;
    private readonly nint _schemaVersion;
    private long _knownSchema = -1;
    private volatile string? _whyClosed;
    private Draft? _draft;
    private bool _isDraftActive;
    private int _checks;
    private long _firstCheckAt;
    private WritePlan? _plan;
    private bool _hasCheckedFunctions;

    public ClientView(ViewPool pool, Database db, string signature, FailureLatch ofStore, CancellationToken closing)
    {
        _pool = pool;
        Signature = signature;
        db.Regexp.Timeout = RegexpFunction.ClientTimeout;

        // A write that is classified here must be prepared as the store will prepare it.
        db.EnforceForeignKeys(true);
        db.BeDefensive();
        (_begin, _commit, _schemaVersion) = (db.Keep("BEGIN"), db.Keep("COMMIT"), db.Keep("PRAGMA schema_version"));
        _view = new QueryView(db, this, this, ofStore, pool.OnReadEnded, _closing.Token);
        _bridge = new(db, Session.Interrupt);
        Session.IsOfClient = true;
        _withStore = closing.Register(() => Interrupt("this node's member has stopped, or is replacing its state"));
    }

    public Session Session => _view.Session;

    /// <summary>The <see cref="OwnFunctions.Signature"/> of the clients that it serves.</summary>
    public string Signature { get; }

    /// <summary>Cancelled when it is closed. Work that holds the gate of its session must end then.</summary>
    public CancellationToken Closing => _closing.Token;

    /// <summary>That of the last <see cref="Watch"/>.</summary>
    public CancellationToken Cancellation { get; private set; }

    /// <summary>Null while it is open.</summary>
    public string? WhyClosed => _whyClosed;

    /// <summary>Its client holds the write lock, so the WAL hardly grows under it.</summary>
    public bool IsUnderLock { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>It has a draft, or keeps a suspended one for its next <see cref="TryBeginDraft"/>.</summary>
    public bool HasDraft => _draft is not null;

    /// <summary>Neither closed, nor interrupted, nor failed.</summary>
    public bool IsUsable => _whyClosed is null && _view.Failure is null;

    /// <summary>The token interrupts the SQL that follows if that takes long. The view and its draft cannot be used afterwards.</summary>
    public void Watch(CancellationToken token) => (Cancellation, _checks) = (token, 0);

    /// <summary>False if it is closed.</summary>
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

    /// <summary>Lets its queries call these functions, which have its <see cref="Signature"/>. The caller holds the gate.</summary>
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

    /// <summary>Moves on to the newest state, and lends a writable copy of it until <see cref="Return"/>. Null if it is closed.</summary>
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

    /// <summary>Prepares its draft for another transaction. False if the view has to be returned instead.</summary>
    /// <inheritdoc cref="Draft.TryEndTransaction" path="/param"/>
    public bool TryEndTransaction(bool keepChanges)
    {
        lock (Session.Gate)
        {
            // The WAL can restart only with a commit that is applied while no view is open.
            if (!IsUsable || (keepChanges && _pool.IsRestartOverdue) || _draft?.TryEndTransaction(keepChanges) != true)
            {
                return false;
            }

            Watch(CancellationToken.None);
            _draft.SetQuery(this);
            return true;
        }
    }

    /// <summary>
    /// Classifies a text with these values, without running it. The kind holds for the schema with the returned <see cref="Schema.Hash"/>.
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

    /// <summary>Closes its readers, and gives it back to the pool.</summary>
    public void Return()
    {
        bool isReusable;
        lock (Session.Gate)
        {
            if (_isDraftActive && !(IsUsable && _draft?.TrySuspend() == true))
            {
                EndDraft();
            }

            _isDraftActive = false;
            isReusable = IsUsable;
            if (isReusable)
            {
                (Cancellation, IsUnderLock) = (default, false);
                Session.SetQuery(this);
                _bridge.Release();
                try
                {
                    Session.Database.Step(_commit);
                }
                catch (SqliteException)
                {
                    isReusable = false;
                }
            }
        }

        _pool.Return(this, isReusable);
    }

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
            _withStore.Dispose();
        }
    }

    bool IRunningQuery.MustStop(bool seemsEndless)
    {
        if (!Cancellation.IsCancellationRequested)
        {
            return false;
        }

        if (++_checks == 1)
        {
            _firstCheckAt = Stopwatch.GetTimestamp();
        }

        return _checks > ChecksBeforeInterrupt || Stopwatch.GetElapsedTime(_firstCheckAt) > TimeBeforeInterrupt;
    }

    IStoreView? IRunningQuery.TryBeginMove() => null;

    void IRunningQuery.OnMoved()
    {
    }

    // Lazily, because a statement after a change of the schema cannot be prepared yet.
    private IEnumerable<Statement> BindEach(Script script, StateParameters parameters)
    {
        for (int i = 0; Session.Prepare(script, i) is { } statement; i++)
        {
            parameters.Bind(Session, statement);
            yield return statement;
        }
    }

    private void Pin()
    {
        Database db = Session.Database;
        db.Step(_begin);
        if (db.Number(_schemaVersion) is var schema && schema != _knownSchema)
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

    private void EndDraft()
    {
        _draft?.Close();
        _draft = null;
    }
}
