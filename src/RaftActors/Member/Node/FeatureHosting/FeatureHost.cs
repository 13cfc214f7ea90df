using Akka.Actor;
using RaftActors.Features;
using RaftActors.Features.Commands;
using RaftActors.Features.Comparison;
using RaftActors.Features.Deployments;
using RaftActors.Features.Keys;
using RaftActors.Features.Migrations;
using RaftActors.Features.Readers;
using RaftActors.Features.Rebuilds;
using RaftActors.Features.Skips;
using RaftActors.Features.Versions;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.FsmCaller;
using RaftActors.Internal.Members.FsmCaller.Deployments;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Members.Log;
using RaftActors.Internal.Members.Node.Apply;
using RaftActors.Internal.Members.Node.Deployments;
using RaftActors.Internal.Members.Snapshots;

namespace RaftActors.Internal.Members.Node.FeatureHosting;

/// <summary>The node's one seam to the <see cref="FeatureCore"/>: it passes inputs in, and carries the effects out.</summary>
internal sealed class FeatureHost(INode node, NodeEnvironment environment, MachineView machine, FeaturePorts ports)
{
    private readonly RuleEntries _rules = new();
    private readonly Dictionary<FeatureRequest, IPendingFeatureRequest> _requests = [];
    private readonly List<IFeatureInput> _beforeStart = [];
    private FeatureCore? _core;
    private BuildPublisher? _publisher;
    private LogIndex _committed;
    private LogRules? _warnedUnder;
    private bool _isRunningEffects;

    /// <summary>Why the node has to restart with a new state machine; null when it need not.</summary>
    public string? RestartReason { get; private set; }

    /// <summary>The log skips an entry that the state machine was already given.</summary>
    public bool HasLateSkip => Core.Get<Features.Skips.SkippedEntries>().AwaitsCommit;

    public int EffectiveVersion => _rules.Applied.Version;

    public CommandAdmission Admission => Core.Admission;

    public Conditions Conditions => new(
        node.Now,
        environment.Clock.Date.UtcTicks,
        node.Link.Status.IsReadOnly || node.Link.Gate.IsStopping || node.Core is { LacksDiskSpace: true },
        node.Link.Status.IsOnDisk);

    /// <inheritdoc cref="FeatureCore.AwaitsOutcomes"/>
    public bool AwaitsOutcomes => _core is { AwaitsOutcomes: true };

    /// <summary>The log raises the version beyond what is applied, to a build that may keep its state on disk.</summary>
    public bool HasMovedToDisk => _rules.AtEnd is { Schema.IsEmpty: false } last && last.Version > _rules.Applied.Version
        && !WrongKindOfStateException.IsBuildInMemory(last.Version, last.Schema);

    private FeatureCore Core => _core ?? throw new InvalidOperationException("The node has not started.");

    /// <summary>Sees every message that the node receives while it starts.</summary>
    public void OnStarting(object message)
    {
        switch (message)
        {
            case StateMachineReady ready:
                machine.Learn(ready);
                break;
            case MachineReports reports:
                _beforeStart.AddRange(reports.Inputs);
                break;
            case RecoveredEvents recovered:
                foreach (EntriesAppended appended in recovered.Events.OfType<EntriesAppended>())
                {
                    _rules.OnAppended(appended.Batch);
                }

                break;
        }
    }

