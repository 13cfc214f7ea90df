using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.FsmCaller.Inspection;
using RaftActors.Internal.Members.FsmCaller.Stores;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// Decides where the queries of an <see cref="IQueryStore"/> run. One that is expected to be short runs on the state machine's mailbox
/// thread, between commands. If it turns out long, it keeps that thread, and the mailbox continues on another. Any other query gets a
/// thread of its own and a read view of the store. The mailbox owns this object.
/// </summary>
internal sealed class StoreQueries(CallerContext context, GuardedMachine machine, StoredState stored)
{
    /// <summary>
    /// The most queries of one type that a member starts on threads of their own. Each takes a thread and two file descriptors.
    /// </summary>
    private const int MaxPerQueryType = 4;

    /// <summary>
    /// The most queries that one member starts on threads of their own. Those that turn out long while they run cannot wait, and may raise
    /// the number to twice this.
    /// </summary>
    private const int MaxPerMember = 8;

    /// <summary>
    /// No query is started on a thread of its own while this many read views are open in the whole process. A read view is a connection to
    /// a store through which one query reads concurrently with commands.
    /// </summary>
    private const int MaxInProcess = 32;

    /// <summary>
    /// The hard limit on open read views in the process. What exceeds <see cref="MaxInProcess"/> is a reserve for queries that turn out
    /// long while they run, since those cannot wait.
    /// </summary>
    private const int MaxWithReserve = 48;

    /// <summary>
    /// How often waiting queries are checked again. It is also how long a new background query delays the start of the next one.
    /// </summary>
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(20);

    /// <summary>
    /// A query that must run on the mailbox's thread, and delays commands for longer than this, is logged once for its type.
    /// </summary>
    private static readonly TimeSpan ReportAfter = TimeSpan.FromSeconds(1);

    /// <summary>The number of read views that the queries of all streams in this process hold. It is changed atomically.</summary>
    private static int _openViewsInProcess;

    /// <summary>
    /// The batches of reads whose read index is applied and that may run now, oldest first. The first one may be partly done; see
    /// <see cref="_nextInBatch"/>.
    /// </summary>
    private readonly Queue<PendingRead[]> _due = [];

    /// <summary>
    /// The queries that have to wait for other long queries or for the store. <see cref="Retry"/> moves them back to <see cref="_due"/>.
    /// </summary>
    private readonly List<(PendingRead Read, QueryProfile Profile)> _waiting = [];

    /// <summary>
    /// The queries that run on threads of their own, concurrently with commands. Ended ones stay until the next <see cref="Retry"/>.
    /// </summary>
    private readonly List<StoreQuery> _background = [];

    /// <summary>
    /// The index of the next read in the first batch of <see cref="_due"/>. It is a field because another thread may have to continue that
    /// batch.
    /// </summary>
    private int _nextInBatch;

    /// <summary>
    /// The object that short queries reuse, to avoid allocations. Null before the first query, and after a background query has kept it.
    /// </summary>
    private StoreQuery? _spare;

    /// <summary>The timer that makes the mailbox check the waiting queries again; null while none is set.</summary>
    private ITimer? _retryTimer;

    /// <summary>True if queries may run on threads of their own; false in a simulation with virtual time.</summary>
    public bool HasThreads => machine.Typed!.MayUseThreads;

    /// <summary>True if there are reads that <see cref="RunDue"/> has yet to run.</summary>
    public bool HasDue => _due.Count > 0;

    /// <summary>The state machine's store, if it can run queries concurrently with commands; otherwise null.</summary>
    private IQueryStore? Store => machine.Store?.Queries;

    /// <summary>
    /// Queues reads whose read index has been applied; any later state serves them as well. Returns false, and leaves them to the caller,
    /// if there is no <see cref="IQueryStore"/> or the state machine has failed.
    /// </summary>
    public bool TryAdd(PendingRead[] reads)
    {
        if (Store is null || machine.HasFailed)
        {
            return false;
        }

        _due.Enqueue(reads);
        return true;
    }

    /// <summary>
    /// Runs the queued reads and delivers their answers, unless the store is in the middle of a batch of commands. This is the last step of
    /// handling each message. Returns false if a long query has kept this thread, so that another one runs the mailbox now.
    /// </summary>
    public bool RunDue()
    {
        while (_due.TryPeek(out PendingRead[]? reads) && (machine.HasFailed || Store is { IsInBatch: false }))
        {
            while (_nextInBatch < reads.Length)
            {
                PendingRead read = reads[_nextInBatch];
                _nextInBatch++;
                if (!Run(read))
                {
                    return false;
                }
            }

            _nextInBatch = 0;
            ClientAnswers.Deliver(_due.Dequeue(), context.Link.Gate.Clients);
            stored.Check();
        }

        if (_waiting.Count > 0)
        {
            _retryTimer ??= TimeProvider.System.CreateTimer(
                static self => ((MachineMailbox)self!).Tell(new RetryQueries()), context.Self, RetryInterval, Timeout.InfiniteTimeSpan);
        }

        return true;
    }

