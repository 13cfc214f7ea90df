using Akka.Actor;
using RaftActors.Features.Machines;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Members.Snapshots;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// Handles the messages that the <c>NodeActor</c> sends to one stream's state machine, and passes each to the part that owns the state for
/// it. The <see cref="MachineMailbox"/> calls it in order, one message at a time, on the state machine's dispatcher. The state machine and
/// the observer are called only through these parts.
/// </summary>
internal sealed class MachineCaller
{
    /// <summary>The stream's link, clock, log, node actor and mailbox, which all parts share.</summary>
    private readonly CallerContext _context;

    /// <summary>The application's state machine, with its applied index and its apply mode.</summary>
    private readonly GuardedMachine _machine;

    /// <summary>The features' share of the replicated state, such as versions, timers and idempotency keys.</summary>
    private readonly MachineFeatures _features;

    /// <summary>The replicated table of client sessions, which detects repeated commands.</summary>
    private readonly AppliedSessions _sessions;

    /// <summary>Opens and commits the transactions of a state on disk. It has nothing to do for a state in memory.</summary>
    private readonly StoredState _stored;

    /// <summary>Applies committed entries, and answers their clients.</summary>
    private readonly CommandRunner _commands;

    /// <summary>
    /// Runs the application's migrations to a new version. While one that ran in advance awaits its log entry, this part sees each message
    /// first, to decide whether the result is kept or undone.
    /// </summary>
    private readonly MigrationRunner _migrations;

    /// <summary>Holds reads until their index is applied, and then runs them.</summary>
    private readonly QueryRunner _queries;

    /// <summary>Captures and loads the state machine's snapshots.</summary>
    private readonly MachineSnapshots _snapshots;

    /// <summary>Does the state machine's part of an operator's purge of deleted data, in short steps between batches.</summary>
    private readonly StatePurge _purge;

    /// <summary>
    /// Creates and connects the parts. The state machine itself is created later, by the <see cref="CreateStateMachine"/> message.
    /// </summary>
    public MachineCaller(CallerContext context, NodeEnvironment environment, IScheduler scheduler)
    {
        _context = context;
        _machine = new GuardedMachine(_context, new ObserverCalls(context.Link.Definition, context.Log, scheduler, context.Self.Calls));
        _features = new MachineFeatures(
            _context, _machine, (entry, wasBegun) => _commands!.Try(entry, wasBegun), end => _commands!.EndPause(end));
        _sessions = new AppliedSessions(_context.Node, environment.Results, environment.WatcherOf?.Invoke(context.Link));
        _stored = new StoredState(_context, _machine, _features, _sessions, scheduler);
        _queries = new QueryRunner(_context, _machine, _stored);
        _commands = new CommandRunner(_context, _machine, _features, _sessions, _stored, _queries, environment.Settings.PublishCommits);
        _migrations = new MigrationRunner(_context, _machine, _features, _stored, _commands);
        _features.Migrations = _migrations;
        _snapshots = new MachineSnapshots(_context, _machine, _features, _sessions, _stored);
        _purge = new StatePurge(_context, _machine, _features, _stored);
        _machine.Failed += _queries.RunHeld;
        _machine.MigrationClosed += _migrations.OnClosed;
        context.Self.Crashes?.Attach(context, () => _features.State.Machine.Code);
    }

    /// <summary>
    /// Classifies a message for the <see cref="CallbackWatch"/>, which reports calls that take long or hang. The kind holds until a part
    /// names a more specific one. A <see cref="Task"/> is a continuation of loading a snapshot.
    /// </summary>
    public static MachineCallKind KindOf(object message) => message switch
    {
        CreateStateMachine => MachineCallKind.Creation,
        CaptureSnapshot or RestoreSnapshot or Task => MachineCallKind.Snapshot,
        OpenStore or CheckStore or PendingStatePurge or StatePurge.Ran => MachineCallKind.Store,
        _ => MachineCallKind.Callback,
    };

    /// <summary>
    /// True if the call runs in the storage engine, and not in the application's code. If such a call hangs, the store cannot be closed.
    /// Thread-safe.
    /// </summary>
    public bool IsInStore(MachineCall call) => _machine.Store is not null && call.Kind is MachineCallKind.Store or MachineCallKind.Snapshot;

    /// <summary>
    /// Frees the resources of a state machine that was abandoned in a call, so that a new instance can open the store. The state machine
    /// gets no last calls. This may run on another thread while that call still hangs.
    /// </summary>
    public void Release()
    {
        _migrations.CloseStandIn();
        _context.Self.Crashes?.Abandon();
        _machine.Release();
    }

    /// <summary>
    /// Shuts down in order, as the mailbox's last message: commits the store's open transaction, makes the state machine's final callbacks
    /// such as <c>OnShutdown</c>, fails the reads that still wait, and records that the member has not crashed.
    /// </summary>
    public void End()
    {
        _migrations.CloseStandIn();
        _stored.CommitHeld();
        _stored.WriteDeferred();
        _machine.Shutdown("the stream stops", null);
        _queries.AbandonHeld();
        _context.Self.Crashes?.End();
    }

