using Akka.Actor;
using Akka.Event;
using RaftActors.Configuration;
using RaftActors.Features.Machines;
using RaftActors.Internal.Clients;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Dispatch;
using RaftActors.Internal.NodeServices;
using RaftActors.Internal.Sessions;
using RaftActors.Internal.Snapshots;
using RaftActors.Internal.Stores;
using RaftActors.Internal.TypedMachines;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.StateMachine;

/// <summary>
/// The only caller of a stream's user code, in order, one call at a time, on its own dispatcher. An exception from the state machine puts it into an error state: from
/// then on nothing is applied and clients that wait are told so, but the node goes on voting and keeping the log.
/// </summary>
internal sealed partial class FsmCallerActor : UntypedActor
{
    private readonly StreamDefinition _definition;
    private readonly StreamSettings _settings;
    private readonly bool _publishCommits;
    private readonly ICoreWatcher? _watcher;
    private readonly ILoggingAdapter _log;
    private readonly ObserverCalls _observer;
    private readonly LeadershipCalls _leadership;
    private readonly ClientThreads _clients;
    private readonly RaftClock _clock;
    private readonly CallbackWatch _callbacks;
    private readonly List<RunReads> _held = [];
    private IStateMachine? _machine;
    private Exception? _failure;
    private LogIndex _applied;
    private LogIndex? _rolledBackTo;
    private bool _shutDown;

    public FsmCallerActor(StreamLink link, NodeEnvironment environment)
    {
        StreamDefinition definition = link.Definition;
        _watcher = environment.Watcher;
        _definition = definition;
        _settings = link.Settings;
        _log = StreamLog.Of(Context, definition);
        _clients = link.Gate.Clients;
        _publishCommits = environment.Settings.PublishCommits;
        _clock = environment.Clock;
        _callbacks = new CallbackWatch(link, environment.Clock);
        _observer = new ObserverCalls(definition, _log, Context.System.Scheduler);
        _leadership = new LeadershipCalls(definition.NodeId, _observer, link.Status.Leading, Context.System.EventStream);
    }

    public static Props Props(StreamLink link, NodeEnvironment environment) =>
        ActorProps.Of(() => new FsmCallerActor(link, environment)).WithDispatcher(link.Settings.StateMachineDispatcher);

    protected override void PreStart()
    {
        try
        {
            _machine = _definition.StateMachine() ?? throw new InvalidOperationException("StreamDefinition.StateMachine returned null.");
            ITypedMachine? typed = _machine as ITypedMachine;
            _store = typed?.Store;
            _features = new AppliedState(this, MachineDescription.Of(_machine), _settings.ToFeatureOptions(), typed?.Tables);
            Context.Parent.Tell(new StateMachineReady(_features.Traits, typed));
        }
        catch (Exception e)
        {
            Fail("the state machine could not be created", e);
        }
    }

    protected override void PostStop() => Shutdown("the stream stops", null);

    protected override void OnReceive(object message)
    {
        _callbacks.Enter();
        try
        {
            Handle(message);
            CheckStore();
            Report();
        }
        catch (StoreFailedException e)
        {
            Fail("nothing more can be applied", e);
        }
        finally
        {
            if (_callbacks.Leave())
            {
                ReplicaLogLines.CallbackBlocked(_log, _definition.Id, _definition.NodeId, CallbackWatch.Mistake);
            }
        }
    }