    /// <summary>The Raft core exists, and has not taken its first step.</summary>
    public void Start(VerdictRecovered stored)
    {
        OwnBuild build = BuildPublisher.BuildOf(node.Link.Definition, machine.Traits, environment.Catalogs, ports.Builds);
        FeatureOptions options = node.Link.Settings.ToFeatureOptions() with { FiresTimers = !node.Link.Definition.IsInCopy };
        FeatureContext member = new(node.Core, options, machine.Traits, build, _rules, Conditions)
        {
            Readers = ports.Held.Positions,
            Migrations = node.Link.Status.Migrations,
            Running = ports.StateMachine.Calls,
            Answers = ports.StateMachine.Answers,
        };
        _core = new FeatureCore(member);
        ports.Applying.Migration = _core.Get<OwnMigration>();
        _publisher = new BuildPublisher(node, ports.Self, member, () => ports.Health.Read().Health, ports.Health.Serves, ports.Builds);
        KeyLimit keys = member.Get<KeyLimit>();
        ports.Health.Warnings = () => keys.WhyFilling(environment.Clock.Date.UtcTicks) ?? _publisher.WhyBlocked;
        _beforeStart.ForEach(Step);
        _beforeStart.Clear();
        Step(new ReplayBegins(stored, !node.Link.Status.HasReleasedNode, environment.Checkpoints));
        ports.Held.Positions.OnLoaded();
    }

    /// <summary>The member stops, and has answered its requests. False until its last checkpoint is stored, or given up.</summary>
    public bool TryFinish()
    {
        Step(new Stopping());
        return !Core.Get<Checkpoints>().DelaysStop;
    }

    public void Step(IFeatureInput input)
    {
        Core.Step(Conditions, input);
        RunEffects();
    }

    public void Take(IPendingFeatureRequest pending)
    {
        _requests.Add(pending.Request, pending);
        Step(pending.Request);
    }

    public void OnSnapshotReport(ISnapshotReport report)
    {
        if (report is StateRestored)
        {
            ports.Held.Positions.OnLoaded();
            Step(new StateReplaced());
        }
        else if (report is SnapshotCaptured)
        {
            ports.Held.Positions.OnCaptured();
        }
        else if (report is PruningBegun pruning)
        {
            // Not earlier: the restart after a rebuild would stop the snapshot actor before it has deleted the state that was replaced.
            Step(new SnapshotRecorded(pruning.Newest));
        }
    }

    /// <summary>The running node has handled a message. Called for each, so it usually costs only a few comparisons.</summary>
    public void AfterMessage()
    {
        while (_requests.Count > 0 && _requests.Values.FirstOrDefault(static pending => pending.IsAnswered) is { } ended)
        {
            _requests.Remove(ended.Request);
            Step(new RequestEnded(ended.Request));
        }

        if (Core.AwaitsCommit && _committed != node.Core.CommitIndex)
        {
            _committed = node.Core.CommitIndex;
            Core.Step(Conditions, new CommitAdvanced());
        }

        // A log that lacks the current term may end in the rules of an old deployment.
        if (!ReferenceEquals(_warnedUnder, _rules.AtEnd) && machine.Codec is { } codec && !node.Core.Leader.IsNone
            && node.Core.LastEntry.Term == node.Core.Term)
        {
            OmissionWarning.Write(node, codec, codec.FormUnder(_warnedUnder = _rules.AtEnd));
        }

        RunEffects();
        if (_publisher!.Review() is { } news)
        {
            Step(news);
        }
    }

    public ApplyRun? Admit(ApplyRun run) =>
        !Core.MayApply(run.ToEntryRun(), out SkippedEntry[]? skipped) ? null : skipped is null ? run : run with { Skipped = skipped };

    public StreamStatus Complete(StreamStatus status) => _publisher!.Complete(status) with
    {
        HoldsNode = node.Link.Status.HoldsNode,
        VerifiedIndex = Core.Get<OwnVerdicts>().Verified,
        DecidedIndex = machine.Traits.IsTyped ? _rules.DecidedUpTo : node.Core.CommitIndex,
    };