    /// <summary>
    /// Handles one message from the mailbox, and then reports the features' effects to the node. A failure of the store stops the state
    /// machine. A callback that has blocked on a request to its own stream is logged.
    /// </summary>
    public void Receive(object message)
    {
        try
        {
            // Only further entries may join a store's open transaction. Any other message has to find the state committed.
            if (message is not ApplyRuns)
            {
                _stored.CommitHeld();
            }

            if (!_migrations.TryTake(message))
            {
                Handle(message);
            }

            _stored.Check();
            _features.Report();
        }
        catch (StoreFailedException e)
        {
            _machine.Fail("nothing more can be applied", e);
        }

        if (_machine.Calls.HasBlocked)
        {
            ReplicaLogLines.CallbackBlocked(_context.Log, _context.Id, _context.NodeId, CallbackWatch.Mistake);
        }
    }

    /// <summary>
    /// Runs the queries of a state on disk that are ready; the mailbox calls this after each message. Returns false if a query took so long
    /// that the mailbox has continued on another thread, so that this thread must stop running it.
    /// </summary>
    public bool RunDueQueries() => _queries.OfStore?.RunDue() ?? true;

    /// <summary>
    /// Has the application's factory create the state machine, sets up the features, and tells the node that it is ready.
    /// </summary>
    private void CreateMachine()
    {
        _machine.Create();
        _features.Start();
        _context.Node.Tell(new StateMachineReady(_features.State.Traits, _machine.Typed));
    }

    /// <summary>
    /// Dispatches a message to the part that is responsible for it. The mailbox delivers only what the current mode accepts.
    /// </summary>
    private void Handle(object message)
    {
        Invariant.That(_machine.Mode.Takes(message), $"{message.GetType().Name} was delivered in the state {_machine.Mode.State}.");
        switch (message)
        {
            case ApplyRuns apply:
                _machine.Replays.BeforeChange();
                _commands.Apply(apply.Runs);
                break;
            case ReplayFromSnapshot start:
                _context.Self.RunTask(() => _commands.Rewind.StartFromAsync(start));
                break;
            case ReplayEntries entries:
                _commands.Rewind.Replay(entries);
                break;
            case RunReads reads:
                _queries.Submit(reads);
                break;
            case RetryQueries:
                _queries.OfStore!.Retry();
                break;
            case CompleteStatus status:
                AnswerStatus(status.Request);
                break;
            case MachineRequest request:
                request.Run(_features.State);
                break;
            case CaptureSnapshot capture:
                _context.Node.Tell(_snapshots.Capture(capture));
                break;
            case RestoreSnapshot restore:
                _machine.Replays.BeforeChange();
                StartRestore(restore);
                break;
            case CreateStateMachine:
                _machine.Call(_ => CreateMachine(), "the state machine could not be created");
                break;
            case OpenStore open:
                _stored.Open(open);
                break;
            case CheckStore:
                // Receive commits and checks the store around each message.
                break;
            case PendingStoreSurvey survey:
                _purge.Take(survey);
                break;
            case PendingStatePurge purge:
                _purge.Take(purge);
                break;
            case StatePurge.Ran ran:
                _purge.Take(ran);
                break;
            case RoleNotice notice:
                _machine.ChangeRole(notice);
                break;
            case UserMessageReceived received:
                DeliverUserMessage(received);
                break;
            case TellObserver tell:
                _machine.Observer.Call(tell.Call);
                break;
            case ShutdownStateMachine shutdown:
                _stored.WriteDeferred();
                _machine.Shutdown(shutdown.Reason, shutdown.Failure);
                _context.Self.Stop();
                break;
            default:
                throw new RaftActorsException($"The message {message.GetType().Name} is not supported.");
        }
    }

    /// <summary>
    /// Starts loading a snapshot, and afterwards runs the reads that were waiting for an index that it covers. The mailbox delivers no
    /// other message until then.
    /// </summary>
    private void StartRestore(RestoreSnapshot restore) => _context.Self.RunTask(async () =>
    {
        await _snapshots.RestoreAsync(restore).ConfigureAwait(true);
        _queries.RunHeld();
    });

    /// <summary>
    /// Passes a message from a peer's application to the observer and the event stream, and frees its bytes in the receive budget.
    /// </summary>
    private void DeliverUserMessage(UserMessageReceived received)
    {
        _machine.Observer.Call(o => o.OnMessage(received.From, received.Data));
        received.Room.Release(received.Data.Length);
        _context.Events.Publish(new StreamMessageReceived(_context.Id, _context.NodeId, received.From, received.Data));
    }

    /// <summary>
    /// Adds the state machine's figures to the status that the node has prepared, and answers the request. The hash is computed only if it
    /// was asked for and the state may be read, and is otherwise 0.
    /// </summary>
    private void AnswerStatus(PendingStatus request)
    {
        if (request.SoFar is { } status)
        {
            request.Answer(status with
            {
                AppliedIndex = _machine.Applied,
                StateHash = request.ComputesHash && _machine.Mode.MayRead ? _queries.HashFor(request) : 0,
                Sessions = _sessions.Table.Count,
                Timers = _features.State.TimerUsage(),
                Keys = _features.State.KeyUsage(_context.Clock.Date.UtcTicks),
            });
        }
    }
}