    private void Handle(object message)
    {
        switch (message)
        {
            case ApplyRuns apply:
                Apply(apply.Runs);
                break;
            case RunReads reads:
                if (MayRun(reads))
                {
                    Run(reads.Reads);
                }
                else
                {
                    ForgetExpiredReads();
                    _held.Add(reads);
                }

                break;
            case CompleteStatus status:
                Complete(status.Request);
                break;
            case MachineRequest request:
                request.Run(_features);
                break;
            case CaptureSnapshot capture:
                Capture(capture);
                break;
            case RestoreSnapshot restore:
                RunTask(() => RestoreAsync(restore));
                break;
            case OpenStore open:
                Open(open);
                break;
            case StoreSyncFailed:
                CheckStore();
                break;
            case RoleNotice notice:
                _leadership.Change(notice, CallMachine);
                break;
            case UserMessageReceived received:
                Deliver(received);
                break;
            case TellObserver tell:
                _observer.Call(tell.Call);
                break;
            case ShutdownStateMachine shutdown:
                Shutdown(shutdown.Reason, shutdown.Failure);
                Context.Stop(Self);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void Deliver(UserMessageReceived received)
    {
        _observer.Call(o => o.OnMessage(received.From, received.Data));
        received.Room.Release(received.Data.Length);
        Context.System.EventStream.Publish(new StreamMessageReceived(_definition.Id, _definition.NodeId, received.From, received.Data));
    }

    private void Apply(IReadOnlyList<ApplyRun> runs)
    {
        LogIndex before = _applied;
        BeginBatch();
        for (int i = 0; i < runs.Count; i++)
        {
            ApplyRun run = runs[i];
            ApplyWithPauses(run);
            if (_failure is not null)
            {
                run.Abandon("the entry is committed, but the state machine failed and its result is unknown", _rolledBackTo);
            }
        }

        CommitBatch();
        if (_applied == before)
        {
            return;
        }

        if (_sessionsChanged)
        {
            TellSessions();
        }

        _features.Publish();
        Report();
        Context.Parent.Tell(new RaftInput.Applied(_applied));
        if (_publishCommits)
        {
            Context.System.EventStream.Publish(new StreamEntriesCommitted(_definition.Id, _definition.NodeId, before.Next, _applied));
        }

        RunHeld();
    }

    private void Apply(ApplyRun run)
    {
        (int users, bool protocol, bool sessions) = Count(run);
        if ((users > 0 && !RequireSchema()) || !TryPassSessions(run, sessions, out SessionPass? pass))
        {
            return;
        }

        CommittedEntries? entries = EntriesOf(run, users, pass);
        try
        {
            CallApply(entries);
            if (entries?.RolledBackFrom is not null)
            {
                RollBack(run, entries, pass);
                return;
            }

            if (protocol)
            {
                if (!_features.Rules.TryApply(run.Batch))
                {
                    return;
                }

                // The entry that founds a state on disk follows, and comes here too.
                if (!LacksSchema)
                {
                    _leadership.Begin(_machine!, run.Batch.Term);
                }
            }

            if (run.Batch.IsMembership)
            {
                TellMembership(run);
            }
        }
        catch (Exception) when (entries?.RolledBackFrom is not null)
        {
            // It has said what does not count, and then thrown.
            RollBack(run, entries, pass);
            return;
        }
        catch (Exception e)
        {
            ApplyRun suspects = entries?.FailedAt is { } at ? run with { From = at, To = at } : run;
            Fail($"applying the entries {suspects.From} to {suspects.To} failed", e, suspects);
            return;
        }

        Applied(run, entries, pass);
    }

    private void CallApply(CommittedEntries? entries)
    {
        if (entries is not null)
        {
            entries.EffectiveVersion = Rules.Version;
            _machine!.Apply(entries);
            entries.IsOver = true;
        }
    }

    private void Applied(ApplyRun run, CommittedEntries? entries, SessionPass? pass)
    {
        _applied = run.To;
        NoteApplied(run.Batch);
        CompleteSessions(pass, run);
        if (entries is not null)
        {
            _observer.OnApplied(entries, _leadership.IsOwn(run.Batch));
            entries.IsAnswered = true;
        }

        if (run.Waiters is { } waiters)
        {
            _features.PublishUrgent();
            Report();
            Answer(run, waiters);
        }
    }

    private void Answer(ApplyRun run, PendingProposal[] waiters)
    {
        LogIndex first = run.Batch.FirstIndex;
        int from = (int)(run.From - first);
        int end = (int)(run.To - first) + 1;
        ClientAnswers.Commit(waiters, from, end, first, run.Batch.Term, _clients);
    }

    /// <summary>What stands before the cut is applied like everything else; the rest is committed and will be applied by nobody here.</summary>
    private void RollBack(ApplyRun run, CommittedEntries entries, SessionPass? pass)
    {
        LogIndex cut = entries.RolledBackFrom!.Value;
        if (cut > run.From)
        {
            ApplyRun kept = run with { To = cut.Previous };
            (int users, _, _) = Count(kept);
            Applied(kept, EntriesOf(kept, users, pass), pass);
        }

        _rolledBackTo = cut.Previous;
        string reason = $"the state machine rolled back the entries from {cut} on";
        run.Abandon($"{reason}: {entries.RollbackError!.Message}", _rolledBackTo);
        Fail(reason, entries.RollbackError, run with { From = cut, To = entries.FailedAt ?? run.To });
    }

    /// <summary>What the state machine and observers get of a run; null when nothing.</summary>
    private CommittedEntries? EntriesOf(ApplyRun run, int users, SessionPass? pass)
    {
        CommittedEntries? entries = pass is not null ? pass.Admitted(run, users)
            : users == 0 ? null
            : new CommittedEntries(run.Batch, run.From, run.To, users, run.Waiters, run.Batch.FirstIndex);
        return run.Skipped is null ? entries : WithoutSkipped(entries, run.Skipped);
    }

    private void TellMembership(ApplyRun run)
    {
        if (!MembershipCodec.TryDecode(run.Batch[run.From].Data.Span, out StreamMembership? membership))
        {
            return;
        }

        _machine!.OnMembershipCommitted(membership, run.From);
        _observer.Call(o => o.OnMembershipCommitted(membership, run.From));
        Context.System.EventStream.Publish(new StreamMembershipCommitted(_definition.Id, _definition.NodeId, membership, run.From));
    }

    private static (int Users, bool Protocol, bool Sessions) Count(ApplyRun run)
    {
        int users = 0;
        bool protocol = false;
        bool sessions = false;
        foreach (LogEntry entry in run.Batch)
        {
            if (entry.Id.Index >= run.From && entry.Id.Index <= run.To)
            {
                users += entry.Kind == EntryKind.Normal ? 1 : 0;
                protocol |= entry.Kind == EntryKind.NoOp;
                sessions |= SessionPass.Concerns(entry);
            }
        }

        return (users, protocol, sessions);
    }

    private bool MayRun(RunReads reads) => _failure is not null || (_applied >= reads.Index && !AwaitsSchema(reads));

    private void RunHeld()
    {
        if (_held.Count == 0)
        {
            return;
        }

        for (int i = 0; i < _held.Count;)
        {
            if (MayRun(_held[i]))
            {
                Run(_held[i].Reads);
                _held.RemoveAt(i);
            }
            else
            {
                i++;
            }
        }
    }

    private void Run(PendingRead[] reads)
    {
        foreach (PendingRead read in reads)
        {
            if (read.IsAnswered)
            {
                continue;
            }

            if (_failure is not null || _machine is null)
            {
                read.Abandon("the state machine has failed", RefusalCode.StateMachineFailed);
                continue;
            }

            try
            {
                read.AnswerForLater(new ReadCompleted(read.IsBarrier ? default : _machine.Query(read.Request), _applied));
            }
            catch (Exception e)
            {
                // A query changes nothing, so its failure concerns only its client.
                read.AnswerForLater(new ReadFailed($"the query failed: {Explain(e)}", _leadership.Now.Leader, CanRetry: false));
            }
        }

        ClientAnswers.Deliver(reads, _clients);
    }

    /// <summary>Looking at a stream never stops it: a hash that throws is reported as 0.</summary>
    private void Complete(PendingStatus request)
    {
        if (request.SoFar is not { } status)
        {
            return;
        }

        ulong hash = 0;
        if (request.ComputesHash && _failure is null && _machine is not null)
        {
            try
            {
                hash = request.WantsDigest && _machine is ITypedMachine { CanDigest: true } typed
                    && typed.DigestAsync(_ending.Token) is { IsCompletedSuccessfully: true } digest
                    ? digest.Result
                    : _machine.StateHash();
            }
            catch (Exception e)
            {
                request.HashFailure = e;
            }
        }

        request.Answer(status with
        {
            AppliedIndex = _applied,
            StateHash = hash,
            Sessions = _sessions.Count,
            Timers = _features?.TimerUsage(),
            Keys = _features?.KeyUsage(_clock.Date.UtcTicks),
        });
    }

    private void Shutdown(string reason, Exception? failure)
    {
        if (_shutDown)
        {
            return;
        }

        _shutDown = true;
        _ending.Cancel();
        if (failure is not null)
        {
            _observer.Call(o => o.OnException(failure));
        }

        _leadership.End(reason, LastCall);
        try
        {
            _machine?.OnShutdown();
        }
        catch (Exception e)
        {
            LogLines.ShutdownFailed(_log, e, _definition.Id, _definition.NodeId);
        }

        CloseStore();
        foreach (RunReads held in _held)
        {
            foreach (PendingRead read in held.Reads)
            {
                read.Abandon("the stream has stopped", RefusalCode.Stopping);
            }
        }
    }

    private void LastCall(Action<IStateMachine> call)
    {
        if (_machine is not { } machine)
        {
            return;
        }

        try
        {
            call(machine);
        }
        catch (Exception e)
        {
            LogLines.ErrorCallbackFailed(_log, e, _definition.Id, _definition.NodeId);
        }
    }

    private void CallMachine(Action<IStateMachine> call)
    {
        if (_failure is not null || _machine is null)
        {
            return;
        }

        try
        {
            call(_machine);
        }
        catch (Exception e)
        {
            Fail("a callback of the state machine failed", e);
        }
    }

    private string Explain(Exception cause) =>
        _callbacks.HasBlocked || CallbackWatch.ComesFromWaiting(cause) ? $"{CallbackWatch.Mistake} ({cause.Message})" : cause.Message;

    private void Fail(string reason, Exception cause, ApplyRun? suspects = null)
    {
        if ((cause as StoreFailedException ?? _store?.Failure) is { } ofStore)
        {
            // No entry is to blame, so none may be skipped for it.
            Stop(StreamHealth.Failed, $"{reason}: {ofStore.Message}", ofStore, null);
        }
        else if (cause is NewerVersionNeededException)
        {
            string what = suspects is not null ? $"entry {suspects.From}" : _store is null ? "the snapshot" : "the state on disk";
            Stop(StreamHealth.NeedsUpgrade, $"{what} needs a newer version of the application: {cause.Message}", cause, suspects);
        }
        else
        {
            Stop(StreamHealth.Failed, $"{reason}: {Explain(cause)}", cause, suspects);
        }
    }

    private void Stop(StreamHealth health, string why, Exception cause, ApplyRun? suspects)
    {
        if (_failure is not null)
        {
            return;
        }

        _failure = cause;
        LastCall(machine => machine.OnError(cause));
        _leadership.End(why, LastCall);
        _observer.Call(o => o.OnException(cause));
        RunHeld();
        Context.Parent.Tell(new ApplyFailed(why, cause, _applied, _rolledBackTo is not null)
        {
            Health = health,
            Suspects = suspects,
            IsStoreDiscarded = cause is StoreFailedException { IsDamage: true, InnerException: { } damage } && TryMarkDamaged(damage),
        });
    }
}
