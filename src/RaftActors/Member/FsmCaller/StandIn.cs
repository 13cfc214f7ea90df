using RaftActors.Features.Readers;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Client.Readers;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.FsmCaller.Inspection;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Members.FsmCaller.Typed;
using RaftActors.Internal.Values;
using RaftActors.Threads;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// Answers reads during a migration, one at a time on another thread, from the state before it: the committed content of a store, or a copy
/// of a state in memory in a second instance of the state machine. A read that it cannot answer waits in the mailbox. Thread-safe.
/// </summary>
internal sealed class StandIn : IRunningQuery
{
    private readonly CallerContext _context;
    private readonly GuardedMachine _guarded;
    private readonly ITypedMachine _machine;
    private readonly IMigrationStore? _store;
    private readonly LogIndex _applied;
    private readonly NodeId _leader;
    private readonly FinalizedForm? _form;
    private readonly ReadOnlyMemory<byte> _schema;
    private readonly EmittedEvents? _eventsInMemory;
    private readonly Lock _gate = new();

    // Messages for the state machine: an EventsRequest, or RunReads with one read.
    private readonly Queue<object> _reads = new();
    private bool _isRunning;
    private volatile bool _isClosed;
    private volatile bool _isUnable;

    // These belong to whichever thread is answering.
    private object? _state;
    private QueryTarget? _second;
    private IStoreView? _view;
    private PendingRead? _current;

    private StandIn(CallerContext context, GuardedMachine machine, IMigrationStore? store, object? state)
    {
        (_context, _guarded, _machine, _store, _state) = (context, machine, machine.Typed!, store, state);
        (_applied, _leader) = (machine.Applied, machine.Leadership.Now.Leader);
        (_form, _schema) = (_machine.Finalized.Form, _machine.Finalized.Rules.Schema.AsMemory());
        _eventsInMemory = store is null ? _machine.Tables.Get<ReaderTable>().Events.Copy() : null;
    }

    /// <summary>False once it is known that queries have to wait for the migration.</summary>
    public bool CanAnswer => !_isUnable;

    /// <summary>Before the migration, in turn with the commands. Null if the state can be neither viewed nor copied.</summary>
    /// <param name="context">The caller's.</param>
    /// <param name="machine">The state machine.</param>
    /// <param name="isOnlyRead">Its state is in memory, and the migration does not change it.</param>
    public static StandIn? Prepare(CallerContext context, GuardedMachine machine, bool isOnlyRead)
    {
        try
        {
            using CallbackWatch.Scope call = machine.Calls.During(MachineCallKind.Migration);
            if (!isOnlyRead && machine.Store is null
                && machine.Replays.Origin?.FindResetByConstructor(machine.Typed!.Application) is { } reset)
            {
                throw new RaftActorsException($"The constructor of a second instance would change {reset} of the first.");
            }

            return isOnlyRead ? new StandIn(context, machine, null, null) { _second = machine.Typed!.TargetFor(machine.Typed.Application) }
                : machine.Store?.Queries is IMigrationStore store ? new StandIn(context, machine, store, null)
                : machine is { Store: null, Typed: { } typed } && typed.Memory.CopyState() is { } state
                    ? new StandIn(context, machine, null, state)
                : null;
        }
        catch (Exception e) when (!machine.Calls.IsAbandoned)
        {
            MigrationLogLines.ReadsWait(context.Log, e, context.Id, context.NodeId);
            return null;
        }
    }

    /// <summary>Takes reads for which no entry up to that index has changed the state.</summary>
    public void Take(LogIndex index, PendingRead[] reads) => Array.ForEach(reads, read => Enqueue(new RunReads(index, [read])));

    public void Take(EventsRequest request) => Enqueue(request);

    /// <summary>The reads that have not begun go to the state machine.</summary>
    public void Close()
    {
        _isClosed = true;
        while (Next(endsRun: false) is { } read)
        {
            _context.Self.Tell(read);
        }

        if (Volatile.Read(ref _second) is not null)
        {
            Start();
        }
    }

    bool IRunningQuery.MustStop(bool seemsEndless) => _current is { IsCallerGone: true } || (seemsEndless && !_machine.MayUseThreads);

    IStoreView? IRunningQuery.TryBeginMove() => null;

    void IRunningQuery.OnMoved()
    {
    }

    private static bool IsOpenedByEngine(Type machine, IMigrationStore store) =>
        machine.GetInterfaceMap(typeof(IStateOnDisk)).TargetMethods.All(method => method.Module == store.GetType().Module);

    private void Enqueue(object read)
    {
        lock (_gate)
        {
            // A query that never ends must not let the reads that have timed out pile up.
            while (_reads.TryPeek(out object? oldest)
                && oldest is RunReads { Reads: [{ IsAnswered: true }] } or EventsRequest { IsAnswered: true })
            {
                _reads.Dequeue();
            }

            _reads.Enqueue(read);
        }

        Start();
    }

