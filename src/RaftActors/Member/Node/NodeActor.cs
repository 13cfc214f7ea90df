using Akka.Actor;
using Akka.Event;
using RaftActors.Features;
using RaftActors.Features.Skips;
using RaftActors.Internal.Client.Published;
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
using RaftActors.Internal.Members.Node.Jobs;
using RaftActors.Internal.Members.Node.Journaling;
using RaftActors.Internal.Members.Node.Readers;
using RaftActors.Internal.Members.Node.Writes;
using RaftActors.Internal.Members.Replicator;
using RaftActors.Internal.Members.Snapshots;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members.Node;

/// <summary>
/// The actor that owns one member's Raft core. It turns each message into an input of the core, and each effect of the core into a message
/// to a child actor or a peer. It never blocks, asks or awaits.
/// </summary>
/// <remarks>
/// State beside the core is kept in plain classes, one for each concern, which run only inside this actor. If the actor crashes, the
/// stream's actor starts a new one, which rebuilds the core from the journal. Waiting clients are told that the outcome is unknown.
/// <para>
/// The file is long because it routes every message and effect of a member. The work itself is done in the parts that it calls.
/// </para>
/// </remarks>
[LogCategory("RaftActors.Node")]
internal sealed class NodeActor : UntypedActor, IWithTimers, INode
{
    /// <summary>
    /// How long an ending node waits for the state machine to finish its last calls. Together with <c>stop-timeout</c>, this must fit into
    /// the 5 seconds that Akka's coordinated shutdown gives to a phase.
    /// </summary>
    private static readonly TimeSpan LastCallsTimeout = TimeSpan.FromSeconds(1);

    /// <summary>What all streams of this actor system share, such as the settings, the transport and the clock.</summary>
    private readonly NodeEnvironment _environment;

    /// <summary>A simulation's observer of every input and effect of the core; null in production.</summary>
    private readonly ICoreWatcher? _watcher;

    /// <summary>The inputs that the running <see cref="Step"/> has yet to give to the core. Empty between steps.</summary>
    private readonly Queue<RaftInput> _inputs = new();

    /// <summary>Measures how late the protocol's timers elapse, for the member's status.</summary>
    private readonly TimerLag _timerLag = new();

    /// <summary>The child actors: journal, state machine, snapshots and election.</summary>
    private readonly NodeChildren _children;

    /// <summary>Sends the core's messages to the other members, and keeps the channels and heartbeats for them.</summary>
    private readonly NodePeers _peers;

    /// <summary>Carries out the core's writes and reads of the journal and the snapshot store.</summary>
    private readonly NodeStorage _storage;

    /// <summary>Batches, routes and retries the requests of clients and operators.</summary>
    private readonly NodeRequests _requests;

    /// <summary>Passes committed entries to the state machine, and handles its reports.</summary>
    private readonly ApplyLoop _apply;

    /// <summary>Announces changes of role, leader and membership to the other parts and to subscribers.</summary>
    private readonly RoleChanges _roles;

    /// <summary>Runs a graceful stop: it waits for open requests, and transfers leadership.</summary>
    private readonly NodeDrain _drain;

    /// <summary>
    /// Logs the calls into the application's state machine that have not returned for a long time, so that an operator sees what hangs.
    /// </summary>
    private readonly HungCalls _hungCalls;

    /// <summary>Runs the second core, which has the replicated features: versions, timers, skipped commands and others.</summary>
    private readonly FeatureHost _features;

    /// <summary>
    /// Decides the health that this member publishes to operators and clients, for example that it is catching up or has diverged.
    /// </summary>
    private readonly MemberHealth _health;

    /// <summary>Writes the leader's time into the log, so that all members expire client sessions at the same entry.</summary>
    private readonly SessionTime _sessionTime;

    /// <summary>
    /// Publishes this member's position and commit times to the continuous backup. It is called before and after each message.
    /// </summary>
    private readonly BackupFeed _backups;

