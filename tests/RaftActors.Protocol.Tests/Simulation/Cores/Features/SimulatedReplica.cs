using RaftActors.Features;
using RaftActors.Features.Answers;
using RaftActors.Features.Commands;
using RaftActors.Features.Comparison;
using RaftActors.Features.Deployments;
using RaftActors.Features.Machines;
using RaftActors.Features.Messaging;
using RaftActors.Features.Migrations;
using RaftActors.Features.Readers;
using RaftActors.Features.Rebuilds;
using RaftActors.Features.Skips;
using RaftActors.Features.Versions;

namespace RaftActors.Protocol.Tests.Simulation.Features;

/// <summary>Hosts the real <see cref="FeatureCore"/> and <see cref="Finalizer"/> of one member, from one start to the next crash.</summary>
internal sealed class SimulatedReplica : IKnownBuilds, INodeSurvey
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(1.5);

    private readonly SimulatedMember _host;
    private readonly FeatureWorld _world;
    private readonly FeatureContext _member;
    private readonly FeatureCore _core;
    private readonly Finalizer _finalizer;
    private readonly Dictionary<FeatureRequest, Action<FeatureAnswer>> _requests = [];
    private readonly Dictionary<NodeId, int> _seenRuns = [];
    private readonly List<(EntryRun Run, SkippedEntry[]? Skipped)> _admitted = [];
    private readonly Queue<MachineRequest> _deferred = new();
    private (Role, Term, NodeId)? _role;
    private LogIndex _recorded;
    private LogIndex _committed;
    private LogIndex _ownSnapshot;
    private bool _isRunningEffects;
    private bool _isRestarting;
    private bool _watchesLag;
    private bool _awaitedDecision;

    public SimulatedReplica(SimulatedMember host, FeatureWorld world, RaftCore raft)
    {
        (_host, _world, _recorded) = (host, world, raft.Snapshot?.Last.Index ?? default);
        Application = new SimulatedApplication(world, raft);
        RuleEntries rules = new();
        MachineTraits traits = Application.State.Traits;
        _member = new FeatureContext(raft, FeatureWorld.Options, traits, new OwnBuild(traits, this), rules, Conditions)
        {
            Answers = Application.Answers,
        };
        _core = new FeatureCore(_member);
        _finalizer = new Finalizer(this, FeatureWorld.Options, (long)host.Random.Next());
        foreach (EntriesAppended appended in host.Journal.Durable.OfType<EntriesAppended>())
        {
            rules.OnAppended(appended.Batch);
        }
    }

    public SimulatedApplication Application { get; }

    public Finalization Latest { get => field.Latest(_member.Rules.Applied.Finalization); private set; } = Finalization.None;

    public string? Failure => _member.Failure;

    /// <summary>The state is not fit for a snapshot: it has failed, or is in the middle of a batch.</summary>
    public bool IsUnsettled => Failure is not null || _admitted.Count > 0;

    public bool IsDisputed { get; private set; }

    public bool IsBusy => _requests.Count > 0 || _isRestarting;

    /// <summary>The log's base before and after the last snapshot of its own.</summary>
    public (LogIndex From, LogIndex To)? LastCompaction { get; private set; }

    public IEnumerable<NodeMember> Members =>
        [new(default, _host.Id, FeatureWorld.Options) { Membership = Raft.Membership, AwaitsDecision = Versions.AwaitsDecision }];

    private RaftCore Raft => _member.Raft;

    private VersionRaising Versions => _core.Get<VersionRaising>();

    private bool IsAlive => _host.Replica == this;

    private Conditions Conditions => new(_host.Clock, (_world.TrueDate + _world.DateErrors.GetValueOrDefault(_host.Id)).UtcTicks);

    public FinalizedBuild? OfTenants(string? catalog) => null;

    public FinalizedBuild? OfSiblings(long key) => null;

    public NodeReport Take()
    {
        bool serves = Failure is null && !Raft.Leader.IsNone && Raft.TermAt(Raft.AppliedIndex) == Raft.Term;
        MemberSurvey survey = new(default, _host.Id, "simulated")
        {
            Key = _member.Build.Key,
            Version = _member.Build.Value.Version,
            Gap = Versions.AppliedGap,
            IsCurrent = serves,
            Required = [.. Raft.Membership.Members.Select(member => member.Id)],
            Trouble = serves ? "" : "the stream does not serve",
        };
        return new NodeReport(_host.Id, Holds: false, LogRules.CurrentFormat, "", Latest, [survey])
        {
            Migrations = _core.Get<MigrationRound>().Survey() is var (stage, since, error)
                ? [new MigrationSurvey(survey.Label, stage, _host.Clock - since, error, Versions.IsBehindCluster)]
                : [],
        };
    }

    public void Start()
    {
        Report();
        Step(new VerdictRecovered(IsStoring: true, _world.Verdicts.GetValueOrDefault(_host.Id)));
    }

    public void Step(IFeatureInput input)
    {
        if (IsAlive)
        {
            if (input is ReplicaEnvelope envelope)
            {
                _world.Failures.OnReceived(Raft, envelope);
            }

            _core.Step(Conditions, input);
            RunEffects();
        }
    }

    /// <summary>Within a step of the Raft core. The features' effects wait until it has ended.</summary>
    public void OnEffect(Effect effect)
    {
        _world.Failures.OnEffect(Raft, effect);
        if (effect is Effect.Persist { Event: EntriesAppended appended })
        {
            _core.Step(Conditions, new EntriesLogged(appended.Batch));
        }
        else if (effect is Effect.RoleChanged change && _role != (change.Role, change.Term, change.Leader))
        {
            _role = (change.Role, change.Term, change.Leader);
            _seenRuns.Clear();
            Application.Led.UnionWith(change.Role == Role.Leader ? [change.Term] : []);
            _core.Step(Conditions, new RoleChanged());
        }
    }

    public void OnStepped(RaftInput input)
    {
        RunEffects();
        if (input is RaftInput.Received { Message: AppendEntriesReply, From: var peer } && _member.Leads
            && _host.Cluster[peer.Value].Run is int run && _seenRuns.GetValueOrDefault(peer) != run)
        {
            _seenRuns[peer] = run;
            Step(new PeerSeen(peer));
        }
        else if (input is RaftInput.Applied)
        {
            Step(EntriesApplied.Instance);
        }

        WatchLag();
        if (_core.AwaitsCommit && _committed != Raft.CommitIndex)
        {
            _committed = Raft.CommitIndex;
            Step(new CommitAdvanced());
        }

        if (_awaitedDecision != Versions.AwaitsDecision && (_awaitedDecision = !_awaitedDecision))
        {
            Later(TimeSpan.Zero, new LeaderViewChanged());
        }
    }

    /// <summary>The journal is durable, with this as its newest snapshot.</summary>
    public void OnDurable(LogIndex snapshot)
    {
        if (snapshot > _recorded)
        {
            Step(new SnapshotRecorded(_recorded = snapshot));
        }
    }

    /// <summary>A client's typed command. The result is its entry; null if this member does not take it now.</summary>
    public EntryId? Propose(byte[] command)
    {
        CommandAdmission admission = _core.Admission;
        bool isTaken = _member.Leads && Failure is null && admission.Begin(Conditions) == Intake.Pass
            && !admission.AwaitsTime(EntryKind.Normal, command) && !admission.AwaitsOutcome(command)
            && admission.WhyNot(command, out _) is null;
        EntryId? entry = isTaken ? Append([admission.Stamp(new ProposedEntry(EntryKind.Normal, command))]) : null;
        RunEffects();
        return entry;
    }

    /// <summary>A slow query blocks this leader, which transfers its leadership a little later.</summary>
    public void Block(TimeSpan duration)
    {
        if (!Application.IsPaused && !Application.IsBlocked)
        {
            Application.IsBlocked = true;
            _host.Later(duration / 4, () => _host.Take(new RaftInput.TransferLeadership(0, NodeId.None, duration)));
            _host.Later(duration, () => Application.IsBlocked = false);
        }
    }

    public void RetryMigration() => Step(new MigrationRetryWanted());

    public void Ask(FeatureRequest request, Action<FeatureAnswer> onAnswer)
    {
        _requests.Add(request, onAnswer);
        _host.Later(RequestTimeout, () =>
        {
            if (_requests.Remove(request))
            {
                Step(new RequestEnded(request));
            }
        });
        Step(request);
    }

    /// <summary>Applies committed entries as far as it can. False if they have to wait.</summary>
    public bool TryApply(IReadOnlyList<EntryBatch> batches, LogIndex first, LogIndex last)
    {
        foreach (EntryBatch batch in batches.Skip(_admitted.Count))
        {
            EntryRun run = new(batch, LogIndex.Max(first, batch.FirstIndex), LogIndex.Min(last, batch.LastIndex));
            if (!_core.MayApply(run, out SkippedEntry[]? skipped))
            {
                break;
            }

            _admitted.Add((run, skipped));
        }

        if (Application.IsBlocked)
        {
            return false;
        }

        _admitted.ForEach(next => Application.Apply(next.Run, next.Skipped));
        if (Application.IsPaused || (_admitted.Count < batches.Count && !Application.HasFailed))
        {
            Report();
            return false;
        }

        _admitted.Clear();
        return true;
    }

    /// <summary>Gives the features what has happened on the state machine's side.</summary>
    public void Report()
    {
        Application.State.Publish();
        Application.Events.CheckDropped(Application.AppliedIndex);
        while (Application.State.TakeEffect() is { } effect)
        {
            if (effect is FeatureEffect.Post post)
            {
                Step(post.Input);
            }
        }
    }

    public void ReportFailure()
    {
        if (IsAlive && Application.Stopped is { } stopped && _member.Stopped is null)
        {
            Step(stopped);
            _host.Take(new RaftInput.StateMachineFailed());
        }
    }

    /// <summary>Records a snapshot of its own. The simulation has no commands from before the log, so it keeps the log itself.</summary>
    public void Compact(SnapshotInfo snapshot)
    {
        LogIndex before = Raft.LogBase.Index;
        _ownSnapshot = snapshot.Last.Index;
        LogIndex[] held = [.. _core.Get<HoldChecks>().Readers.Positions.Values.Select(p => new LogIndex(p)).Where(p => p >= before)];
        _host.Take(new RaftInput.SnapshotTaken(snapshot) { Readers = held, MaxReaderLag = long.MaxValue });
        LastCompaction = (before, Raft.LogBase.Index);
        _world.CheckHolds(_host);
        Run(new FeatureEffect.AskMachine(new ForgetOutcomes(Raft.LogBase.Index)));
    }

    private void Later(TimeSpan delay, IFeatureInput input) => _host.Later(delay, () => Step(input));

    /// <summary>In the other profiles, the state machine stops on exceptions.</summary>
    private void WatchLag()
    {
        LogIndex due = Raft.CommitIndex;
        if (_host.Cluster.Profile.Mistakes && !_watchesLag && _member is { Leads: true, Stopped: null } && Raft.AppliedIndex < due)
        {
            _watchesLag = true;
            _host.Later(ApplyLags.After(FeatureWorld.Options), () =>
            {
                _watchesLag = false;
                if (Raft.AppliedIndex < due)
                {
                    Step(new ApplyLags());
                }
            });
        }
    }

    private EntryId? Append(IReadOnlyList<ProposedEntry> entries)
    {
        LogIndex before = Raft.LastEntry.Index;
        _host.Take(new RaftInput.Propose(0, entries));
        return Raft.LastEntry.Index > before ? Raft.LastEntry : null;
    }

    private void Send(NodeId to, ReplicaEnvelope envelope)
    {
        // Through the wire format, so that each message is encoded and decoded too.
        ReplicaEnvelope received = envelope with { Message = FeatureRegistry.Decode(envelope.Message.Encode())! };
        if (received.Message is HashVerdict { Agreement: Agreement.Diverged } verdict)
        {
            _world.Count("divergences");
            _world.OnJudgedDiverged(to, verdict);
        }

        if (to == _host.Id)
        {
            Later(TimeSpan.Zero, received);
        }
        else if (!to.IsNone)
        {
            _host.Cluster.Network.SendAny(_host.Id, to, received.Message, _ => _host.Cluster[to.Value].Replica?.Later(default, received));
        }
    }

    private void RunEffects()
    {
        if (_isRunningEffects)
        {
            return;
        }

        _isRunningEffects = true;
        while (IsAlive && _core.TakeEffect() is { } effect)
        {
            Run(effect);
        }

        _isRunningEffects = false;
    }

    private void Run(FeatureEffect effect)
    {
        switch (effect)
        {
            case FeatureEffect.Send send:
                Send(send.To, send.Envelope);
                break;
            case FeatureEffect.StartTimer start:
                Later(start.Delay, start.Elapsed);
                break;
            case FeatureEffect.Append append:
                Step(new AppendEnded(append.By, Append(append.Entries)));
                break;
            case FeatureEffect.StepRaft step:
                _host.Take(step.Input);
                break;
            case FeatureEffect.AskMachine { Request: EndPause end }:
                _host.Later(TimeSpan.Zero, () => RunOnMachine(end));
                break;
            case FeatureEffect.AskMachine ask:
                _host.AfterQueuedEntries(() => RunOnMachine(ask.Request));
                break;
            case FeatureEffect.Post post:
                Later(TimeSpan.Zero, post.Input);
                break;
            case FeatureEffect.Answer answer when _requests.Remove(answer.Request, out Action<FeatureAnswer>? onAnswer):
                FeatureWorld.Require(
                    answer is not { Request: RebuildRequest, Result.Outcome: RequestOutcome.Done } || _recorded != _ownSnapshot,
                    "RebuildsReplaceTheState",
                    $"member {_host.Id} restarts from its own snapshot {_recorded} after a rebuild");
                onAnswer(answer.Result);
                break;
            case FeatureEffect.Restart:
                _isRestarting = true;
                _host.Later(TimeSpan.Zero, _host.Restart);
                break;
            case FeatureEffect.WriteLog line:
                _host.Cluster.Trace?.Invoke($"{_host.Id} logs event {line.EventId}: {string.Join(", ", line.Arguments)}");
                break;
            default:
                RunSpecial(effect);
                break;
        }
    }

    private void RunOnMachine(MachineRequest request)
    {
        if (Application.IsPaused && request is not EndPause)
        {
            _deferred.Enqueue(request);
            return;
        }

        request.Run(Application.State);
        Report();
        ReportFailure();
        if (_deferred.TryDequeue(out MachineRequest? next))
        {
            RunOnMachine(next);
        }
    }

    private void RunSpecial(FeatureEffect effect)
    {
        TimeSpan disk = _host.Random.Between(_host.Cluster.Profile.MinDisk, _host.Cluster.Profile.MaxDisk);
        switch (effect)
        {
            case WantDecision:
                TellFinalizer(TimeSpan.Zero, new DecisionWanted());
                break;
            case TellFinalizer tell:
                TellFinalizer(TimeSpan.Zero, new DeploymentReceived(Members.Single(), tell.From, tell.Message));
                break;
            case StoreVerdict store:
                _host.Later(disk, () =>
                {
                    _world.Verdicts[_host.Id] = store.Verdict;
                    Step(new VerdictWritten(null));
                });
                break;
            case ShowDispute dispute:
                IsDisputed = dispute.Reason is not null;
                break;
            case FindEarliest find:
                Later(disk, new EarliestFound(find, Raft.LogBase.Index));
                break;
            case TakeSnapshot:
                _host.TakeSnapshot();
                Later(SimulationProfile.HeartbeatInterval * 3, new SnapshotAttempted(null));
                break;
            case FetchSnapshot fetch:
                _host.Later(disk * 4, () => Step(new SnapshotFetched(
                    fetch.Snapshot.Last.Index, 0, _host.TryCopySnapshot(fetch.Source, fetch.Snapshot.Last) ? null : "it has failed")));
                break;
        }
    }

    private void TellFinalizer(TimeSpan delay, IFeatureInput input) => _host.Later(delay, () =>
    {
        _finalizer.Step(_host.Clock, input);
        while (_finalizer.TakeEffect() is { } effect)
        {
            switch (effect)
            {
                case SendVia send:
                    Send(send.To, send.Envelope);
                    break;
                case FeatureEffect.StartTimer start:
                    TellFinalizer(start.Delay, start.Elapsed);
                    break;
                case TellLeaders tell:
                    Later(TimeSpan.Zero, tell.Due);
                    break;
                case LearnDecision learn:
                    Latest = Latest.Latest(learn.Committed);
                    break;
            }
        }
    });
}
