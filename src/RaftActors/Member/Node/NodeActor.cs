using Akka.Actor;
using Akka.Event;
using RaftActors.Features;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.Election;
using RaftActors.Internal.Members.FsmCaller;
using RaftActors.Internal.Members.Log;
using RaftActors.Internal.Members.Node.Apply;
using RaftActors.Internal.Members.Node.Compaction;
using RaftActors.Internal.Members.Node.FeatureHosting;
using RaftActors.Internal.Members.Node.Health;
using RaftActors.Internal.Members.Node.Journaling;
using RaftActors.Internal.Members.Node.Readers;
using RaftActors.Internal.Members.Node.Writes;
using RaftActors.Internal.Members.Replicator;
using RaftActors.Internal.Members.Snapshots;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members.Node;

/// <summary>
/// Owns the protocol core of this member. Everything that happens becomes an input of the core, and the core's effects become messages to
/// the actors below. Never blocks, never asks, never awaits.
/// </summary>
/// <remarks>
/// What is kept beside the core is in plain classes, one for each concern; this actor gives them their messages and effects. A crash ends
/// it: what it knew is rebuilt from the journal by a new one, and clients learn that the outcome is unknown.
/// </remarks>
[LogCategory("RaftActors.Node")]
internal sealed class NodeActor : UntypedActor, IWithTimers, INode
{
    // With stop-timeout it must fit into the 5 seconds that Akka's coordinated shutdown gives to a phase.
    private static readonly TimeSpan LastCalls = TimeSpan.FromSeconds(1);

    private readonly NodeEnvironment _environment;
    private readonly ICoreWatcher? _watcher;
    private readonly Queue<RaftInput> _inputs = new();
    private readonly TimerLag _timerLag = new();
    private readonly NodeChildren _children;
    private readonly NodePeers _peers;
    private readonly NodeStorage _storage;
    private readonly NodeRequests _requests;
    private readonly ApplyLoop _apply;
    private readonly RoleChanges _roles;
    private readonly NodeDrain _drain;
    private readonly HungCalls _hangs;
    private readonly FeatureHost _features;
    private readonly MemberHealth _health;
    private readonly SessionTime _sessionTime;
    private readonly BackupFeed _backups;

    /// <summary>Null when the node has started.</summary>
    private NodeStart? _start;
    private bool _isStepping;

