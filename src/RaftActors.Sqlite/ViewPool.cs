using System.Diagnostics;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Sqlite.Clients;
using RaftActors.Sqlite.Files;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;
using RaftActors.Threads;

namespace RaftActors.Sqlite;

/// <summary>
/// The pool of a database's read connections: the views that clients use on their own threads, and those of a state machine's long queries.
/// It ends with its database. Thread-safe, except for the methods that only the writer (the thread that applies batches) calls.
/// </summary>
/// <remarks>
/// The WAL cannot restart while reads keep overlapping, however short each is. So at each stage of its growth there is a gap: new reads
/// wait until the open ones have ended and it is checkpointed. The limit of that wait grows with the WAL, and nobody waits for a read that
/// is already older than the limit. Such a read would fill the disk in the end. So that of a client is ended after the last stage, and long
/// queries, which have deadlines of their own, wait for each other without a limit.
/// </remarks>
internal sealed class ViewPool(
    string file, StoreOptions options, long tempStore, Checkpointer checkpointer, FailureLatch failure, CancellationToken closing)
{
    /// <summary>
    /// Into how many stages the WAL's growth up to <see cref="StoreOptions.FramesUnderClients"/> is divided. At each new stage the pool
    /// tries one gap, a pause of new reads that lets the WAL restart.
    /// </summary>
    private const int Stages = 16;

    /// <summary>How many idle client views the pool keeps for reuse: two for each processor, within 8 to 64.</summary>
    private static readonly int MaxIdle = Math.Clamp(2 * Environment.ProcessorCount, 8, 64);

    /// <summary>
    /// Guards the idle views, the open reads, and the state of the gap (the pause of new reads that lets the WAL restart).
    /// </summary>
    private readonly Lock _gate = new();

    /// <summary>
    /// The clients' read connections that are open but not in use, and so hold no read transaction. They are kept for reuse, the one that
    /// was returned last at the end.
    /// </summary>
    private readonly List<ClientView> _idle = [];

    /// <summary>
    /// The open read transactions, by the session of their connection. Each pins a state of the database, and so may keep SQLite's WAL from
    /// restarting at its beginning.
    /// </summary>
    private readonly Dictionary<Session, OpenRead> _open = [];

    /// <summary>
    /// The latest gap, a pause in which no new read begins: the <see cref="Stopwatch"/> timestamp of its start, and how long it may last.
    /// It is reset to the default when it ends early.
    /// </summary>
    private (long Since, TimeSpan Limit) _gap;

    /// <summary>
    /// The WAL's length after the last batch, in sixteenths of <see cref="StoreOptions.FramesUnderClients"/>. New reads are paused to let
    /// the WAL restart only when this number has risen, and so not after every batch.
    /// </summary>
    private long _stage;

    /// <summary>
    /// True while a background thread checkpoints the WAL during a gap (a pause of new reads), so that no second one is started.
    /// </summary>
    private bool _isCheckpointing;

    /// <summary>
    /// True while the writer has a batch of entries open. A gap (a pause of new reads that lets the WAL restart) is then not ended by the
    /// background checkpoint, but by the writer after that batch.
    /// </summary>
    private volatile bool _isInBatch;

    /// <summary>The path of the database's main file.</summary>
    public string File => file;

    /// <summary>
    /// The limits and other constants of the store. Drafts, the private copies on which clients' transactions run, read them here.
    /// </summary>
    public StoreOptions Options => options;

    /// <summary>
    /// True if the WAL is well past the length at which it restarts when no reader holds it. A draft (the private copy on which a client's
    /// transactions run) then gives up the state that it pins at each commit, so that the WAL can restart.
    /// </summary>
    public bool IsRestartOverdue => checkpointer.IsRestartOverdue;

    /// <summary>
    /// True while new reads have to wait, so that the open ones can end and the WAL can be checkpointed. The caller holds the gate.
    /// </summary>
    private bool IsInGap => Stopwatch.GetElapsedTime(_gap.Since) < _gap.Limit;

    /// <summary>
    /// Rents a client's read connection, idle or new, which pins the committed state until it is returned. Returns null if the database is
    /// closed, or during a gap, in which new reads have to wait so that the WAL can restart.
    /// </summary>
    /// <param name="signature">The <see cref="OwnFunctions.Signature"/> of the functions that its queries call.</param>
    /// <param name="isForDraft">
    /// True if the caller is going to run a transaction on a draft (a private, writable copy of the state), and so should get a view that
    /// has kept one.
    /// </param>
    public ClientView? TryRent(string signature = "", bool isForDraft = false)
    {
        ClientView? view;
        lock (_gate)
        {
            if (closing.IsCancellationRequested || IsInGap)
            {
                return null;
            }

            view = TakeIdle(signature, isForDraft) ?? Connect(db => new ClientView(this, db, signature, failure, closing));
            NoteOpen(view.Session, view);
        }

        bool hasBegun = false;
        try
        {
            hasBegun = view.TryBegin();
            return hasBegun ? view : null;
        }
        finally
        {
            if (!hasBegun)
            {
                Return(view, isReusable: false);
            }
        }
    }

    /// <summary>
    /// Takes back a rented view. A reusable one is kept for the next read, and the oldest idle one is closed if there are too many. Any
    /// other is closed.
    /// </summary>
    public void Return(ClientView view, bool isReusable)
    {
        ClientView surplus = view;
        lock (_gate)
        {
            OnReadEnded(view.Session);
            if (isReusable)
            {
                _idle.Add(view);
                if (_idle.Count <= MaxIdle)
                {
                    return;
                }

                // The one that has been idle for the longest time may have a signature that nobody asks for any more.
                surplus = _idle[0];
                _idle.RemoveAt(0);
            }
        }

        surplus.Close("it has ended");
    }

    /// <summary>
    /// True if a long query of the state machine may begin now. False while it has to wait so that the WAL can restart: during a gap (a
    /// pause of new reads), until a due checkpoint has run, or while all open reads began beside another one when the WAL was long already.
    /// Only the writer calls it.
    /// </summary>
    public bool IsReadyForQuery()
    {
        lock (_gate)
        {
            if (IsInGap)
            {
                return false;
            }

            if (_open.Count == 0)
            {
                return checkpointer.TryCatchUp();
            }

            // A chain of overlapping queries is broken, but nobody waits for the one query that has let the WAL grow.
            return _open.Values.Any(static read => !read.ProlongsChain);
        }
    }

    /// <summary>
    /// Opens a read connection that pins the committed state for a long query of the state machine. The query may be running already, so
    /// this does not wait for the end of a gap (a pause of new reads). The connection is not kept afterwards, because a node with a
    /// thousand tenants could not afford one for each.
    /// </summary>
    /// <param name="owner">The state machine's connection; null for that of any instance.</param>
    /// <param name="query">The query.</param>
    public QueryView OpenForQuery(object? owner, IRunningQuery query)
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(closing.IsCancellationRequested, this);
            QueryView view = Connect(db =>
            {
                // The pragma takes the snapshot. It does not parse the schema, which is left to the query's own thread.
                db.Execute("BEGIN; PRAGMA schema_version");
                return new QueryView(db, owner, query, failure, OnReadEnded, closing);
            });
            NoteOpen(view.Session, client: null);
            return view;
        }
    }

    /// <summary>
    /// Called when the view with this session is returned or closed, and no longer pins the WAL. If new reads are paused for a checkpoint,
    /// the last open read to end starts that checkpoint.
    /// </summary>
    public void OnReadEnded(Session session)
    {
        lock (_gate)
        {
            _open.Remove(session);
            CheckpointIfDrained();
        }
    }

    /// <summary>
    /// Called by the writer when it opens a batch of entries, so that a gap (a pause of new reads that lets the WAL restart) is not ended
    /// by the background checkpoint before that batch has ended.
    /// </summary>
    public void OnBatchBegun() => _isInBatch = true;

    /// <summary>
    /// Called by the writer after each batch, to keep the WAL short. It begins a gap (a pause of new reads that lets the WAL restart) if
    /// the WAL has grown by another stage, a sixteenth of its limit, and ends a gap that has done its work. Once the WAL has reached that
    /// limit, it closes the clients' reads that have been open for too long.
    /// </summary>
    public void OnBatchEnded()
    {
        long stage = (long)checkpointer.Frames * Stages / options.FramesUnderClients;
        TimeSpan limit = options.LongestRead * Math.Min(stage, Stages) / Stages;
        ClientView[] overdue;
        lock (_gate)
        {
            overdue = stage < Stages ? [] : ClientsOlderThan(limit);
            Array.ForEach(overdue, view => _open.Remove(view.Session));
            if (stage > _stage && IsGapWorthTrying(limit))
            {
                _gap = (Stopwatch.GetTimestamp(), limit);
                checkpointer.OnLongQueryStarted();
            }

            _stage = stage;
            _isInBatch = false;
            if (IsInGap && _open.Count == 0 && checkpointer.TryCatchUp())
            {
                _gap = default;
            }

            CheckpointIfDrained();
        }

        Array.ForEach(overdue, static view => view.Close("too much was written while it was open. Read in pages, and dispose each reader"));
    }

    /// <summary>
    /// Forgets the idle views when the database closes; the closing token has already closed them. Taking the gate waits for a view that is
    /// just being opened, which the token closes too.
    /// </summary>
    public void Close()
    {
        lock (_gate)
        {
            _idle.Clear();
        }
    }

    /// <summary>
    /// True if pausing new reads for this long can let the WAL restart: reads are open, none of them is already older than that, and the
    /// disk has space for a checkpoint. The caller holds the gate.
    /// </summary>
    private bool IsGapWorthTrying(TimeSpan limit) =>
        _open.Count > 0 && _open.Values.Max(static read => read.Age) < limit && checkpointer.HasSpace();

    /// <summary>
    /// Records a read that begins now, and whether it overlaps another while the WAL is long, since a series of such reads keeps the WAL
    /// from restarting. The client is null for a long query. The caller holds the gate.
    /// </summary>
    private void NoteOpen(Session session, ClientView? client)
    {
        bool prolongsChain = _open.Count > 0 && checkpointer.Frames > options.FramesUnderQueries;
        _open.Add(session, new(client, Stopwatch.GetTimestamp(), prolongsChain));
    }

    /// <summary>
    /// Returns the clients' views that have been open for at least this long, which are closed so that the WAL can restart. Those whose
    /// client holds the write lock are left out, because the WAL hardly grows meanwhile. The caller holds the gate.
    /// </summary>
    private ClientView[] ClientsOlderThan(TimeSpan limit) =>
        [.. _open.Values.Where(read => read.Client is { IsUnderLock: false } && read.Age >= limit).Select(static read => read.Client!)];

    /// <summary>
    /// During a gap (a pause of new reads), once no read is open, checkpoints the WAL on a thread of its own, and then ends the gap unless
    /// the writer is in a batch. The writer ends a gap only after a batch, and none may come if every write follows a read. Does nothing if
    /// such a checkpoint runs already, or the database closes. The caller holds the gate.
    /// </summary>
    private void CheckpointIfDrained()
    {
        if (_open.Count > 0 || _isCheckpointing || !IsInGap || closing.IsCancellationRequested)
        {
            return;
        }

        _isCheckpointing = true;
        _ = OwnThread.Run(() =>
        {
            int frames = checkpointer.Frames;

            // If this fails, an export or another program holds the WAL, and waiting is of no use.
            bool hasCaughtUp = checkpointer.CatchUp();
            lock (_gate)
            {
                _isCheckpointing = false;
                if (_isInBatch)
                {
                    return;
                }

                if (hasCaughtUp && checkpointer.Frames != frames)
                {
                    // The frames that were written meanwhile may not be copied. A read that began now would keep the WAL from restarting.
                    CheckpointIfDrained();
                }
                else
                {
                    _gap = default;
                }
            }
        });
    }

    /// <summary>
    /// Removes and returns an idle view on which the SQL functions with this signature are registered; null if there is none. A transaction
    /// prefers a view that has kept a draft (a private, writable copy of the state), which is costly to open. Queries leave those alone, or
    /// each view would get a draft of its own in time.
    /// </summary>
    private ClientView? TakeIdle(string signature, bool isForDraft)
    {
        int index = IndexOfIdle(signature, hasDraft: isForDraft);
        if (index < 0 && isForDraft)
        {
            index = IndexOfIdle(signature, hasDraft: false);
        }

        if (index < 0)
        {
            return null;
        }

        ClientView view = _idle[index];
        _idle.RemoveAt(index);
        return view;
    }

    /// <summary>
    /// Returns the index of the most recently returned idle view that has the SQL functions with this signature, and has kept a draft (a
    /// private, writable copy of the state) or none, as asked; -1 if there is none.
    /// </summary>
    private int IndexOfIdle(string signature, bool hasDraft)
    {
        int index = _idle.Count - 1;
        while (index >= 0 && (_idle[index].Signature != signature || _idle[index].HasDraft != hasDraft))
        {
            index--;
        }

        return index;
    }

    /// <summary>
    /// Opens a new connection to the database that may only read, and wraps it in a view. The connection is closed if that fails.
    /// </summary>
    /// <param name="createView">Returns the view that then owns the connection.</param>
    private TView Connect<TView>(Func<Database, TView> createView)
    {
        // SQLite leaves CHECK constraints out of the schema of a read-only connection, and classifying a write needs them.
        Database db = new(file, Database.ReadWrite, ClockVfs.Over(options.Vfs));
        try
        {
            db.Execute(FormattableString.Invariant($"PRAGMA query_only = ON; PRAGMA temp_store = {tempStore}"));
            return createView(db);
        }
        catch
        {
            db.Dispose();
            throw;
        }
    }

    /// <summary>One read that pins a state of the database.</summary>
    /// <param name="Client">The client's view; null for a long query of the state machine.</param>
    /// <param name="BeganAt">The <see cref="Stopwatch"/> timestamp at which it began.</param>
    /// <param name="ProlongsChain">True if it began beside another read, when the WAL was long already.</param>
    private readonly record struct OpenRead(ClientView? Client, long BeganAt, bool ProlongsChain)
    {
        /// <summary>For how long the read has been open.</summary>
        public TimeSpan Age => Stopwatch.GetElapsedTime(BeganAt);
    }
}
