using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.FsmCaller.Inspection;
using RaftActors.Internal.Members.FsmCaller.Stores;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// Decides where the queries of an <see cref="IQueryStore"/> run. One that is expected to be short runs in turn with the commands. If it
/// is long after all, it keeps its thread, and the mailbox continues on another. Any other query gets a thread of its own.
/// </summary>
internal sealed class StoreQueries(CallerContext context, GuardedMachine machine, StoredState stored)
{
    // Each long query takes a thread and two file descriptors. One that is already running cannot wait, so there is a reserve for those.
    private const int MaxOfType = 4;
    private const int MaxInMember = 8;
    private const int MaxInProcess = 32;
    private const int MaxWithReserve = 48;

    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan ReportAfter = TimeSpan.FromSeconds(1);
    private static int _inProcess;

    private readonly Queue<PendingRead[]> _due = [];
    private readonly List<(PendingRead Read, QueryProfile Profile)> _waiting = [];
    private readonly List<StoreQuery> _beside = [];
    private int _next;
    private StoreQuery? _spare;
    private ITimer? _retry;

    public bool HasThreads => machine.Typed!.MayUseThreads;

    public bool HasDue => _due.Count > 0;

    private IQueryStore? Store => machine.Store?.Queries;

    /// <summary>Takes reads whose index is applied, if the store is of that kind. Any later state is as good for them.</summary>
    public bool TryAdd(PendingRead[] reads)
    {
        if (Store is null || machine.HasFailed)
        {
            return false;
        }

        _due.Enqueue(reads);
        return true;
    }

    /// <summary>The last step of each message. False if this thread no longer runs the mailbox.</summary>
    public bool RunDue()
    {
        while (_due.TryPeek(out PendingRead[]? reads) && (machine.HasFailed || Store is { IsInBatch: false }))
        {
            while (_next < reads.Length)
            {
                if (!Run(reads[_next++]))
                {
                    return false;
                }
            }

            _next = 0;
            ClientAnswers.Deliver(_due.Dequeue(), context.Link.Gate.Clients);
            stored.Check();
        }

        if (_waiting.Count > 0)
        {
            _retry ??= TimeProvider.System.CreateTimer(
                static self => ((MachineMailbox)self!).Tell(new RetryQueries()), context.Self, RetryInterval, Timeout.InfiniteTimeSpan);
        }

        return true;
    }

    /// <summary>A long query has ended, here or perhaps in another stream.</summary>
    public void Retry()
    {
        _retry?.Dispose();
        _retry = null;
        _beside.RemoveAll(static query => query.HasEnded);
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

    public void Abandon()
    {
        _retry?.Dispose();
        foreach (PendingRead read in _due.SelectMany(r => r).Concat(_waiting.Select(w => w.Read)).Concat(_beside.Select(q => q.Read)))
        {
            read.Abandon("the stream has stopped", RefusalCode.Stopping);
        }

        if (_due.TryDequeue(out PendingRead[]? partlyAnswered))
        {
            ClientAnswers.Deliver(partlyAnswered, context.Link.Gate.Clients);
        }
    }

    /// <summary>Returns why not; null if the query has its view.</summary>
    public string? TryOpenView(StoreQuery query)
    {
        string whyNot = "too many long queries are running";
        try
        {
            if (Interlocked.Increment(ref _inProcess) <= MaxWithReserve && _beside.Count < 2 * MaxInMember)
            {
                query.View = Store!.OpenView(query);
                return null;
            }
        }
        catch (Exception e)
        {
            whyNot = $"no read connection could be opened: {e.FullMessage()}";
        }

        Interlocked.Decrement(ref _inProcess);
        return whyNot;
    }

    public void OnMoved(StoreQuery query)
    {
        SetAside(query);
        context.Self.ContinueElsewhere(new RetryQueries());
    }

    private static void CloseView(StoreQuery query)
    {
        if (query.View is { } view)
        {
            view.Dispose();
            query.View = null;
            Interlocked.Decrement(ref _inProcess);
        }
    }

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
        return !read.TryStart() || (StartsBeside(profile) && HasCapacity(profile) && TryStartBeside(query, request!))
            || RunInTurn(query, request!);
    }

    private bool StartsBeside(QueryProfile profile) => !profile.IsExpectedShort && profile.WhyInTurn is null && HasThreads;

    private bool MustWait(QueryProfile profile)
    {
        foreach (StoreQuery other in _beside)
        {
            // A burst of queries that turn out short takes one connection, whose descriptor SQLite keeps, and not one each.
            if (profile.SharesFieldsWith(other.Profile) || (StartsBeside(profile) && other.Elapsed < RetryInterval))
            {
                return true;
            }
        }

        // A query that is merely new, or was slowed down by a pause, does not wait for the reports of others.
        return StartsBeside(profile) && (HasCapacity(profile)
            ? profile.LastRun > QueryProfile.Long && !IsStoreReady()
            : profile.LastRun > StoreQuery.RefuseAfter || CountOf(profile) > 0);
    }

    private int CountOf(QueryProfile profile) => _beside.Count(query => query.Profile == profile);

    // Half of the capacity is for members that have no long query yet.
    private bool HasCapacity(QueryProfile profile) => Volatile.Read(ref _inProcess) < MaxInProcess / (_beside.Count == 0 ? 1 : 2)
        && _beside.Count < MaxInMember && CountOf(profile) < MaxOfType;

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

    private bool TryStartBeside(StoreQuery query, object request)
    {
        if (TryOpenView(query) is not null)
        {
            return false;
        }

        SetAside(query);
        try
        {
            new Thread(RunBeside) { IsBackground = true, Name = "raft-query" }.UnsafeStart();
        }
        catch (OutOfMemoryException)
        {
            EndBeside(query, new ReadFailed("no thread could be started for the query", NodeId.None, CanRetry: true));
        }

        return true;

        void RunBeside()
        {
            query.View!.Enter();
            EndBeside(query, query.Run(request));
        }
    }

    private bool RunInTurn(StoreQuery query, object request)
    {
        IQueryStore store = Store!;
        store.BeginQuery(query);
        ReadAnswer answer = query.Run(request);
        if (query.IsBeside)
        {
            EndBeside(query, answer);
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

    private void SetAside(StoreQuery query)
    {
        (query.IsBeside, _spare) = (true, null);
        _beside.Add(query);
    }

    private void EndBeside(StoreQuery query, ReadAnswer answer)
    {
        CloseView(query);
        query.HasEnded = true;
        context.Self.Tell(new RetryQueries());
        query.Read.Answer(answer);
    }
}
