using Akka.Actor;
using RaftActors.Internal.Common;
using RaftActors.Internal.Log;
using RaftActors.Internal.NodeParts;
using RaftActors.Internal.Peers;
using RaftActors.Internal.Snapshots;
using RaftActors.Internal.StateMachine;
using RaftActors.Internal.Subscriptions;
using RaftActors.Internal.Typed;
using RaftActors.Internal.Wire;

namespace RaftActors.Internal.Replicas;

/// <summary>
/// The part of a node that keeps the members' state machines alike: versions, skipped entries, state comparison, rebuilds and time. It
/// routes the node's events to one class for each of these.
/// </summary>
internal sealed class ReplicaOversight
{
    private readonly INode _node;
    private readonly IActorRef _self;
    private readonly IActorRef _stateMachine;
    private readonly Applying _applying;
    private readonly IActorRef _snapshotActor;
    private readonly MachineTraits _machine;
    private readonly ReplicaPeers _peers;
    private readonly RuleEntries _rules;
    private readonly VersionRaising _versions;
    private readonly LocalBuilds _builds;
    private readonly OwnBuild _build;
    private readonly BuildPublisher _publisher;
    private readonly SkippedEntries _skipped;
    private readonly SkipRequests _skipRequests;
    private readonly StateComparison _comparison;
    private readonly OwnVerdicts _verdicts;
    private readonly RebuildSource _source;
    private readonly ClusterDate _date;
    private readonly LeaderTime _time;
    private readonly TimerFiring _firing;
    private StateRebuild? _rebuild;
    private NodeId _hashFor;
    private string? _restartReason;

    public ReplicaOversight(
        INode node,
        IActorRef self,
        IActorRef stateMachine,
        IActorRef snapshotActor,
        MemberChannels channels,
        Applying applying,
        SnapshotSchedule snapshots,
        HeldLog held,
        Lazy<SnapshotStorage> storage,
        MachineTraits machine,
        MemberHealth health,
        NodeEnvironment environment)
    {
        _machine = machine;
        (_node, _self, _stateMachine, _applying, _snapshotActor) = (node, self, stateMachine, applying, snapshotActor);
        _peers = new ReplicaPeers(node, channels, self);
        _rules = new RuleEntries(node);
        _builds = environment.Builds;
        _build = new OwnBuild(node.Link.Definition, machine, _builds);
        _versions = new VersionRaising(node, _peers, _rules, applying, _build, _builds);
        _publisher = new BuildPublisher(node, self, _peers, _rules, applying, health, _versions, _build, _builds);
        _skipped = new SkippedEntries(node, _rules);
        _comparison = new StateComparison(node, _peers, _machine, stateMachine);
        _verdicts = new OwnVerdicts(node, applying, self, stateMachine, storage);
        _source = new RebuildSource(node, _peers, _rules, _versions, applying, snapshots);
        _date = new ClusterDate(node, _peers, environment.Clock);
        _time = new LeaderTime(node, _date, _machine);
        _firing = new TimerFiring(node, _time, applying, _machine, stateMachine);
        Gate = new CommandGate(node, _rules, _versions, _time, applying, _machine);
        SkipSearch search = new(node, _time, _rules, _machine, stateMachine);
        _skipRequests = new SkipRequests(node, _peers, _rules, applying, _machine, search);
        Holds = new HoldChecks(node, _peers, _rules, held, _machine);
        applying.Admit = _skipped.Admit;
    }

    public CommandGate Gate { get; }

    public HoldChecks Holds { get; }

    /// <summary>Why the node has to restart with a new state machine; null when it need not.</summary>
    public string? RestartReason =>
        _verdicts.IsWriting ? null : _restartReason ?? (_verdicts.IsAcquitted ? "its state matches the majority's again" : null);

    /// <summary>The core runs, and no request has been taken yet.</summary>
    public void Start(NodeStart start) => _verdicts.Start(start);

    /// <summary>The running node has handled a message.</summary>
    public void AfterMessage()
    {
        _publisher.Review();
        Holds.Review();
    }