    /// <summary>Starts the application's jobs, such as leader services, when the features say so.</summary>
    private readonly MemberJobs _jobs;

    /// <summary>
    /// Collects the results of the recovery from the journal and the snapshot store, and builds the core from them. Null once the node has
    /// started and <see cref="Core"/> exists, so it also shows whether the node is still starting.
    /// </summary>
    private NodeStart? _start;

    /// <summary>
    /// True while <see cref="Step"/> gives inputs to the core and carries out their effects. A nested call then only queues its input, so
    /// that effects keep their order.
    /// </summary>
    private bool _isStepping;

    /// <summary>
    /// Creates the node's parts, wires them together, and starts the child actors. The core does not exist yet: <see cref="StartCore"/>
    /// receives it when recovery has finished.
    /// </summary>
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
        _hungCalls = new HungCalls(this, stateMachine);
        _start = new NodeStart(this, environment, Self, stateMachine, _children.Snapshots, storage);
        _peers = new NodePeers(this, Self, environment, _children);
        MemberChannels channels = _peers.Channels;

        // What the later parts share: the open proposals, the queue for the state machine, and the journal's open writes and reads.
        OpenProposals open = new();
        ForwardedProposals forwarded = new(this, open, channels, environment.Randomness.Next());
        Applying applying = new(link.Settings.ApplyWindowEntries, open);
        JournalWrites writes = new(this, _peers.Traces);
        JournalReads journalReads = new(this, _children.Journal);
        DiskWatch disk = new(this, writes);

        // Snapshots, health, features and storage.
        MachineView machine = new();
        HeldLog held = new(this, applying, machine, stateMachine, storage, clock);
        SnapshotSchedule snapshots = new(this, applying, machine, stateMachine, _children.Snapshots, storage, environment.Randomness, held);
        _health = new MemberHealth(this, applying, disk, new MemberProgress(this, writes, snapshots.Review), environment.Catalogs);
        LocalBuilds builds = LocalBuilds.Of(Context.System);
        FeaturePorts ports = new(Self, stateMachine, _children.Snapshots, channels, applying, _health, snapshots, held, builds, storage);
        _features = new FeatureHost(this, environment, machine, ports);
        _backups = new BackupFeed(this, clock, _health, machine, _features);
        _jobs = new MemberJobs(link, clock, Self, LeaderJobs.Of(Context.System));
        ReplaySource replay = new(this, stateMachine, journalReads, snapshots, storage);
        _storage = new NodeStorage(this, _children, writes, journalReads, snapshots, _features, replay, environment);

        // The parts that serve requests.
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

        // The parts that react to commits, role changes and a graceful stop.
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

    /// <summary>The current time on the monotonic clock that all deadlines and the core use. It is not a date.</summary>
    public TimeSpan Now => _environment.Clock.Now;

    /// <summary>What this member's actors share: the stream's definition and settings, its request gate and its published status.</summary>
    public StreamLink Link { get; }

    /// <summary>
    /// This member's Raft core: the deterministic implementation of the protocol, with its term, role and log. Null until recovery has
    /// finished. Only <see cref="Step"/> may change it.
    /// </summary>
    public RaftCore Core { get; private set; } = null!;

    public ILoggingAdapter Log { get; }

    /// <summary>
    /// True once the node has failed, is restarting or has been drained. From then on it refuses requests, and only waits for the state
    /// machine's last calls.
    /// </summary>
    public bool IsEnding { get; private set; }

    /// <summary>
    /// The props of a node actor. It runs on the consensus dispatcher, with a mailbox in which the protocol's messages overtake clients'
    /// requests.
    /// </summary>
    public static Props Props(StreamLink link, NodeEnvironment environment, MachineMailbox stateMachine) =>
        ActorProps.Of(() => new NodeActor(link, environment, stateMachine))
            .WithDispatcher(HoconNames.Consensus)
            .WithMailbox(HoconNames.TwoLanes);

