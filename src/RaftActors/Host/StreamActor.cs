using Akka.Actor;
using Akka.Event;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Client.Sessions;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Diagnostics.Resources;
using RaftActors.Internal.Members;
using RaftActors.Internal.Members.FsmCaller;
using RaftActors.Internal.Members.Node;
using RaftActors.Internal.Members.Replicator;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Host;

/// <summary>
/// Supervises one stream: starts its node, restarts it with backoff after a crash or a shortage such as a full disk, and leaves it stopped
/// after any other failure. Answers clients while there is no node.
/// </summary>
[LogCategory("RaftActors.Streams")]
internal sealed class StreamActor : UntypedActor, IWithTimers
{
    private static readonly object RestartKey = new();
    private static readonly TimeSpan MachineCheckInterval = TimeSpan.FromMilliseconds(50);

    private readonly StreamLink _link;
    private readonly NodeEnvironment _environment;
    private readonly IHostOperations _operations;
    private readonly Dictionary<(IActorRef Sender, ulong Id), ActorProposal> _cancellable = [];
    private readonly ILoggingAdapter _log;
    private StreamHealth _health = StreamHealth.Starting;
    private string? _failure;
    private IActorRef? _node;
    private MachineMailbox? _machine;
    private TimeSpan _wait;
    private TimeSpan _startedAt;
    private TimeSpan? _abandonedAt;
    private bool _restartsOnPurpose;
    private Exception? _crash;
    private bool _hasRun;
    private bool _isNodeStarting;
    private bool _retries;
    private bool _lacksFiles;
    private bool _isImporting;
    private int _sessionsOpened;
    private int? _maxRemoteBytes;