    public StreamStatus Complete(StreamStatus status) => status with
    {
        StateMachineVersion = _machine.Version,
        EffectiveVersion = _rules.Applied.Version,
        IsRollbackPossible = _versions.IsRollbackPossible,
        FinalizationWaitsFor = _versions.IsRollbackPossible ? _builds.WaitsFor : null,
        VerifiedIndex = _verdicts.Verified,
    };

    /// <summary>Sees every message that the node receives while it starts.</summary>
    public void OnStarting(object message)
    {
        switch (message)
        {
            case StateMachineReady ready:
                _machine.Learn(ready);
                break;
            case RulesApplied applied:
                Handle(applied);
                break;
            case RecoveredEvents recovered:
                foreach (EntriesAppended appended in recovered.Events.OfType<EntriesAppended>())
                {
                    _rules.OnAppended(appended.Batch);
                }

                break;
        }
    }

    public void OnAppended(EntryBatch batch)
    {
        if (_rules.OnAppended(batch) is { } added)
        {
            _skipped.OnAppended(batch.LastId, added);
            _publisher.Invalidate();
        }
    }

    public void OnApplied()
    {
        if (_machine.Tables?.Status is { } status)
        {
            _time.OnApplied(status);
            _firing.OnApplied(status);
        }
    }

    public void OnRoleChanged()
    {
        _peers.Forget();
        _versions.OnRoleChanged();
        _skipRequests.OnRoleChanged();
        _comparison.OnRoleChanged();
        _date.OnRoleChanged();
        _time.OnRoleChanged();
        _firing.OnRoleChanged();
        Gate.OnRoleChanged();
        OnMembershipChanged();
    }

    public void OnMembershipChanged()
    {
        _publisher.Invalidate();
        if (_node.Core.Role == Role.Leader && _build.NeedsRules)
        {
            // The effects of the current step must be done before an entry is appended.
            _self.Tell(new LeaderViewChanged());
        }
    }

    public void OnSnapshotReport(ISnapshotReport report)
    {
        switch (report)
        {
            case SnapshotNotTaken { Cause: SnapshotMismatchException mismatch }:
                _applying.SnapshotMismatch = $"no snapshot is taken and the log is kept: {mismatch.Message}";
                break;
            case SnapshotOnDisk:
                _applying.SnapshotMismatch = null;
                break;
            case StateRestored:
                _verdicts.OnStateReplaced();
                _publisher.Invalidate();
                break;
            case CompactionOnDisk onDisk when _rebuild is not null:
                _rebuild.OnCompacted(onDisk.Compaction.Snapshot.Last.Index);
                _self.Tell(ReplicaTimer.Rebuild);
                break;
        }
    }

    public void Take(PendingRepair request)
    {
        if (request is PendingSkip skip)
        {
            _skipRequests.Take(skip);
        }
        else if (_rebuild is not null)
        {
            request.GiveUp("this member is already being rebuilt");
        }
        else if (!_machine.SupportsSnapshots)
        {
            _verdicts.OnRebuilt();
            _restartReason = "an operator has asked for a rebuild";
            request.Answer(new RepairAnswer(RepairOutcome.Done, "the state machine has no snapshots, so the member replays its whole log"));
        }
        else if (_node.Core.Leader.IsNone || _node.Core.Role == Role.Leader)
        {
            request.GiveUp("a member is rebuilt from the leader, so another member must lead; transfer leadership to one that you trust");
        }
        else
        {
            _rebuild = new StateRebuild((PendingRebuild)request, _node, _peers, _applying, _snapshotActor);
            _rebuild.Start(_stateMachine);
        }
    }