    // An effect may lead to further inputs. Their effects queue up after those that are still waiting.
    private void RunEffects()
    {
        if (_isRunningEffects)
        {
            return;
        }

        _isRunningEffects = true;
        while (Core.TakeEffect() is { } effect)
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
                (send.To == node.Link.Self ? ports.Self : ports.Channels.Actors.GetValueOrDefault(send.To))?.Tell(send.Envelope);
                break;
            case FeatureEffect.StartTimer start:
                node.Timers.StartSingleTimer(start.Elapsed.Timer, start.Elapsed, start.Delay);
                break;
            case FeatureEffect.CancelTimer cancel:
                node.Timers.Cancel(cancel.Timer);
                break;
            case FeatureEffect.Append append:
                LogIndex before = node.Core.LastEntry.Index;
                node.Step(new RaftInput.Propose(0, append.Entries));
                Step(new AppendEnded(append.By, node.Core.LastEntry.Index > before ? node.Core.LastEntry : null));
                break;
            case FeatureEffect.StepRaft step:
                node.Step(step.Input);
                break;
            case FeatureEffect.AskMachine ask:
                ports.StateMachine.Tell(ask.Request);
                break;
            case FeatureEffect.Post post:
                ports.Self.Tell(post.Input);
                break;
            case FeatureEffect.Answer answer:
                _requests.Remove(answer.Request, out IPendingFeatureRequest? pending);
                pending?.Complete(answer.Result, answer.Result.NeedsLeader ? ports.Channels.AddressOf(node.Core.Leader) : null);
                break;
            case FeatureEffect.MayTakeEffect durable:
                _requests.GetValueOrDefault(durable.Request)?.MarkMayTakeEffect();
                break;
            case FeatureEffect.Restart restart:
                RestartReason = restart.Reason;
                break;
            case FeatureEffect.WriteLog line:
                FeatureLogLines.Write(node.Log, line, node.Link.Id, node.Link.Self);
                break;
            default:
                RunSpecial(effect);
                break;
        }
    }

    /// <summary>The effects of the few features that need IO of their own.</summary>
    private void RunSpecial(FeatureEffect effect)
    {
        IActorRef self = ports.Self;
        switch (effect)
        {
            case WantDecision:
                _publisher!.AskForDecision();
                break;
            case TellFinalizer tell:
                _publisher!.Forward(tell);
                break;
            case StoreVerdict store:
                _ = StoreAsync(store.Verdict)
                    .PipeTo(self, self, () => new VerdictWritten(null), e => new VerdictWritten(e.GetBaseException().Message));
                break;
            case DoubtState doubt:
                ports.Applying.WhyDivergedAtStart = doubt.Reason;
                ReplicaLogLines.Diverged(node.Log, node.Link.Id, node.Link.Self, doubt.Reason);
                break;
            case ShowDispute dispute:
                ports.Applying.Dispute = dispute.Reason;
                break;
            case ShowUncompared uncompared:
                ports.Applying.WhyUncompared = uncompared.Reason;
                break;
            case ShowReplay replay:
                (ports.Applying.WhyUnchecked, node.Link.Status.HoldsNode) = (replay.WhyUnchecked, replay.HoldsNode);
                node.Link.Status.HasReleasedNode = !replay.HoldsNode;
                ports.Snapshots.OnReplayChecked();
                break;
            case FindEarliest find:
                _ = ports.Held.EarliestAsync()
                    .PipeTo(self, self, found => new EarliestFound(find, found), _ => new EarliestFound(find, LogIndex.Zero));
                break;
            case TakeSnapshot take:
                ports.Snapshots.Take(new()
                {
                    ContentAfter = take.After,
                    OnAnswer = answer => self.Tell(answer is SnapshotCompleted completed
                        ? new SnapshotAttempted(null, completed.Index)
                        : new SnapshotAttempted(((SnapshotFailed)answer).Reason)),
                });
                break;
            case FetchSnapshot or CancelFetch:
                ports.SnapshotActor.Tell(effect);
                break;
            default:
                throw new RaftActorsException($"The effect {effect.GetType().Name} is not supported.");
        }
    }

    // Async, so that a store that cannot be created fails the task.
    private async Task StoreAsync(StoredVerdict? verdict) => await ports.Storage.Value.StoreVerdictAsync(verdict).ConfigureAwait(false);
}