    /// <summary>
    /// Forgets the background queries that have ended, and queues the waiting ones that may run now or whose caller has gone. Called when a
    /// long query has ended, and by a timer, since capacity may also be freed by other streams.
    /// </summary>
    public void Retry()
    {
        _retryTimer?.Dispose();
        _retryTimer = null;
        _background.RemoveAll(static query => query.HasEnded);
        _waiting.RemoveAll(waiting =>
        {
            bool isDue = waiting.Read.IsCallerGone || !MustWait(waiting.Profile);
            if (isDue)
            {
                _due.Enqueue([waiting.Read]);
            }

            return isDue;
        });
    }

    /// <summary>
    /// Fails all queued, waiting and running reads, because the stream has stopped. The answers that the current batch already has are
    /// delivered.
    /// </summary>
    public void Abandon()
    {
        _retryTimer?.Dispose();
        IEnumerable<PendingRead> open = _due.SelectMany(static reads => reads)
            .Concat(_waiting.Select(static waiting => waiting.Read))
            .Concat(_background.Select(static query => query.Read));
        foreach (PendingRead read in open)
        {
            read.Abandon("the stream has stopped", RefusalCode.Stopping);
        }

        if (_due.TryDequeue(out PendingRead[]? partlyAnswered))
        {
            ClientAnswers.Deliver(partlyAnswered, context.Link.Gate.Clients);
        }
    }

    /// <summary>
    /// Opens a read view of the store for a query, so that it can run concurrently with commands. Returns null on success, and otherwise
    /// the reason: too many views, or no connection.
    /// </summary>
    public string? TryOpenView(StoreQuery query)
    {
        string whyNot = "too many long queries are running";
        try
        {
            int openViews = Interlocked.Increment(ref _openViewsInProcess);
            if (openViews <= MaxWithReserve && _background.Count < 2 * MaxPerMember)
            {
                query.View = Store!.OpenView(query);
                return null;
            }
        }
        catch (Exception e)
        {
            whyNot = $"no read connection could be opened: {e.FullMessage()}";
        }

        Interlocked.Decrement(ref _openViewsInProcess);
        return whyNot;
    }

    /// <summary>
    /// Called when a query on the mailbox's thread has turned out long and has switched to a read view. The query keeps this thread, and
    /// the mailbox continues on another.
    /// </summary>
    public void OnMoved(StoreQuery query)
    {
        MarkAsBackground(query);
        context.Self.ContinueElsewhere(new RetryQueries());
    }

    /// <summary>Closes the query's read view, if it has one, and frees its place in the process's limit.</summary>
    private static void CloseView(StoreQuery query)
    {
        if (query.View is { } view)
        {
            view.Dispose();
            query.View = null;
            Interlocked.Decrement(ref _openViewsInProcess);
        }
    }

    /// <summary>
    /// Runs one read, starts it on a thread of its own, or puts it on the waiting list. Reads that need no handler are answered directly.
    /// Returns false if the query has kept this thread, so that another one runs the mailbox now.
    /// </summary>
    private bool Run(PendingRead read)
    {
        if (machine.HasFailed || read.IsCallerGone || read.IsBarrier || read.Request.Span.SequenceEqual(ObjectCodec.SchemaQuery.Span))
        {
            QueryRunner.RunPlain(machine, read);
            return true;
        }

        machine.Calls.Begin(read);
        object request;
        QueryProfile profile;
        try
        {
            request = read.OfOperator ?? machine.Typed!.DecodeQuery(read.Request);
            profile = QueryProfile.For(machine.Typed!.MachineType, request);
        }
        catch (Exception)
        {
            // It fails there again, and is answered like any other query that cannot be decoded.
            QueryRunner.RunPlain(machine, read);
            return true;
        }

        if (MustWait(profile))
        {
            read.LastReason = "the query timed out while it waited for other long queries";
            _waiting.Add((read, profile));
            return true;
        }

        StoreQuery query = _spare ??= new StoreQuery(this, machine);
        query.Begin(read, profile);
        if (!read.TryStart())
        {
            return true;
        }

        if (PrefersOwnThread(profile) && HasCapacity(profile) && TryStartOnOwnThread(query, request!))
        {
            return true;
        }

        return RunOnMailboxThread(query, request!);
    }

    /// <summary>
    /// True if a query of this type should start on a thread of its own: it is not known to be short, and is safe to run concurrently with
    /// commands.
    /// </summary>
    private bool PrefersOwnThread(QueryProfile profile) => !profile.IsExpectedShort && profile.WhyInTurn is null && HasThreads;

