using System.Collections.Frozen;
using Akka.Actor;
using Akka.Event;
using RaftActors.Features;
using RaftActors.Internal.Clients;
using RaftActors.Internal.Compaction;
using RaftActors.Internal.Compression;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Dispatch;
using RaftActors.Internal.Election;
using RaftActors.Internal.FeatureHosting;
using RaftActors.Internal.Health;
using RaftActors.Internal.Heartbeats;
using RaftActors.Internal.Journaling;
using RaftActors.Internal.Log;
using RaftActors.Internal.NodeServices;
using RaftActors.Internal.Peers;
using RaftActors.Internal.Snapshots;
using RaftActors.Internal.StateMachine;
using RaftActors.Internal.Subscriptions;
using RaftActors.Remoting;

namespace RaftActors.Internal.Node;

/// <summary>
/// Owns the protocol core of this member. Everything that happens becomes an input of the core, and this is the one place where the core's
/// effects become messages to the actors below. Never blocks, never asks, never awaits.
/// </summary>
/// <remarks>
/// What is kept beside the core is in plain classes, one for each concern; this actor gives them their messages. A crash ends it: what it
/// knew is rebuilt from the journal by a new one, and clients learn that the outcome is unknown.
/// </remarks>
internal sealed partial class NodeActor : UntypedActor, IWithTimers, INode, IChannelHost
{
    private readonly StreamLink _link;
    private readonly NodeEnvironment _environment;
    private readonly ILoggingAdapter _log;
    private readonly Queue<RaftInput> _inputs = new();

    private readonly IActorRef _journal;
    private readonly IActorRef _stateMachine;
    private IActorRef _snapshotActor;
    private IActorRef _election = ActorRefs.Nobody;

    private readonly OpenProposals _openProposals = new();
    private readonly OpenRequests _openRequests = new();
    private readonly JournalWrites _writes;
    private readonly JournalReads _journalReads;
    private readonly MemberChannels _channels;
    private readonly EntryTraces _traces;
    private readonly SharedAppends _appends;
    private readonly MissingMembers _missing;
    private readonly MemberHeartbeats _heartbeats;
    private readonly MemberIdentity _identity;
    private readonly DiskWatch _disk;
    private readonly MemberHealth _health;
    private readonly Applying _applying;
    private readonly Proposals _proposals;
    private readonly ForwardedProposals _forwarded;
    private readonly FormerFollowers _formerFollowers;
    private readonly Reads _reads;
    private readonly SessionTime _sessionTime;
    private readonly CommitNotice _commitNotice;
    private readonly SnapshotSchedule _snapshots;
    private readonly UnreadableStorage _unreadable;
    private readonly OperatorRequests _operators;
    private readonly FeatureHost _features;
    private readonly CommandGate _gate;
    private readonly CommandPages _pages;

    /// <summary>Null when the node has started.</summary>
    private NodeStart? _start;
    private RaftCore _core = null!;
    private JournalTail? _tail;
    private bool _isStepping;
    private bool _isFlushQueued;