    private void Start()
    {
        lock (_gate)
        {
            if (_isRunning)
            {
                return;
            }

            _isRunning = true;
        }

        if (_machine.MayUseThreads)
        {
            _ = OwnThread.Run(Run);
        }
        else
        {
            _context.Self.RunBeside(Run);
        }
    }

    private object? Next(bool endsRun)
    {
        lock (_gate)
        {
            if (_reads.TryDequeue(out object? next))
            {
                return next;
            }

            _isRunning &= !endsRun;
            return null;
        }
    }

    private void Run()
    {
        while ((Next(endsRun: false) ?? Idle()) is { } next)
        {
            if (!(next is EventsRequest events ? TryServe(events) : TryServe((RunReads)next)))
            {
                _context.Self.Tell(next);
            }
        }

        if (_isClosed && Volatile.Read(ref _second) is not null)
        {
            Start();
        }
    }

    /// <summary>Frees what this thread holds, before another may take over. Returns a read that has arrived meanwhile.</summary>
    private object? Idle()
    {
        CloseView();
        if (_isClosed && Interlocked.Exchange(ref _second, null) is { } second)
        {
            try
            {
                second.OnShutdown();
            }
            catch (Exception e)
            {
                LogLines.ShutdownFailed(_context.Log, e, _context.Id, _context.NodeId);
            }
        }

        return Next(endsRun: true);
    }

    private bool TryServe(RunReads one)
    {
        PendingRead read = one.Reads[0];
        if (_isClosed || TryAnswer(read, LogIndex.Max(one.Index, _applied)) is not { } answer)
        {
            return read.IsCallerGone;
        }

        read.Answer(answer);
        return true;
    }

    private bool TryServe(EventsRequest request)
    {
        _current = null;
        if (_isClosed || !TryOpenView())
        {
            return false;
        }

        request.Answer(() => _eventsInMemory ?? EventsInView());
        return true;
    }

    private EmittedEvents EventsInView()
    {
        EmittedEvents events = new();
        events.Open(new ViewRecords(_view!));
        return events;
    }

    private ReadAnswer? TryAnswer(PendingRead read, LogIndex index)
    {
        if (read.IsBarrier || read.Request.Span.SequenceEqual(ObjectCodec.SchemaQuery.Span))
        {
            return new ReadCompleted(read.IsBarrier ? default : _schema, index);
        }

        ReadAnswer? answer;
        try
        {
            _current = read;
            object query = read.OfOperator ?? _machine.DecodeQuery(read.Request);
            bool isShared = _store is null || QueryProfile.For(_machine.MachineType, query).UsesMutableData;
            bool mustWait = isShared && (query is OperatorQuery || !TryCreateSecond());
            answer = mustWait || !TryOpenView() || !read.TryStart() ? null : new ReadCompleted(
                isShared ? _second!.Answer(query!, _form) : _machine.Answer(query!, _form), index);
        }
        catch (Exception e)
        {
            answer = new ReadFailed($"the query failed: {e.FullMessage()}", _leader, CanRetry: false);
        }

        if (_view?.Failure is not { } failure)
        {
            // Commands may be changing an instance that was only shared.
            return _isClosed && _second is { IsShared: true } ? null : answer;
        }

        // A handler that has caught the interruption returns a part of its result.
        CloseView();
        return new ReadFailed($"the query was interrupted: {failure.FullMessage()}", _leader, CanRetry: true);
    }

    private bool TryCreateSecond()
    {
        if (_second is null && !_isUnable)
        {
            try
            {
                Volatile.Write(ref _second, CreateSecond());
            }
            catch (Exception e)
            {
                _isUnable = true;
                MigrationLogLines.ReadsWait(_context.Log, e, _context.Id, _context.NodeId);
            }
        }

        return _second is not null;
    }

    private QueryTarget CreateSecond()
    {
        if (_store is not null && !IsOpenedByEngine(_machine.MachineType, _store))
        {
            throw new RaftActorsException("The class implements OpenStore itself, so only this instance is complete.");
        }

        (object? state, _state) = (_state, null);
        object second = _guarded.CreateAnother(out RaftActorsException? reuse);
        if (reuse is not null)
        {
            throw reuse;
        }

        if (state is not null)
        {
            // Loading would overwrite whatever the two objects share.
            if (_guarded.Replays.Origin!.FindShared(second) is { } shared)
            {
                throw new RaftActorsException($"A second {TypeNames.Display(second.GetType())} shares {shared} with the first.");
            }

            ((IObjectSnapshots)second).LoadObject(state);
        }

        return _machine.TargetFor(second);
    }

    private bool TryOpenView()
    {
        try
        {
            if (_store is not null && _view is null)
            {
                _view = _store.OpenViewBesideBatch(this);
                _view.Enter();
            }

            // The migration is committed only after the close, so a view that is older than that shows the state before it.
            return !_isClosed;
        }
        catch (Exception)
        {
            // Such as a lack of file descriptors. The state machine's own connection needs none.
            return false;
        }
    }

    private void CloseView()
    {
        _view?.Dispose();
        _view = null;
    }
}