    /// <summary>
    /// True if a query of this type must not start yet. It waits while a background query uses the same mutable fields. If it would get a
    /// thread of its own, it also waits for a background query that has only just started, and, if known to be long, until the store can
    /// open another read view. If the limits allow no more background queries, it waits only if its type last ran very long or is running
    /// already; otherwise it runs on the mailbox's thread.
    /// </summary>
    private bool MustWait(QueryProfile profile)
    {
        foreach (StoreQuery other in _background)
        {
            // A burst of queries that turn out short takes one connection, whose descriptor SQLite keeps, and not one each.
            if (profile.SharesFieldsWith(other.Profile) || (PrefersOwnThread(profile) && other.Elapsed < RetryInterval))
            {
                return true;
            }
        }

        if (!PrefersOwnThread(profile))
        {
            return false;
        }

        if (HasCapacity(profile))
        {
            return profile.LastRun > QueryProfile.Long && !IsStoreReady();
        }

        // A query that is merely new, or was slowed down by a pause, does not wait for the long queries of other types.
        return profile.LastRun > StoreQuery.RefuseAfter || CountInBackground(profile) > 0;
    }

    /// <summary>Returns how many queries of this type run on threads of their own in this member.</summary>
    private int CountInBackground(QueryProfile profile) => _background.Count(query => query.Profile == profile);

    /// <summary>
    /// True if the limits of the process, the member and the query's type allow another background query. Half of the process's limit is
    /// kept for members that have none yet.
    /// </summary>
    private bool HasCapacity(QueryProfile profile)
    {
        int limitInProcess = _background.Count == 0 ? MaxInProcess : MaxInProcess / 2;
        return Volatile.Read(ref _openViewsInProcess) < limitInProcess
            && _background.Count < MaxPerMember
            && CountInBackground(profile) < MaxPerQueryType;
    }

    /// <summary>
    /// True if a long query may open a read view now. False while the store catches up on work that earlier views have held up, and if the
    /// store has just failed but the state machine is not stopped yet.
    /// </summary>
    private bool IsStoreReady()
    {
        try
        {
            return Store is not { IsInBatch: false } store || store.PrepareForView();
        }
        catch (Exception)
        {
            // The store has recorded its failure, which stops the member after the next message.
            return machine.HasFailed;
        }
    }

    /// <summary>
    /// Opens a read view and runs the query on a new thread. Returns false if no view is available. If the thread cannot be started, the
    /// query fails with a retryable error.
    /// </summary>
    private bool TryStartOnOwnThread(StoreQuery query, object request)
    {
        if (TryOpenView(query) is not null)
        {
            return false;
        }

        MarkAsBackground(query);
        try
        {
            new Thread(RunOnOwnThread) { IsBackground = true, Name = "raft-query" }.UnsafeStart();
        }
        catch (OutOfMemoryException)
        {
            EndInBackground(query, new ReadFailed("no thread could be started for the query", NodeId.None, CanRetry: true));
        }

        return true;

        void RunOnOwnThread()
        {
            query.View!.Enter();
            EndInBackground(query, query.Run(request));
        }
    }

    /// <summary>
    /// Runs a query on this thread while commands wait, and answers it. Returns false if it turned out long and the mailbox has moved to
    /// another thread meanwhile. A slow query that can never leave the mailbox's thread is logged once.
    /// </summary>
    private bool RunOnMailboxThread(StoreQuery query, object request)
    {
        IQueryStore store = Store!;
        store.BeginQuery(query);
        ReadAnswer answer = query.Run(request);
        if (query.IsBeside)
        {
            EndInBackground(query, answer);
            return false;
        }

        store.EndQuery();
        CloseView(query);
        query.Complete(answer);
        if (query.Profile.WhyInTurn is { } why && HasThreads && query.Elapsed > ReportAfter && query.Profile.TryReport())
        {
            StoreQueryLogLines.DelaysCommands(context.Log, context.Id, context.NodeId, query.Profile.Type.Name, why);
        }

        return true;
    }

    /// <summary>
    /// Records that a query runs concurrently with the mailbox from now on. Its object is therefore not reused for the next query.
    /// </summary>
    private void MarkAsBackground(StoreQuery query)
    {
        query.IsBeside = true;
        _spare = null;
        _background.Add(query);
    }

    /// <summary>
    /// Finishes a background query, on its own thread: closes its view, tells the mailbox that waiting queries may run, and answers the
    /// caller.
    /// </summary>
    private void EndInBackground(StoreQuery query, ReadAnswer answer)
    {
        CloseView(query);
        query.HasEnded = true;
        context.Self.Tell(new RetryQueries());
        query.Read.Answer(answer);
    }
}