    public NodeActor(StreamLink link, NodeEnvironment environment)
    {
        _link = link;
        _log = StreamLog.Of(Context, link.Definition);
        _environment = environment;
        foreach (Member peer in link.Definition.Members)
        {
            link.Status.Peer(peer.Id).RenewIncoming();
        }

        Lazy<SnapshotStorage> storage = SnapshotStorage.Of(link, environment, Context.System);
        _stateMachine = Start(FsmCallerActor.Props(link, environment), NodeSupervision.StateMachine);
        _journal = Start(LogActor.Props(link.Id, Me, environment, link.Settings), NodeSupervision.Journal);
        _snapshotActor = Start(SnapshotActor.Props(link, environment.Clock, storage), NodeSupervision.Snapshots);
        _start = new NodeStart(this, environment, Self, _stateMachine, _snapshotActor, storage);

        _channels = new MemberChannels(this, this, environment.Transport);
        _traces = new EntryTraces(_channels);
        _appends = new SharedAppends(link);
        _writes = new JournalWrites(this, _traces);
        _journalReads = new JournalReads(this, _journal);
        _missing = new MissingMembers(this, _channels, environment);
        _heartbeats = new MemberHeartbeats(this, Self, _channels, environment);
        _identity = new MemberIdentity(this, _channels);
        _applying = new Applying(link.Settings.ApplyWindowEntries, _openProposals);
        _disk = new DiskWatch(this, _writes);
        _health = new MemberHealth(this, _applying, _disk);
        _sessionTime = new SessionTime(this);
        _forwarded = new ForwardedProposals(this, _openProposals, _channels, environment.Randomness.Next());
        _formerFollowers = new FormerFollowers(this, _channels);
        _reads = new Reads(this, _health, _applying, _stateMachine);
        _commitNotice = new CommitNotice(this);
        MachineView machine = new();
        HeldLog held = new(this, _applying, machine, _stateMachine, storage, environment.Clock);
        _snapshots = new(this, _applying, machine, _stateMachine, _snapshotActor, storage, environment.Randomness, held);
        _pages = new CommandPages(this, _applying, machine, _journalReads, held, _stateMachine, environment.Clock);
        _unreadable = new UnreadableStorage(this, _snapshots);
        _operators = new OperatorRequests(this, _channels, _snapshots, held);
        FeaturePorts ports = new(Self, _stateMachine, _snapshotActor, _channels, _applying, _health, _snapshots, held, storage);
        _features = new FeatureHost(this, environment, machine, ports);
        _gate = new CommandGate(this, _features, machine);
        bool isWatched = environment.Watcher is not null;
        _proposals = new Proposals(this, _openProposals, _applying, _channels, _forwarded, _sessionTime, _traces, isWatched, _gate);
        _sweepEvery = TimeSpan.FromMilliseconds(Math.Clamp(link.Settings.ClientTimeout.TotalMilliseconds / 50, 10, 100));

        _channels.OpenDefined();
        _election = Start(ElectionActor.Props(link.Settings, environment.Clock, () => _channels.Actors), "election");
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public TimeSpan Now => _environment.Clock.Now;

    StreamLink INode.Link => _link;

    RaftCore INode.Core => _core;

    ILoggingAdapter INode.Log => _log;

    private NodeId Me => _link.Self;

    public static Props Props(StreamLink link, NodeEnvironment environment) =>
        ActorProps.Of(() => new NodeActor(link, environment))
            .WithDispatcher(NodeEnvironment.Consensus)
            .WithMailbox(NodeEnvironment.TwoLanes);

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
        _heartbeats.Read(now, _inputs);
        _inputs.Enqueue(input);
        while (_inputs.TryDequeue(out RaftInput? next))
        {
            _environment.Watcher?.OnInput(_core, next);
            IReadOnlyList<Effect> effects = _core.Step(now, next);
            for (int i = 0; i < effects.Count; i++)
            {
                _environment.Watcher?.OnEffect(_core, effects[i]);
                Run(effects[i]);
            }

            _environment.Watcher?.OnStepped(_core);
        }

        _isStepping = false;
    }

    public void Publish(object streamEvent) => Context.System.EventStream.Publish(streamEvent);

    IActorRef IChannelHost.StartChannel(Member peer, string name) =>
        new PeerChannel(_link, peer, _environment, Self, replicator => Start(replicator, name));

    void IChannelHost.StopChannel(IActorRef channel) => Context.Stop(Context.Unwatch(((PeerChannel)channel).Replicator));

    void IChannelHost.OnChannelsChanged(FrozenDictionary<NodeId, IActorRef> channels)
    {
        _election.Tell(new ChannelsChanged(channels));
        _heartbeats.OnChanged();
        if (!_isEnding)
        {
            _link.Gate.Open(Self, channels);
        }
    }

    protected override SupervisorStrategy SupervisorStrategy() => new NodeSupervision();

    protected override void PostStop()
    {
        (string reason, RefusalCode code) = RequestGate.Closed;
        _link.Gate.Close(Self, reason, code);
        _link.Status.Leading.SetElected(Term.Zero, Context.System.EventStream);
        _heartbeats.Stop();
        AbandonOpen(reason, code);
    }

    protected override void OnReceive(object message)
    {
        if (_isEnding)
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
            OnRunning(message);
        }

