using System.Diagnostics;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Sqlite.Clients;
using RaftActors.Sqlite.Files;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;
using RaftActors.Threads;

namespace RaftActors.Sqlite;

/// <summary>
/// The read connections of a database: those that clients use on their own threads, and those of a state machine's long queries. It ends
/// with its database. Thread-safe, except for the methods that name the writer.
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
    // The number of gaps that are tried until the WAL has FramesUnderClients frames.
    private const int Stages = 16;

    private static readonly int MaxIdle = Math.Clamp(2 * Environment.ProcessorCount, 8, 64);

    private readonly Lock _gate = new();
    private readonly List<ClientView> _idle = [];
    private readonly Dictionary<Session, OpenRead> _open = [];

    private (long Since, TimeSpan Limit) _gap;
    private long _stage;
    private bool _isCopying;
    private volatile bool _isInBatch;

    public string File => file;

    public StoreOptions Options => options;

    /// <inheritdoc cref="Checkpointer.IsRestartOverdue"/>
    public bool IsRestartOverdue => checkpointer.IsRestartOverdue;

    private bool IsInGap => Stopwatch.GetElapsedTime(_gap.Since) < _gap.Limit;

    /// <summary>Pins the committed state until the view is returned. Null if the database is closed, or during a gap.</summary>
    /// <param name="signature">The <see cref="OwnFunctions.Signature"/> of the functions that its queries call.</param>
    /// <param name="isForDraft">The caller is going to begin a draft, and so gets a view that has kept one, if there is any.</param>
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
            return (hasBegun = view.TryBegin()) ? view : null;
        }
        finally
        {
            if (!hasBegun)
            {
                Return(view, isReusable: false);
            }
        }
    }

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

    /// <summary>Called by the writer. See <see cref="IQueryStore.PrepareForView"/>.</summary>
    public bool IsReadyForQuery()
    {
        lock (_gate)
        {
            // A chain of overlapping queries is broken, but nobody waits for the one query that has let the WAL grow.
            return !IsInGap && (_open.Count == 0 ? checkpointer.TryCatchUp() : _open.Values.Any(static read => !read.ProlongsChain));
        }
    }

    /// <summary>
    /// Pins the committed state for a long query. That may be running already, so this does not wait for a gap. Its connection is not
    /// kept afterwards, because a node with a thousand tenants could not afford one for each.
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

    /// <summary>The view with this session is returned or closed, and no longer reads the WAL.</summary>
    public void OnReadEnded(Session session)
    {
        lock (_gate)
        {
            _open.Remove(session);
            CheckpointIfDrained();
        }
    }

    public void OnBatchBegun() => _isInBatch = true;

    /// <summary>Called by the writer.</summary>
    public void OnBatchEnded()
    {
        long stage = (long)checkpointer.Frames * Stages / options.FramesUnderClients;
        TimeSpan limit = options.LongestRead * Math.Min(stage, Stages) / Stages;
        ClientView[] overdue;
        lock (_gate)
        {
            overdue = stage < Stages ? [] : ClientsOlderThan(limit);
            Array.ForEach(overdue, view => _open.Remove(view.Session));
            if (stage > _stage && _open.Count > 0 && _open.Values.Max(static read => read.Age) < limit && checkpointer.HasSpace())
            {
                _gap = (Stopwatch.GetTimestamp(), limit);
                checkpointer.OnLongQueryStarted();
            }

            (_stage, _isInBatch) = (stage, false);
            _gap = IsInGap && _open.Count == 0 && checkpointer.TryCatchUp() ? default : _gap;
            CheckpointIfDrained();
        }

        Array.ForEach(overdue, static view => view.Close("too much was written while it was open. Read in pages, and dispose each reader"));
    }

    /// <summary>The token has closed the views. This waits for one that is just being opened, which the token closes too.</summary>
    public void Close()
    {
        lock (_gate)
        {
            _idle.Clear();
        }
    }

    private void NoteOpen(Session session, ClientView? client)
    {
        bool prolongsChain = _open.Count > 0 && checkpointer.Frames > options.FramesUnderQueries;
        _open.Add(session, new(client, Stopwatch.GetTimestamp(), prolongsChain));
    }

    private ClientView[] ClientsOlderThan(TimeSpan limit) =>
        [.. _open.Values.Where(read => read.Client is { IsUnderLock: false } && read.Age >= limit).Select(static read => read.Client!)];

    // The writer ends a gap only after a batch, and none may come if every write follows a read.
    private void CheckpointIfDrained()
    {
        if (_open.Count > 0 || _isCopying || !IsInGap || closing.IsCancellationRequested)
        {
            return;
        }

        _isCopying = true;
        _ = OwnThread.Run(() =>
        {
            // If this fails, an export or another program holds the WAL, and waiting is of no use.
            _ = checkpointer.CatchUp();
            lock (_gate)
            {
                (_gap, _isCopying) = (_isInBatch ? _gap : default, false);
            }
        });
    }

    // Queries leave the views with drafts alone, or each view would get a draft of its own in time.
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

    private int IndexOfIdle(string signature, bool hasDraft)
    {
        int index = _idle.Count - 1;
        while (index >= 0 && (_idle[index].Signature != signature || _idle[index].HasDraft != hasDraft))
        {
            index--;
        }

        return index;
    }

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

    /// <param name="Client">Null for a long query.</param>
    /// <param name="BeganAt">A timestamp.</param>
    /// <param name="ProlongsChain">It has begun beside another read, when the WAL was long already.</param>
    private readonly record struct OpenRead(ClientView? Client, long BeganAt, bool ProlongsChain)
    {
        public TimeSpan Age => Stopwatch.GetElapsedTime(BeganAt);
    }
}
