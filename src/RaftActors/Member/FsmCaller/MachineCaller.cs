using Akka.Actor;
using RaftActors.Features.Machines;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Members.Snapshots;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// The only caller of a stream's user code: in order, one call at a time, on its own dispatcher. It passes each message to the part that
/// owns the state for it.
/// </summary>
internal sealed class MachineCaller
{
    private readonly CallerContext _context;
    private readonly GuardedMachine _machine;
    private readonly MachineFeatures _features;
    private readonly AppliedSessions _sessions;
    private readonly StoredState _stored;
    private readonly CommandRunner _commands;
    private readonly MigrationRunner _migrations;
    private readonly QueryRunner _queries;
    private readonly MachineSnapshots _snapshots;
    private readonly StatePurge _purge;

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
        _features.Migrations = _migrations = new MigrationRunner(_context, _machine, _features, _stored, _commands);
        _snapshots = new MachineSnapshots(_context, _machine, _features, _sessions, _stored);
        _purge = new StatePurge(_context, _machine, _features, _stored);
        _machine.Failed += _queries.RunHeld;
        _machine.MigrationClosed += _migrations.OnClosed;
        context.Self.Crashes?.Attach(context, () => _features.State.Machine.Code);
    }

    /// <summary>The kind of call that a message counts as, until a part names another. A task is a step of loading a snapshot.</summary>
    public static MachineCallKind KindOf(object message) => message switch
    {
        CreateStateMachine => MachineCallKind.Creation,
        CaptureSnapshot or RestoreSnapshot or Task => MachineCallKind.Snapshot,
        OpenStore or CheckStore or PendingStatePurge or StatePurge.Ran => MachineCallKind.Store,
        _ => MachineCallKind.Callback,
    };

    /// <summary>True if the call runs in the storage engine, and not in the application's code. Thread-safe.</summary>
    public bool IsInStore(MachineCall call) => _machine.Store is not null && call.Kind is MachineCallKind.Store or MachineCallKind.Snapshot;

    /// <inheritdoc cref="GuardedMachine.Release"/>
    public void Release()
    {
        _migrations.CloseStandIn();
        _context.Self.Crashes?.Abandon();
        _machine.Release();
    }

    public void End()
    {
        _migrations.CloseStandIn();
        _stored.CommitHeld();
        _stored.WriteDeferred();
        _machine.Shutdown("the stream stops", null);
        _queries.AbandonHeld();
        _context.Self.Crashes?.End();
    }

    public void Receive(object message)
    {
        try
        {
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

    /// <inheritdoc cref="StoreQueries.RunDue"/>
    public bool RunDueQueries() => _queries.OfStore?.RunDue() ?? true;

    private void Create()
    {
        _machine.Create();
        _features.Start();
        _context.Node.Tell(new StateMachineReady(_features.State.Traits, _machine.Typed));
    }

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
                Complete(status.Request);
                break;
            case MachineRequest request:
                request.Run(_features.State);
                break;
            case CaptureSnapshot capture:
                _context.Node.Tell(_snapshots.Capture(capture));
                break;
            case RestoreSnapshot restore:
                _machine.Replays.BeforeChange();
                Restore(restore);
                break;
            case CreateStateMachine:
                _machine.Call(_ => Create(), "the state machine could not be created");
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
                Deliver(received);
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

    private void Restore(RestoreSnapshot restore) => _context.Self.RunTask(async () =>
    {
        await _snapshots.RestoreAsync(restore).ConfigureAwait(true);
        _queries.RunHeld();
    });

    private void Deliver(UserMessageReceived received)
    {
        _machine.Observer.Call(o => o.OnMessage(received.From, received.Data));
        received.Room.Release(received.Data.Length);
        _context.Events.Publish(new StreamMessageReceived(_context.Id, _context.NodeId, received.From, received.Data));
    }

    private void Complete(PendingStatus request)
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