    public void Handle(object message)
    {
        switch (message)
        {
            case ReplicaEnvelope envelope:
                Receive(envelope);
                break;
            case ReplicaTimer timer:
                OnTimer(timer);
                break;
            case PeerSeen seen when _node.Core.Role == Role.Leader:
                _peers.OnSeen(seen);
                _publisher.Invalidate();
                _publisher.Review();
                _versions.OnViewChanged();
                _comparison.OnPeerSeen(seen.Peer);
                break;
            case LeaderViewChanged:
                _versions.OnViewChanged();
                break;
            case FinalizationDue due:
                _versions.Follow(due);
                break;
            case RulesApplied applied:
                _rules.OnApplied(applied.Index, applied.Rules);
                _publisher.Invalidate();
                break;
            case StateHashed hashed:
                _verdicts.OnHashed(hashed.Report);
                _comparison.OnOwnHash(hashed.Report);
                _peers.Send(_node.Core.Role == Role.Leader ? _node.Link.Self : _hashFor, hashed.Report);
                break;
            case TimersCollected collected:
                _firing.OnCollected(collected);
                break;
            case EntriesTried tried:
                _skipRequests.OnTried(tried);
                break;
            case SnapshotFetched fetched:
                _rebuild?.OnFetched(fetched);
                break;
            case VerdictWritten written:
                _verdicts.OnWritten(written);
                break;
        }

        if (_rebuild is { HasEnded: true } ended)
        {
            _rebuild = null;
            if (ended.IsDone)
            {
                _verdicts.OnRebuilt();
            }

            _restartReason ??= ended.NeedsRestart ? "a rebuild has ended" : null;
        }
    }

    private void OnTimer(ReplicaTimer timer)
    {
        if (timer == ReplicaTimer.Versions)
        {
            _versions.OnTimer();
            _publisher.Invalidate();
        }
        else if (timer == ReplicaTimer.Comparison)
        {
            _comparison.OnTimer();
        }
        else if (timer == ReplicaTimer.Verdict)
        {
            _verdicts.OnTimer();
        }
        else if (timer == ReplicaTimer.Date)
        {
            _date.OnTimer();
        }
        else if (timer == ReplicaTimer.Firing)
        {
            _firing.OnTimer();
        }
        else if (timer == ReplicaTimer.Rebuild)
        {
            _rebuild?.Continue();
        }
        else
        {
            _skipRequests.OnTimer();
            _restartReason ??= _skipped.NeedsReplay() ? "an operator has skipped an entry" : null;
        }
    }

    private void Receive(ReplicaEnvelope envelope)
    {
        NodeId from = envelope.From;
        bool isOfThisTerm = envelope.Term == _node.Core.Term;
        bool isFromLeader = isOfThisTerm && from == _node.Core.Leader;
        bool isFromMember = _node.Core.Membership.Find(from) is not null;
        bool isToLeader = isOfThisTerm && isFromMember && _node.Core.Role == Role.Leader;
        switch (envelope.Message)
        {
            case VersionPoll poll when isFromLeader:
                Gate.OnPolled(envelope.Term);
                _peers.Send(from, _versions.Answer(poll));
                break;
            case VersionPoll when isToLeader:
                _versions.OnAskedForSchema();
                break;
            case DeploymentMessage message when isFromMember:
                _builds.Finalizer.Tell(new DeploymentFrame(_node.Link, from, message));
                break;
            case VersionReport report when isToLeader:
                _versions.OnReport(from, report);
                _publisher.Invalidate();
                break;
            case DatePoll poll:
                _date.Answer(from, poll);
                break;
            case DateReport report when isToLeader:
                _date.OnReport(from, report);
                _firing.Plan();
                break;
            case SkipPoll poll when isFromLeader:
                _peers.Send(from, _skipRequests.Report(poll));
                break;
            case SkipReport report when isToLeader:
                _skipRequests.OnReport(from, report);
                break;
            case HoldPoll poll when isFromMember:
                Holds.OnPoll(from, poll);
                break;
            case HoldReport report:
                Holds.OnReport(from, report);
                break;
            case HashPoll poll when isFromLeader:
                _hashFor = from;
                _stateMachine.Tell(poll);
                break;
            case HashReport report when isToLeader:
                _comparison.OnReport(from, report);
                break;
            case HashVerdict verdict when isFromMember:
                _verdicts.OnVerdict(verdict);
                break;
            case StateWanted wanted when isToLeader:
                _source.OnWanted(from, wanted);
                break;
            case StateOffered or StateRefused:
                _rebuild?.OnMessage(from, envelope.Message);
                break;
        }
    }
}