    public StreamActor(StreamLink link, NodeEnvironment environment, IHostOperations operations)
    {
        _link = link;
        _log = StreamLog.Of(Context, link.Definition);
        _environment = environment;
        _operations = operations;
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private TimeSpan Now => _environment.Clock.Now;

    private AutomaticRebuild Rebuild => field ??= new(_link, _environment.Clock, Timers, _log);

    private bool MayRetry => _hasRun || _link.Definition.Catalog is not null;

    private int MaxReplyBytes =>
        Sender.Path.Address.HasGlobalScope ? _maxRemoteBytes ??= PayloadLimits.FrameOf(Context.System) : int.MaxValue;

    public static Props Props(StreamLink link, NodeEnvironment environment, IHostOperations operations) =>
        ActorProps.Of(() => new StreamActor(link, environment, operations))
            .WithDispatcher(HoconNames.Consensus)
            .WithMailbox(HoconNames.TwoLanes);

    // Never resumed, never restarted in place: a new node must begin with a new core, and its clients must know.
    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(cause =>
    {
        _crash = cause;
        return Directive.Stop;
    });

    protected override void PreStart()
    {
        // The node may report before the supervisor has stored this reference.
        _link.Gate.Stream = Self;
        MakeNode();
    }

    protected override void PostStop()
    {
        _link.Gate.End(_failure ?? "the stream has stopped", _failure is null ? RefusalCode.Stopping : RefusalCode.StreamFailed);
        _machine?.Stop(inline: true);
        _machine?.ReleaseIfHung();
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Propose propose:
                Take(propose);
                break;
            case Query query:
                ActorRead read = new(query, Sender, Self) { MaxResultBytes = MaxReplyBytes };
                read.SetTimeout(Now, query.Timeout, _link.Settings);
                _link.Gate.Submit(read);
                break;
            case PendingSession session:
                Open(session);
                break;
            case SessionRequest session:
                Take(session);
                break;
            case CancelProposal cancel:
                if (_cancellable.TryGetValue((Sender, cancel.CancellationId), out ActorProposal? open))
                {
                    open.Cancel();
                }

                break;
            case ProposalDone { Proposal: var done }:
                if (_cancellable.TryGetValue((done.ReplyTo, done.CancellationId), out ActorProposal? kept) && ReferenceEquals(kept, done))
                {
                    _cancellable.Remove((done.ReplyTo, done.CancellationId));
                }

                break;
            case ClientRequest request:
                Answer(request);
                break;
            case NodeStarted:
                _health = StreamHealth.Healthy;
                (_hasRun, _isNodeStarting) = (true, false);
                _failure = null;
                _startedAt = Now;
                Context.Parent.Tell(new StreamUp(null));
                Context.System.EventStream.Publish(new StreamStarted(_link.Id, _link.Self));
                break;
            case NodeFailed failed:
                OnNodeFailed(failed.Reason, failed.Cause, failed.IsOfState);
                break;
            case StateMachineFailed failed:
                OnStateMachineFailed(failed);
                break;
            case StateLost lost:
                Rebuild.OnStateLost(lost);
                break;
            case RebuildDue:
                Rebuild.OnDue();
                break;
            case NodeRestarts:
                (_restartsOnPurpose, _health) = (true, StreamHealth.Starting);
                break;
            case RehearsalMet:
                OnRehearsalMet();
                break;
            case NodeDrained:
                _link.Gate.IsStopping = true;
                break;
            case BeginShutdown:
                _link.Gate.IsShuttingDown = true;
                _node?.Tell(message);
                break;
            case StopStream:
                Stop();
                break;
            case RestartNode when _lacksFiles && !_link.Resources.Files.HasRoom:
                // Hundreds of replicas may wait, and each attempt would read a journal and log an error.
                Timers.StartSingleTimer(RestartKey, message, _wait = _link.Settings.RestartBackoffAfter(_wait));
                break;
            case RestartNode when _link.Status.IsImportDue:
                BeginImport();
                break;
            case RestartNode:
                MakeNode();
                break;
            case ImportEnded ended:
                EndImport(ended.Failure);
                break;
            case Terminated terminated when terminated.ActorRef.Equals(_node):
                NodeEnded();
                break;
            case MachineEndDue:
                AwaitMachine();
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>A member is confined when it is made, so it restarts once its node has the marker of the rehearsal.</summary>
    private void OnRehearsalMet()
    {
        CopyState copy = CopyState.Of(Context.System);
        if (!copy.IsRehearsal)
        {
            copy.AdoptRehearsal();
        }
        else if (!_link.Definition.IsInRehearsal && _node is not null && _failure is null)
        {
            _restartsOnPurpose = true;
            _health = StreamHealth.Starting;
            Context.Stop(_node);
        }
    }

    private void MakeNode()
    {
        _link.Definition = CopyState.Of(Context.System).Confine(_link.Definition);
        _startedAt = Now;
        (_isNodeStarting, _lacksFiles) = (true, false);
        _machine = new MachineMailbox(_link.Calls = new CallbackWatch(_link, _environment.Clock, _link.Resources.Speed))
        {
            Crashes = _environment.Crashes is { } crashes ? new CrashGuard(crashes, _link) : null,
        };
        _node = Context.Watch(Context.ActorOf(NodeActor.Props(_link, _environment, _machine), "node"));
    }

    private void Take(Propose propose)
    {
        if (ForeignProposal.Refusal(_link, propose.Data.Length, propose.ExpectedTerm, propose.Timeout, propose.Session) is { } refusal)
        {
            Sender.Tell(refusal);
            return;
        }

        ActorProposal proposal = new(propose, Sender, Self)
        {
            Session = propose.Session,
            MaxResultBytes = MaxReplyBytes,
        };
        proposal.SetTimeout(Now, propose.Timeout, _link.Settings);
        if (propose.CancellationId != 0)
        {
            _cancellable[(Sender, propose.CancellationId)] = proposal;
        }

        _link.Gate.Submit(proposal);
    }

    private void Answer(ClientRequest request)
    {
        switch (request)
        {
            case PendingStatus status:
                status.Answer(_health, _failure);
                break;
            case PendingReadOnlyMode mode:
                if (mode.IsChange)
                {
                    LogLines.ReadOnlyMode(_log, _link.Id, _link.Self, mode.IsReadOnly);
                }

                mode.Done();
                break;
            case PendingTuning tuning:
                tuning.Done();
                break;
            case PendingProposal proposal when _failure is null && !_link.Gate.IsStopping:
                proposal.Answer(new NotLeader(NodeId.None, null));
                break;
            default:
                request.Abandon(
                    _failure is null ? "the stream's node is not running" : $"the stream has failed here: {_failure}",
                    _failure is null ? RefusalCode.Stopping : RefusalCode.StreamFailed);
                break;
        }
    }

    private void OnNodeFailed(string reason, Exception? cause, bool isOfState = false) =>
        Fail(reason, cause, Remedies.ForNode(cause, MayRetry, _isNodeStarting, isOfState));

    private void OnStateMachineFailed(StateMachineFailed failed)
    {
        if (Remedies.ForStateMachine(failed.Cause) == Remedy.Retry && _failure is null && _node is not null)
        {
            Fail(failed.Reason, failed.Cause, Remedy.Retry);
            Context.Stop(_node);
        }
        else
        {
            // The tool's node must stay up for any held call: its restart would try the call again.
            bool isAtEntry = failed.IsAtEntry || failed.Cause is CallHeldException;
            Context.System.EventStream.Publish(
                new StreamFailed(_link.Id, _link.Self, failed.Reason, failed.Cause) { IsAtEntry = isAtEntry });
        }
    }

    private void Fail(string reason, Exception? cause, Remedy remedy)
    {
        _health = StreamHealth.Failed;
        _failure = reason;
        _retries = remedy == Remedy.Retry;
        _lacksFiles = cause is OutOfFilesException;
        if (!_retries)
        {
            _link.Gate.Finish(reason);
            LogLines.NodeFailed(_log, cause, _link.Id, _link.Self, reason);
        }
        else if (StorageTrouble.IsFull(cause))
        {
            LogLines.NodeWaits(_log, _link.Id, _link.Self, reason);
        }
        else if (StorageTrouble.IsHeldByAnother(cause))
        {
            StorageLogLines.WaitsForFile(_log, _link.Id, _link.Self, reason);
        }
        else
        {
            StorageLogLines.WaitsForResources(_log, _link.Id, _link.Self, reason);
        }

        if (remedy == Remedy.Restart)
        {
            Context.Parent.Tell(new RestartNeeded(reason));
        }

        // A first start that waits for a held file keeps its caller waiting: a host would otherwise end.
        if (MayRetry || !_retries)
        {
            Context.Parent.Tell(new StreamUp(new StreamStartException(_link.Definition, reason, cause)));
        }

        Context.System.EventStream.Publish(new StreamFailed(_link.Id, _link.Self, reason, cause) { BeginsAnew = _retries });
    }

    private void Stop()
    {
        _link.Gate.IsShuttingDown = _link.Gate.IsStopping = true;
        _link.Gate.Finish(null);
        Timers.Cancel(RestartKey);
        if (_machine is null && !_isImporting)
        {
            End();
        }
        else
        {
            _node?.Tell(new StopNode());
        }
    }

    private void NodeEnded()
    {
        // Usually the node has done so itself; when it could not even be made, nobody else will.
        _link.Gate.Close(_node!, "the node has ended", RefusalCode.Stopping);
        _node = null;
        Rebuild.Cancel();
        _machine!.Stop();
        AwaitMachine();
    }

    /// <summary>The next state machine needs the store of this one. A stop does not wait for ever for a store that is stuck.</summary>
    private void AwaitMachine()
    {
        _machine!.ReleaseIfHung();
        _abandonedAt ??= _machine.Calls.IsAbandoned ? Now : null;
        if (_machine.HasEnded || (_link.Gate.IsStopping && Now - _abandonedAt > MachineCall.HungAfter))
        {
            (_machine, _link.Calls, _abandonedAt) = (null, null, null);
            EndOrRestart();
        }
        else
        {
            Timers.StartSingleTimer(nameof(MachineEndDue), new MachineEndDue(), MachineCheckInterval);
        }
    }

    private void EndOrRestart()
    {
        if (_link.Gate.IsStopping)
        {
            End();
            return;
        }

        if (_failure is not null && !_retries)
        {
            return;
        }

        if (!_hasRun && !_retries && !_restartsOnPurpose)
        {
            OnNodeFailed($"the node crashed while it started: {_crash?.FullMessage() ?? "it was stopped"}", _crash);
            return;
        }

        if (_restartsOnPurpose)
        {
            _restartsOnPurpose = false;
            Timers.StartSingleTimer(RestartKey, new RestartNode(), _link.Settings.RestartBackoffMin);
            return;
        }

        // The backoff is reset after a long enough run.
        _wait = _link.Settings.RestartBackoffAfter(Now - _startedAt > _link.Settings.RestartBackoffMax * 2 ? TimeSpan.Zero : _wait);
        if (_failure is null)
        {
            _health = StreamHealth.Starting;
            LogLines.NodeCrashed(_log, _link.Id, _link.Self, _wait);
        }

        Timers.StartSingleTimer(RestartKey, new RestartNode(), _wait);
    }

    private void Open(PendingSession session)
    {
        if (_failure is not null || _link.Gate.IsStopping)
        {
            Answer(session);
            return;
        }

        Context.ActorOf(SessionActor.Props(_link, _environment.Clock, session), $"session-{++_sessionsOpened}");
    }

    private void Take(SessionRequest request)
    {
        if (request.Refusal() is { } refusal)
        {
            Sender.Tell(refusal);
            return;
        }

        _link.Gate.Submit(new ActorProposal(new Propose(request.ToControl(_link.Settings).Encode()), Sender, Self)
        {
            Kind = EntryKind.Session,
            Deadline = Now + (request.Wait ?? _link.Settings.ClientTimeout),
        });
    }

    /// <summary>Imports the file of a stream whose node has ended instead of founding it. The node then runs on the result.</summary>
    private void BeginImport()
    {
        _isImporting = _isNodeStarting = true;
        _ = Task.Run(() => _operations.ImportAsync(_link, _log), CancellationToken.None)
            .PipeTo(Self, Self, static () => new ImportEnded(null), static failure => new ImportEnded(failure));
    }

    private void EndImport(Exception? failure)
    {
        (_isImporting, _link.Status.ImportProgress) = (false, null);
        if (_link.Gate.IsStopping)
        {
            End();
        }
        else if (failure is null)
        {
            MakeNode();
        }
        else
        {
            // Others may have founded the stream before a retry, so that asks them again.
            _link.Status.IsImportDue = false;
            Exception cause = (failure as AggregateException)?.InnerException ?? failure;
            OnNodeFailed(StorageTrouble.Say(cause).TrimEnd('.'), cause, isOfState: true);
            EndOrRestart();
        }
    }

    private void End()
    {
        LogLines.Stopped(_log, _link.Id, _link.Self);
        Context.System.EventStream.Publish(new StreamStopped(_link.Id, _link.Self));
        Context.Stop(Self);
    }
}