    /// <summary>
    /// Gives the core an input, and carries out the resulting effects in order. This is the only way to change the core. If an effect
    /// causes another input, that input waits until all effects of the current one are done.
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

        // Node heartbeats go first, so that the core knows which peers are alive when it handles the input.
        _peers.Heartbeats.EnqueueReceived(now, _inputs);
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

    /// <summary>Publishes an event, such as a change of leader, to the subscribers of the actor system's event stream.</summary>
    public void Publish(object streamEvent) => Context.System.EventStream.Publish(streamEvent);

    /// <summary>
    /// Ends the node after a failure, because continuing could break a guarantee. The stream's actor is told, and decides on the remedy.
    /// Nothing more is acknowledged, sent or written.
    /// </summary>
    /// <param name="reason">The explanation for operators and for refused clients.</param>
    /// <param name="cause">The exception, if there is one. It decides the remedy.</param>
    /// <param name="isOfState">True if the state machine or its store could not start, and the journal is not to blame.</param>
    public void Fail(string reason, Exception? cause, bool isOfState = false)
    {
        Link.Gate.OnFailure(cause);
        Context.Parent.Tell(new NodeFailed(reason, cause, isOfState));
        End($"the stream has failed here: {reason}", RefusalCode.StreamFailed, cause ?? new RaftActorsException(reason));
    }

    /// <summary>Ends the node, and asks the stream's actor to start a new one at once, with a new state machine.</summary>
    public void Restart(string reason)
    {
        ReplicaLogLines.Restarting(Log, Link.Id, Link.Self, reason);
        Context.Parent.Tell(new NodeRestarts());
        End($"the state machine restarts: {reason}", RefusalCode.Stopping, null);
    }

    /// <summary>
    /// Restarts children that throw, except those of the journal and the state machine, whose state cannot be rebuilt in place.
    /// </summary>
    protected override SupervisorStrategy SupervisorStrategy() => new NodeSupervision();

    /// <summary>
    /// Starts the periodic <see cref="LookForMembers"/> timer. It runs during recovery already, because its ticks also report a state
    /// machine that hangs during the start.
    /// </summary>
    protected override void PreStart() => _peers.Missing.Start();

    /// <summary>
    /// Closes the request gate, withdraws the published leadership and the heartbeats, and answers all open requests. After a crash,
    /// <see cref="End"/> has not done that.
    /// </summary>
    protected override void PostStop()
    {
        (string reason, RefusalCode code) = RequestGate.Closed;
        Link.Gate.Close(Self, reason, code);
        Link.Status.Leading.SetElected(Term.Zero, Context.System.EventStream);
        _jobs.Close();
        _peers.Heartbeats.Stop();
        _requests.AbandonAll(reason, code);
    }