        if (_start is null && !_isEnding)
        {
            if (_openProposals.Leaderless > 0 || _gate.IsHolding)
            {
                EnsureSweep();
            }

            _heartbeats.Publish();
            _features.AfterMessage();
            if (_features.RestartReason is { } reason && !_isEnding)
            {
                Restart(reason);
            }
        }
    }

    private void OnRunning(object message)
    {
        switch (message)
        {
            case ClientRequest request:
                Take(request);
                break;
            case FlushRequests:
                Flush();
                break;
            case CommitsTellable:
                _commitNotice.Send();
                break;
            case RaftInput.Received received:
                OnReceived(received);
                break;
            case RaftInput.Durable durable:
                _writes.OnDurable(durable.Mark);
                Step(durable);
                _snapshots.OnDurable();
                break;
            case RaftInput.Applied applied:
                OnApplied(applied);
                break;
            case TimerTick tick:
                _timerLag.Note(Now, tick.Deadline);
                Step(tick.Elapsed);
                break;
            case RaftInput input:
                Step(input);
                break;
            case ClockDue:
                _sessionTime.OnClockDue(_proposals.IsStopping);
                break;
            case JournalRead read:
                _journalReads.OnRead(read);
                break;
            case JournalReadFailed failed:
                _journalReads.OnFailed(failed);
                break;
            case SnapshotUnreadable unreadable:
                _unreadable.OnSnapshotUnreadable(unreadable);
                break;
            case ForwardedAnswers answers:
                _proposals.OnForwardedAnswers(answers);
                break;
            case PeerDrained drained:
                if (_formerFollowers.OnDrained(drained.Peer))
                {
                    EndWhenDrained();
                }

                break;
            case TracedEntries traced:
                _traces.Expect(traced);
                break;
            case StrangerFrame stranger:
                _channels.OnStranger(stranger, Sender);
                break;
            case RetireChannel retire:
                _channels.OnRetire(retire.Peer);
                break;
            case SpeaksFromElsewhere elsewhere:
                _missing.OnSpeaksFromElsewhere(elsewhere);
                break;
            case LookForMembers:
                _missing.Look();
                _health.LogChange();
                _pages.Review();
                break;
            case SweepRequests:
                Sweep();
                break;
            case StateRestored restored:
                _features.OnSnapshotReport(restored);
                _snapshots.OnRestored(restored);
                OnApplied(new RaftInput.Applied(restored.Index));
                break;
            case ISnapshotReport report:
                _features.OnSnapshotReport(report);
                _snapshots.OnReport(report);
                break;
            case IFeatureInput input:
                OnFeatureInputs(input);
                break;
            case MachineReports reports:
                OnFeatureInputs(reports.Inputs);
                break;
            case ApplyFailed failed:
                OnApplyFailed(failed);
                break;
            default:
                OnAlways(message);
                break;
        }
    }

    private void Take(ClientRequest request)
    {
        if (request.IsAnswered)
        {
            return;
        }

        if (_proposals.IsStopping && request is not PendingStatus)
        {
            request.Abandon("the stream is being stopped", RefusalCode.Stopping);
            return;
        }

        if (_pages.TryTake(request))
        {
            return;
        }

        if (request is not PendingProposal proposal)
        {
            EnsureSweep();
            Serve(request);
            return;
        }

        EnsureSweep(proposal);
        if (_proposals.Take(proposal))
        {
            _proposals.Flush();
        }
        else
        {
            QueueFlush();
        }
    }

    /// <summary>
    /// A marker behind the requests that are in the mailbox already: what has gathered when it arrives becomes one batch. No timer, no
    /// added delay.
    /// </summary>
    private void QueueFlush()
    {
        if (!_isFlushQueued)
        {
            _isFlushQueued = true;
            Self.Tell(FlushRequests.Instance);
        }
    }

    private void Flush()
    {
        _isFlushQueued = false;
        _proposals.Flush();
        _reads.Flush();
    }

    private void OnReceived(RaftInput.Received received)
    {
        Step(received);
        if (received.Message is RequestVoteReply reply)
        {
            // The core holds back the vote of a member that it has not met. If the introduction is lost, only another answer repeats it.
            _election.Tell(new VoteAnswered(received.From, reply.RequestTerm, reply.PreVote, !_core.AwaitsVoteOf(received.From)));
        }

        _health.OnReceived(received);
        if (received.Message is ReadIndexRequest)
        {
            _commitNotice.OnReadIndexRequest();
        }
    }

    private void Run(Effect effect)
    {
        switch (effect)
        {
            case Effect.Persist persist:
                Persist(persist);
                break;
            case Effect.Send send:
                if (_channels.Actors.TryGetValue(send.To, out IActorRef? channel))
                {
                    channel.Tell(_appends.Share(send.Message));
                }

                break;
            case Effect.ProposalAccepted accepted:
                _proposals.OnAccepted(accepted);
                break;
            case Effect.ProposalRefused refused:
                _proposals.OnRefused(refused);
                break;
            case Effect.Commit commit:
                _proposals.OnCommit();
                _applying.Add(commit);
                Apply();
                _operators.OnCommit();
                break;
            case Effect.ReadReady ready:
                _reads.OnReady(ready);
                break;
            case Effect.ReadRefused refused:
                _reads.OnRefused(refused);
                break;
            case Effect.ReadEntries read:
                _journalReads.Read(read);
                break;
            case Effect.StartTimer or Effect.StopTimer or Effect.BeginVoteRound or Effect.EndVoteRound:
                _election.Tell(effect);
                break;
            case Effect.Quiesced quiesced:
                Rest(quiesced);
                break;
            case Effect.Resumed:
                Resume();
                break;
            case Effect.SendSnapshot send:
                _snapshots.Send(send);
                break;
            case Effect.StopSendingSnapshot or Effect.SnapshotAcknowledged or Effect.StoreSnapshotBlock:
                _snapshotActor.Tell(effect);
                break;
            case Effect.SnapshotNeeded needed:
                _unreadable.OnSnapshotNeeded(needed.Peer);
                break;
            case Effect.RestoreState restore:
                _snapshots.Restore(restore.Snapshot);
                break;
            case Effect.RoleChanged change:
                OnRoleChanged(change);
                break;
            case Effect.MembershipChanged change:
                _features.Step(new MembershipChanged());
                OnMembershipChanged(change);
                break;
            default:
                // The end of a forced recovery concerns both.
                if (!(_identity.Run(effect) | _operators.Run(effect)))
                {
                    throw new RaftActorsException($"The effect {effect.GetType().Name} is not supported.");
                }

                break;
        }
    }

    private void Persist(Effect.Persist persist)
    {
        if (persist.Event is EntriesAppended entries)
        {
            // Before anybody gets the batch: the journal and the peers see the same.
            BatchPacking.Pack(entries.Batch, _link.Settings);
            _features.Step(new EntriesLogged(entries.Batch));
        }

        _writes.Add(persist);
        if (_tail is null)
        {
            _journal.Tell(persist);
        }
        else
        {
            _tail.Add(persist);
        }
    }

    /// <summary>Gives the state machine as much of what is committed as it may have now.</summary>
    private void Apply()
    {
        if (!_isEnding && _applying.TakeNext(_features) is { } runs)
        {
            _stateMachine.Tell(runs);
        }
    }

    private void OnApplied(RaftInput.Applied applied)
    {
        _applying.OnApplied(applied.Index);
        _link.Status.AppliedIndex = applied.Index;
        Step(applied);
        Apply();
        _health.OnApplied();
        _snapshots.TakeWhenDue();
        _commitNotice.OnApplied();
        _pages.Review();
        OnFeatureInputs(EntriesApplied.Instance);
    }

    /// <summary>Any input of the features may release committed entries or proposals that they have held back.</summary>
    private void OnFeatureInputs(params ReadOnlySpan<IFeatureInput> inputs)
    {
        foreach (IFeatureInput input in inputs)
        {
            _features.Step(input);
        }

        Apply();
        if (_gate.IsHolding)
        {
            QueueFlush();
        }
    }

    private IActorRef Start(Props props, string name) => Context.Watch(Context.ActorOf(props, name));
}