    public NodeActor(StreamLink link, NodeEnvironment environment, MachineMailbox stateMachine)
    {
        Link = link;
        Log = StreamLog.Of(Context, link.Definition);
        _environment = environment;
        _watcher = environment.WatcherOf?.Invoke(link);
        foreach (Member peer in link.Definition.Members)
        {
            link.Status.Peer(peer.Id).RenewIncoming();
        }

        RaftClock clock = environment.Clock;
        Lazy<SnapshotStorage> storage = SnapshotStorage.Of(link, environment, Context.System);
        _children = new NodeChildren(Context, link, environment, stateMachine, storage);
        _hangs = new HungCalls(this, stateMachine);
        _start = new NodeStart(this, environment, Self, stateMachine, _children.Snapshots, storage);
        _peers = new NodePeers(this, Self, environment, _children);
        MemberChannels channels = _peers.Channels;

        OpenProposals open = new();
        ForwardedProposals forwarded = new(this, open, channels, environment.Randomness.Next());
        Applying applying = new(link.Settings.ApplyWindowEntries, open);
        JournalWrites writes = new(this, _peers.Traces);
        JournalReads journalReads = new(this, _children.Journal);
        DiskWatch disk = new(this, writes);

        MachineView machine = new();
        HeldLog held = new(this, applying, machine, stateMachine, storage, clock);
        SnapshotSchedule snapshots = new(this, applying, machine, stateMachine, _children.Snapshots, storage, environment.Randomness, held);
        _health = new MemberHealth(this, applying, disk, new MemberProgress(this, writes, snapshots.Review), environment.Catalogs);
        LocalBuilds builds = LocalBuilds.Of(Context.System);
        FeaturePorts ports = new(Self, stateMachine, _children.Snapshots, channels, applying, _health, snapshots, held, builds, storage);
        _features = new FeatureHost(this, environment, machine, ports);
        _backups = new BackupFeed(this, clock, _health, machine, _features);
        ReplaySource replay = new(this, stateMachine, journalReads, snapshots, storage);
        _storage = new NodeStorage(this, _children, writes, journalReads, snapshots, _features, replay, environment);

        _sessionTime = new SessionTime(this, () => _features.Admission.AwaitsMigration);
        CommandGate gate = new(this, _features, machine);
        bool isWatched = _watcher is not null;
        Proposals proposals = new(this, open, applying, channels, forwarded, _sessionTime, _peers.Traces, isWatched, gate);
        BlockedPeers blockedPeers = new(this, machine);
        BlockedMember blocked = new(this, open, channels, blockedPeers);
        Reads reads = new(this, _health, applying, stateMachine, blocked, blockedPeers);
        CommandPages pages = new(this, applying, machine, journalReads, held, stateMachine, clock);
        OperatorRequests operators = new(this, channels, snapshots, held, stateMachine);
        RequestDeadlines deadlines = new(this, open, disk, _health);
        StatusRequests statuses = new(this, _children, channels, _health, _timerLag, open, reads, writes, applying, _features, deadlines);
        _requests = new(
            Self, deadlines, open, proposals, reads, pages, statuses, operators, journalReads, snapshots, _features,
            blocked, blockedPeers, new InDoubtProposals(this, open, proposals, applying, _features, Self));

        FormerFollowers former = new(this, channels);
        EventStream events = Context.System.EventStream;
        ApplyLagWatch lag = new(this, Self, Context.System.Scheduler.Advanced, machine, applying);
        _apply = new(this, Context.Parent, _children, applying, _requests, proposals, operators, snapshots, _health, _features, lag);
        _roles = new(this, clock, events, _children, _peers, former, _requests, operators, _sessionTime, applying, _health, _features);
        _drain = new NodeDrain(this, _children, _requests, deadlines, pages, former, _features, EndDrained);

        channels.OpenDefined();
        _children.StartElection(ElectionActor.Props(link.Settings, clock, () => channels.Actors));
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public TimeSpan Now => _environment.Clock.Now;

    public StreamLink Link { get; }

    public RaftCore Core { get; private set; } = null!;

    public ILoggingAdapter Log { get; }

    public bool IsEnding { get; private set; }

    public static Props Props(StreamLink link, NodeEnvironment environment, MachineMailbox stateMachine) =>
        ActorProps.Of(() => new NodeActor(link, environment, stateMachine))
            .WithDispatcher(HoconNames.Consensus)
            .WithMailbox(HoconNames.TwoLanes);

    /// <summary>
    /// The only way to change the core. Effects may lead to further inputs; those wait until the effects of this one are done.
    /// </summary>
    public void Step(RaftInput input)
    {
        if (_isStepping)
        {
            _inputs.Enqueue(input);
            return;
        }

        _isStepping = true;
        TimeSpan now = Now;
        _peers.Heartbeats.Read(now, _inputs);
        _inputs.Enqueue(input);
        while (_inputs.TryDequeue(out RaftInput? next))
        {
            _watcher?.OnInput(Core, next);
            IReadOnlyList<Effect> effects = Core.Step(now, next);
            for (int i = 0; i < effects.Count; i++)
            {
                _watcher?.OnEffect(Core, effects[i]);
                Run(effects[i]);
            }

            _watcher?.OnStepped(Core);
        }

        _isStepping = false;
    }

    public void Publish(object streamEvent) => Context.System.EventStream.Publish(streamEvent);

    /// <summary>Nothing more is acknowledged, sent or written from here on.</summary>
    public void Fail(string reason, Exception? cause, bool isOfState = false)
    {
        Link.Gate.OnFailure(cause);
        Context.Parent.Tell(new NodeFailed(reason, cause, isOfState));
        End($"the stream has failed here: {reason}", RefusalCode.StreamFailed, cause ?? new RaftActorsException(reason));
    }

    public void Restart(string reason)
    {
        ReplicaLogLines.Restarting(Log, Link.Id, Link.Self, reason);
        Context.Parent.Tell(new NodeRestarts());
        End($"the state machine restarts: {reason}", RefusalCode.Stopping, null);
    }

    protected override SupervisorStrategy SupervisorStrategy() => new NodeSupervision();

    // Its timer also reports a state machine that hangs during the start.
    protected override void PreStart() => _peers.Missing.Start();

    protected override void PostStop()
    {
        (string reason, RefusalCode code) = RequestGate.Closed;
        Link.Gate.Close(Self, reason, code);
        Link.Status.Leading.SetElected(Term.Zero, Context.System.EventStream);
        _peers.Heartbeats.Stop();
        _requests.AbandonAll(reason, code);
    }

    protected override void OnReceive(object message)
    {
        _backups.BeforeMessage();
        if (IsEnding)
        {
            OnEnding(message);
        }
        else if (_start is not null)
        {
            _features.OnStarting(message);
            OnStarting(_start, message);
        }
        else
        {
            _storage.NoteDisk();
            OnRunning(message);
        }

        if (_start is null && !IsEnding)
        {
            _requests.AfterMessage();
            _peers.Heartbeats.Publish();
            _features.AfterMessage();
            _backups.AfterMessage();
            if (_features.RestartReason is { } reason && !IsEnding)
            {
                Restart(reason);
            }
        }
    }

    private void OnStarting(NodeStart start, object message)
    {
        switch (message)
        {
            case ClientRequest request:
                request.Abandon("the stream's node is starting", RefusalCode.Stopping);
                break;
            case LookForMembers:
                _hangs.Look();
                break;
            case RecoveredEvents or RecoveryFinished or StateMachineReady or ISnapshotReport or ApplyFailed or VetoWatch.Checked:
                if (start.Take(message) is { } core)
                {
                    Begin(core, start);
                }

                break;
            case RaftInput or StrangerFrame or SpeaksFromElsewhere or ForwardedAnswers or TracedEntries or IFeatureInput or MachineReports
                or MemberBlocked:
                // Peers do not know that this member is not there yet.
                break;
            default:
                OnAlways(message);
                break;
        }
    }

    private void Begin(RaftCore core, NodeStart start)
    {
        Core = core;
        _start = null;
        _peers.Start();
        _storage.Start(start);
        _watcher?.OnStarted(core);
        _features.Start(start.Verdict);
        Step(new RaftInput.Start());
        if (IsEnding && Link.Definition.Import is not null)
        {
            // The only founder imports at once, so its start can wait for that, and fail with it.
            return;
        }

        _features.Step(start.Verdict);
        if (start.Paused is { } paused)
        {
            _apply.Receive(paused);
        }

        _drain.ShutDownIfAsked();
        _health.Review();
        Link.Gate.Open(Self, _peers.Channels.Actors);
        _peers.Missing.Start();
        Context.Parent.Tell(new NodeStarted());
    }

    private void OnRunning(object message)
    {
        switch (message)
        {
            case ClientRequest request:
                _requests.Take(request);
                break;
            case FlushRequests:
                _requests.Flush();
                break;
            case RaftInput.Received received:
                OnReceived(received);
                break;
            case RaftInput.Durable durable:
                _storage.OnDurable(durable);
                break;
            case RaftInput.Applied applied:
                _apply.OnApplied(applied);
                break;
            case TimerTick tick:
                _timerLag.Note(Now, tick.Deadline);
                Step(tick.Elapsed);
                break;
            case RaftInput input:
                Step(input);
                break;
            case ClockDue:
                _sessionTime.OnClockDue(_requests.IsStopping);
                break;
            case ForwardedAnswers answers:
                _requests.OnForwardedAnswers(answers);
                break;
            case MemberBlocked blocked:
                _requests.OnPeerBlocked(blocked);
                break;
            case PeerDrained drained:
                _drain.OnDrained(drained.Peer);
                break;
            case LookForMembers:
                _hangs.Look();
                _peers.Missing.Look();
                _peers.Vetoes.Look();
                _health.Review();
                _health.LogChange();
                _requests.ReviewPages();
                break;
            case MemberProgress.ReviewDue:
                _health.Review();
                _health.LogChange();
                break;
            case SweepRequests:
                _requests.Sweep();
                _drain.Continue();
                break;
            default:
                if (!_apply.Receive(message) && !_storage.Receive(message) && !_peers.Receive(message, Sender))
                {
                    OnAlways(message);
                }
                else if (message is Features.Comparison.VerdictWritten)
                {
                    _drain.Continue();
                }

                break;
        }
    }

    /// <summary>What matters while the node starts, too.</summary>
    private void OnAlways(object message)
    {
        switch (message)
        {
            case SessionsReport sessions:
                _sessionTime.OnSessions(sessions);
                break;
            case UserMessageReceived userMessage when _start is null && !_apply.HasEnded:
                _children.StateMachine.Tell(userMessage);
                break;
            case UserMessageReceived userMessage:
                userMessage.Room.Release(userMessage.Data.Length);
                _environment.Traffic.DroppedUserMessage();
                break;
            case PeerReachability reachability:
                OnReachability(reachability);
                break;
            case JournalFailed failed:
                Fail(failed.Reason, failed.Cause);
                break;
            case BeginShutdown:
                _drain.ShutDownIfAsked();
                break;
            case StopNode:
                _drain.Begin();
                break;
            case Terminated terminated:
                OnChildEnded(terminated.ActorRef);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void OnEnding(object message)
    {
        switch (message)
        {
            case ClientRequest request:
                request.AbandonUnserved();
                break;
            case EndTimedOut:
                Context.Stop(Self);
                break;
            case Terminated terminated when terminated.ActorRef.Equals(_children.Caller):
                Context.Stop(Self);
                break;
        }
    }

    private void Run(Effect effect)
    {
        switch (effect)
        {
            case Effect.Persist persist:
                _storage.Persist(persist);
                break;
            case Effect.Send send:
                _peers.Send(send);
                break;
            case Effect.Commit commit:
                _health.OnCommit();
                _apply.OnCommit(commit);
                Link.BackupTail?.Add(commit);
                break;
            case Effect.StartTimer or Effect.StopTimer or Effect.BeginVoteRound or Effect.EndVoteRound:
                _children.Election.Tell(effect);
                break;
            case Effect.RoleChanged change:
                _roles.OnRoleChanged(change);
                break;
            case Effect.MembershipChanged change:
                _roles.OnMembershipChanged(change);
                break;
            case Effect.RecoveryDone:
                // It changes this member's identity, and answers the operator.
                _peers.Run(effect);
                _requests.Run(effect);
                break;
            default:
                if (!_requests.Run(effect) && !_storage.Run(effect) && !_peers.Run(effect))
                {
                    throw new RaftActorsException($"The effect {effect.GetType().Name} is not supported.");
                }

                break;
        }
    }

    private void OnReceived(RaftInput.Received received)
    {
        Step(received);
        if (received.Message is RequestVoteReply reply)
        {
            // The core holds back the vote of a member that it has not met. If the introduction is lost, only another answer repeats it.
            _children.Election.Tell(new VoteAnswered(received.From, reply.RequestTerm, reply.PreVote, !Core.AwaitsVoteOf(received.From)));
        }

        _health.OnReceived(received);
        if (received.Message is ReadIndexRequest)
        {
            _apply.Notice.OnReadIndexRequest();
        }
    }

    private void OnReachability(PeerReachability reachability)
    {
        if (_peers.Channels.OnReachability(reachability, Sender) && _start is null && !reachability.Reachable)
        {
            _requests.OnUnreachable(reachability.Peer);
            Step(new RaftInput.PeerUnreachable(reachability.Peer) { IsDown = reachability.IsDown });
        }
    }

    private void OnChildEnded(IActorRef child)
    {
        if (child.Equals(_children.Journal))
        {
            Fail("the actor of the journal ended unexpectedly", null);
        }
        else if (child.Equals(_children.Caller))
        {
            _children.StateMachine.Stop();
            _apply.OnActorEnded(_peers.Channels.Actors.Keys);
        }
        else
        {
            // It was restarted too often: restart the stream, with backoff.
            throw new RaftActorsException($"{child.Path.Name} of stream {Link.Id} was restarted too often.");
        }
    }

    private void EndDrained()
    {
        Context.Parent.Tell(new NodeDrained());
        End("the stream has been stopped", RefusalCode.Stopping, null);
    }

    private void End(string reason, RefusalCode code, Exception? cause)
    {
        IsEnding = true;
        _inputs.Clear();
        Link.Status.Leading.SetElected(Term.Zero, Context.System.EventStream);
        Link.Gate.Close(Self, reason, code);
        _requests.AbandonAll(reason, code);
        _peers.Missing.Stop();
        _peers.Heartbeats.Stop();
        _children.StopTimersAndTransfers();
        foreach (IActorRef child in _peers.Replicators.Append(_children.Journal))
        {
            Context.Stop(child);
        }

        if (_apply.HasEnded)
        {
            Context.Stop(Self);
            return;
        }

        // The state machine gets its last calls in order, before it is stopped with everything else.
        _children.StateMachine.Tell(new ShutdownStateMachine(reason, cause));
        Timers.StartSingleTimer(nameof(EndTimedOut), new EndTimedOut(), LastCalls);
    }
}