    /// <summary>
    /// Passes a message to the handler for the node's phase: starting, running or ending. While the node runs, its parts then act on
    /// whatever the message has changed.
    /// </summary>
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
            _storage.ReportDiskChanges();
            OnRunning(message);
        }

        bool isRunning = _start is null && !IsEnding;
        if (isRunning)
        {
            AfterMessage();
        }
    }

    /// <summary>
    /// Lets the node's parts act on the changes that a message has caused, and restarts the node if a feature needs a new state machine.
    /// Called after each message while the node runs.
    /// </summary>
    private void AfterMessage()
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

    /// <summary>
    /// Handles a message during recovery, when there is no core yet. Reports of the recovery go to <paramref name="start"/>, which returns
    /// the core once it has all it needs. Requests are refused, and peers' messages are dropped.
    /// </summary>
    private void OnStarting(NodeStart start, object message)
    {
        switch (message)
        {
            case ClientRequest request:
                request.Abandon("the stream's node is starting", RefusalCode.Stopping);
                break;
            case LookForMembers:
                _hungCalls.Check();
                break;
            case RecoveredEvents or RecoveryFinished or StateMachineReady or ISnapshotReport or ApplyFailed or VetoWatch.Checked
                or DiskFinding:
                if (start.Take(message) is { } core)
                {
                    StartCore(core, start);
                }

                break;
            case RaftInput or StrangerFrame or SpeaksFromElsewhere or ForwardedAnswers or TracedEntries or IFeatureInput or MachineReports
                or MemberBlocked:
                // Dropped: there is no core to handle these yet, and the protocol tolerates lost messages.
                break;
            default:
                OnStartingOrRunning(message);
                break;
        }
    }

    /// <summary>
    /// Ends the starting phase: adopts the recovered core, takes its first step, opens the gate for clients and peers, and tells the
    /// stream's actor that the member has started.
    /// </summary>
    private void StartCore(RaftCore core, NodeStart start)
    {
        Core = core;
        _start = null;
        _peers.Start();
        _storage.Start(start);
        _watcher?.OnStarted(core);
        _features.Start(start.Verdict);
        _features.Step(_jobs.Attach());
        Step(new RaftInput.Start());
        if (IsEnding && Link.Definition.Import is not null)
        {
            // A sole founder imports its data in that first step. The import has ended the node, so the start must not report success.
            return;
        }

        _features.Step(start.Verdict);
        if (start.Paused is { } paused)
        {
            _apply.TryHandle(paused);
        }

        _drain.ShutDownIfAsked();
        _health.Review();
        Link.Gate.Open(Self, _peers.Channels.Actors);
        _peers.Missing.Start();
        Context.Parent.Tell(new NodeStarted());
    }

    /// <summary>Handles a message while the node runs, by passing it to the core or to the part that is responsible for it.</summary>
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
                RunPeriodicChecks();
                break;
            case MemberProgress.ReviewDue:
                _health.Review();
                _health.LogChange();
                break;
            case DiskFinding:
                OnOldDiskFound();
                break;
            case SweepRequests:
                _requests.Sweep();
                _drain.Continue();
                break;
            default:
                OfferToParts(message);
                break;
        }
    }

    /// <summary>
    /// Runs the checks that are due once in each <c>election-timeout-max</c>: for a hung state machine, silent members, the end of a backup
    /// folder's veto against founding the stream, the member's health, and subscribers that wait for a page of commands.
    /// </summary>
    private void RunPeriodicChecks()
    {
        _hungCalls.Check();
        if (_hungCalls.IsCommandHung)
        {
            _features.Step(new CommandHangs());
        }

        _peers.Missing.Check();
        _peers.Vetoes.Review();
        _health.Review();
        _health.LogChange();
        _requests.ReviewPages();
    }

    /// <summary>
    /// Handles the news that the disk is an old copy, from a backup folder that could not be read at the start. The next start learns that
    /// before the member takes part.
    /// </summary>
    private void OnOldDiskFound()
    {
        if (!Core.HasForgottenEntries)
        {
            Restart("the backup folder shows that this member has lost entries");
        }
    }

    /// <summary>
    /// Offers a message to the apply loop, the storage and the peers, in that order. If none handles it, it goes to
    /// <see cref="OnStartingOrRunning"/>.
    /// </summary>
    private void OfferToParts(object message)
    {
        bool isHandled = _apply.TryHandle(message) || _storage.TryHandle(message) || _peers.TryHandle(message, Sender);
        if (!isHandled)
        {
            OnStartingOrRunning(message);
        }
        else if (message is Features.Comparison.VerdictWritten)
        {
            // A graceful stop may have waited until the result of a state comparison was stored.
            _drain.Continue();
        }
    }

    /// <summary>
    /// Handles the messages that matter both during recovery and afterwards, such as failures of children and requests to stop. A message
    /// of a peer's application is dropped while no state machine can take it.
    /// </summary>
    private void OnStartingOrRunning(object message)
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
                _jobs.Notify();
                _drain.ShutDownIfAsked();
                break;
            case StopNode:
                _jobs.Notify();
                _drain.Begin();
                break;
            case Terminated terminated:
                OnChildTerminated(terminated.ActorRef);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>
    /// Handles a message after <see cref="End"/>. Requests are refused and most messages ignored. The actor stops when the state machine's
    /// actor has stopped, or has taken too long.
    /// </summary>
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

    /// <summary>Carries out one effect of the core, by passing it to the part or child actor that is responsible for it.</summary>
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
                // A forced recovery concerns two parts: it changes this member's identity, and the operator waits for its answer.
                _peers.TryRun(effect);
                _requests.TryRun(effect);
                break;
            default:
                bool isDone = _requests.TryRun(effect) || _storage.TryRun(effect) || _peers.TryRun(effect);
                if (!isDone)
                {
                    throw new RaftActorsException($"The effect {effect.GetType().Name} is not supported.");
                }

                break;
        }
    }

    /// <summary>
    /// Gives a peer's protocol message to the core, and then informs the parts that watch such messages. The election actor learns of a
    /// vote reply, and the member's health of every message. A follower's request for a read index makes a leader send a delayed notice of
    /// its commit index at once.
    /// </summary>
    private void OnReceived(RaftInput.Received received)
    {
        Step(received);
        if (received.Message is RequestVoteReply reply)
        {
            // The core does not count the vote of a member that has not introduced itself. Such a member has to be asked again, because
            // only another reply repeats an introduction that was lost.
            bool isCounted = !Core.AwaitsVoteOf(received.From);
            _children.Election.Tell(new VoteAnswered(received.From, reply.RequestTerm, reply.PreVote, isCounted));
        }

        _health.OnReceived(received);
        if (received.Message is ReadIndexRequest)
        {
            _apply.Notice.OnReadIndexRequest();
        }
    }

    /// <summary>
    /// Records a replicator's report that its connection has opened or broken. If it has broken while the node runs, the core and the
    /// requests that depend on that peer are told. Reports of closed channels are ignored.
    /// </summary>
    private void OnReachability(PeerReachability reachability)
    {
        bool isCurrent = _peers.Channels.OnReachability(reachability, Sender);
        if (isCurrent && _start is null && !reachability.Reachable)
        {
            _requests.OnUnreachable(reachability.Peer);
            Step(new RaftInput.PeerUnreachable(reachability.Peer) { IsDown = reachability.IsDown });
        }
    }

    /// <summary>
    /// Reacts to the unexpected end of a child. Without the journal the node fails. Without the state machine it applies nothing more, but
    /// still votes and stores the log. Any other child's end crashes the node.
    /// </summary>
    private void OnChildTerminated(IActorRef child)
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
            // The child has used up its restarts. Throwing makes the stream's actor restart the node, with backoff.
            throw new RaftActorsException($"{child.Path.Name} of stream {Link.Id} was restarted too often.");
        }
    }

    /// <summary>
    /// Ends the node when a graceful stop has finished waiting for open requests and for the transfer of leadership, and tells the stream's
    /// actor that this end is intended.
    /// </summary>
    private void EndDrained()
    {
        Context.Parent.Tell(new NodeDrained());
        End("the stream has been stopped", RefusalCode.Stopping, null);
    }

    /// <summary>
    /// Enters the ending phase: refuses all open and later requests with this reason and code, and stops timers, replicators and the
    /// journal. The actor itself stops when the state machine has had its last calls, or after <see cref="LastCallsTimeout"/>.
    /// </summary>
    private void End(string reason, RefusalCode code, Exception? cause)
    {
        IsEnding = true;
        _inputs.Clear();
        Link.Status.Leading.SetElected(Term.Zero, Context.System.EventStream);
        Link.Gate.Close(Self, reason, code);
        _jobs.Close();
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
        Timers.StartSingleTimer(nameof(EndTimedOut), new EndTimedOut(), LastCallsTimeout);
    }
}
