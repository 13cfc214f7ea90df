using Akka.Actor;
using RaftActors.Features;
using RaftActors.Features.Commands;
using RaftActors.Features.Comparison;
using RaftActors.Features.Deployments;
using RaftActors.Features.Jobs;
using RaftActors.Features.Keys;
using RaftActors.Features.Migrations;
using RaftActors.Features.Readers;
using RaftActors.Features.Rebuilds;
using RaftActors.Features.Skips;
using RaftActors.Features.Timers;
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

/// <summary>
/// Connects a node to its <see cref="FeatureCore"/>, the deterministic core beside Raft's that runs the replicated features, such as
/// versions, timers, skipped commands and state comparisons. It passes inputs in, and carries the effects out. Runs in the node's actor.
/// </summary>
internal sealed class FeatureHost(INode node, NodeEnvironment environment, MachineView machine, FeaturePorts ports)
{
    /// <summary>
    /// The stream's rules in this member's log, such as the version and schema in effect. They are collected during recovery already,
    /// before the features' core exists.
    /// </summary>
    private readonly RuleEntries _rules = new();

    /// <summary>The operators' requests that a feature has been given and has not answered, each with its waiting caller.</summary>
    private readonly Dictionary<FeatureRequest, IPendingFeatureRequest> _requests = [];

    /// <summary>The state machine's reports that arrived during recovery. <see cref="Start"/> gives them to the features.</summary>
    private readonly List<IFeatureInput> _beforeStart = [];

    /// <summary>
    /// The deterministic core of the replicated features, such as versions, timers and skipped commands; null until <see cref="Start"/>.
    /// </summary>
    private FeatureCore? _core;

    /// <summary>
    /// Publishes which build of the application this member runs, for the finalizer, which decides when a rolling deployment is complete.
    /// Null until <see cref="Start"/>.
    /// </summary>
    private BuildPublisher? _publisher;

    /// <summary>
    /// The commit index that the features were last told with a <see cref="CommitAdvanced"/>, so that each advance is reported once.
    /// </summary>
    private LogIndex _reportedCommit;

    /// <summary>
    /// The stream's rules (version and schema) for which it was last checked whether this build's values lose something when they are
    /// written for an earlier build. The check runs once for each new set of rules. Null before the first check.
    /// </summary>
    private LogRules? _checkedRules;

    /// <summary>
    /// True while <see cref="RunEffects"/> runs. A nested call then leaves its effects to that loop, which keeps their order.
    /// </summary>
    private bool _isRunningEffects;

    /// <summary>
    /// Why a feature needs the node to restart with a new state machine; null if none does. The node checks it after each message.
    /// </summary>
    public string? RestartReason { get; private set; }

    /// <summary>
    /// True while the log has an uncommitted decision to skip an entry that the state machine was already given. A local result may then
    /// turn out to be void, so a proposal in doubt is not answered from it meanwhile.
    /// </summary>
    public bool HasLateSkip => Core.Get<Features.Skips.SkippedEntries>().AwaitsCommit;

    /// <summary>
    /// The state machine version that is in effect for the whole stream, as of the entries that this member has applied. During a rolling
    /// deployment it may be lower than this build's own.
    /// </summary>
    public int EffectiveVersion => _rules.Applied.Version;

    /// <summary>Decides whether clients' commands may enter the log. Available once the node has started.</summary>
    public CommandAdmission Admission => Core.Admission;

    /// <summary>
    /// The current values that the features need and that change without an input: the time, the date, whether the member is read-only, and
    /// whether its state is on disk. They go to the features with each input. The member counts as read-only if an operator has said so, it
    /// is stopping, the disks are full, or no majority agrees on the state.
    /// </summary>
    public Conditions Conditions => new(
        node.Now,
        environment.Clock.Date.UtcTicks,
        IsReadOnly: node.Link.Status.IsReadOnly || node.Link.Gate.IsStopping || node.Core is { LacksDiskSpace: true }
            || (ports.Applying.WhyNoMajority is not null && node.Link.Settings.ReadOnlyWhenDisputed),
        IsOnDisk: node.Link.Status.IsOnDisk);

    /// <summary>
    /// True while a graceful stop should wait, because a command has thrown and the members have not decided yet whether to skip it, or a
    /// fired timer's command still may throw. That decision takes a quorum, and may need this member. False before the start.
    /// </summary>
    public bool AwaitsOutcomes => _core is { AwaitsOutcomes: true };

    /// <summary>
    /// True if the log, beyond what this member has applied, raises the state machine's version to a build that may keep its state on disk.
    /// A member whose build lacks the older in-memory class cannot apply the log before that move, and then fetches the leader's state.
    /// </summary>
    public bool HasMovedToDisk => _rules.AtEnd is { Schema.IsEmpty: false } last && last.Version > _rules.Applied.Version
        && !WrongKindOfStateException.IsBuildInMemory(last.Version, last.Schema);

    /// <summary>
    /// The deterministic core of the replicated features, such as versions, timers and skipped commands. Throws if the node has not started
    /// yet.
    /// </summary>
    private FeatureCore Core => _core ?? throw new InvalidOperationException("The node has not started.");

    /// <summary>
    /// Collects what the features will need from the messages that the node receives during recovery: the state machine's description and
    /// reports, and the rules in the replayed journal.
    /// </summary>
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

    /// <summary>
    /// Creates the features' core, connects it to the node's other parts, and gives it what was collected during recovery. Called when the
    /// Raft core exists, before its first step.
    /// </summary>
    /// <param name="stored">The result of an earlier state comparison, as recovery has found it.</param>
    public void Start(VerdictRecovered stored)
    {
        OwnBuild build = BuildPublisher.BuildOf(node.Link.Definition, machine.Traits, environment.Catalogs, ports.Builds);
        FeatureOptions options = node.Link.Settings.ToFeatureOptions() with { FiresTimers = !node.Link.Definition.RunsNoJobs };
        FeatureContext member = new(node.Core, options, machine.Traits, build, _rules, Conditions)
        {
            Readers = ports.Held.Positions,
            Migrations = node.Link.Status.Migrations,
            Running = ports.StateMachine.Calls,
            Answers = ports.StateMachine.Answers,
            NewSeed = environment.Randomness.NextSecret,
        };
        _core = new FeatureCore(member);
        ports.Applying.Migration = _core.Get<OwnMigration>();
        _publisher = new BuildPublisher(node, ports.Self, member, () => ports.Health.Read().Health, ports.Health.Serves, ports.Builds);
        KeyLimit keys = member.Get<KeyLimit>();
        ports.Health.Warnings = () => keys.WhyFilling(environment.Clock.Date.UtcTicks) ?? _publisher.WhyBlocked;
        ports.Health.Timers = member.Get<TimerRetries>();
        _beforeStart.ForEach(Step);
        _beforeStart.Clear();
        Step(new ReplayBegins(stored, !node.Link.Status.HasReleasedNode, environment.Checkpoints));
        ports.Held.Positions.OnLoaded();
    }

    /// <summary>
    /// Tells the features that the member is stopping, after it has answered its requests. Returns false while the stop has to wait for the
    /// last checkpoint to be stored or given up. That is a hash of the state, against which the next start checks its replay. It also waits
    /// for the leader to learn that this member's jobs have ended.
    /// </summary>
    public bool TryFinish()
    {
        Step(new Stopping());
        return !Core.Get<Checkpoints>().DelaysStop && !Core.Get<OwnJobs>().DelaysStop;
    }

    /// <summary>
    /// Gives an input to the replicated features (versions, timers, skipped commands and others), and carries out the resulting effects.
    /// </summary>
    public void Step(IFeatureInput input)
    {
        Core.Step(Conditions, input);
        RunEffects();
    }

    /// <summary>
    /// Gives an operator's request to the features, and remembers its caller until a feature answers or the request ends.
    /// </summary>
    public void Take(IPendingFeatureRequest pending)
    {
        _requests.Add(pending.Request, pending);
        Step(pending.Request);
    }

    /// <summary>
    /// Passes on a report about a snapshot. The features learn that one has replaced the state, or has been recorded. The positions of
    /// named readers, which are the subscribers that the log is kept for, learn that one was loaded or captured. Other reports are ignored.
    /// </summary>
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
            // The features learn of the snapshot only now. Otherwise the restart after a rebuild would stop the snapshot actor before it
            // has deleted the state that was replaced.
            Step(new SnapshotRecorded(pruning.Newest));
        }
    }

    /// <summary>
    /// Tells the features of changes that have no message of their own: requests that have ended, an advanced commit index, and news about
    /// this member's build. Called after each message of the running node, so it usually costs only a few comparisons.
    /// </summary>
    public void AfterMessage()
    {
        ReportEndedRequests();
        if (Core.AwaitsCommit && _reportedCommit != node.Core.CommitIndex)
        {
            _reportedCommit = node.Core.CommitIndex;
            Core.Step(Conditions, new CommitAdvanced());
        }

        WarnOfOmissionsIfRulesChanged();
        RunEffects();
        if (_publisher!.Review() is { } news)
        {
            Step(news);
        }
    }

    /// <summary>
    /// Checks a run, which is a range of consecutive committed entries, before it goes to the state machine. Returns the run, with the
    /// entries marked that the members have decided to skip, or null while the features hold it back.
    /// </summary>
    public ApplyRun? Admit(ApplyRun run)
    {
        if (!Core.MayApply(run.ToEntryRun(), out SkippedEntry[]? skipped))
        {
            return null;
        }

        return skipped is null ? run : run with { Skipped = skipped };
    }

    /// <summary>Adds what the features know to a member's status, such as its build, and how far its state is verified.</summary>
    public StreamStatus Complete(StreamStatus status) => _publisher!.Complete(status) with
    {
        HoldsNode = node.Link.Status.HoldsNode,
        VerifiedIndex = Core.Get<OwnVerdicts>().Verified,
        DecidedIndex = machine.Traits.IsTyped ? _rules.DecidedUpTo : node.Core.CommitIndex,
    };

    /// <summary>
    /// Forgets the requests that were answered outside of the features, as by a timeout, and tells the features that nobody waits for them.
    /// </summary>
    private void ReportEndedRequests()
    {
        while (_requests.Count > 0 && _requests.Values.FirstOrDefault(static pending => pending.IsAnswered) is { } ended)
        {
            _requests.Remove(ended.Request);
            Step(new RequestEnded(ended.Request));
        }
    }

    /// <summary>
    /// Logs a warning if this build's values lose something when they are written for the finalized build, which is that of the last
    /// completed deployment. Runs once for each new set of rules (version and schema) at the end of the log, only for a typed state
    /// machine, and only when a leader is known and the log has reached its term.
    /// </summary>
    private void WarnOfOmissionsIfRulesChanged()
    {
        if (ReferenceEquals(_checkedRules, _rules.AtEnd) || machine.Codec is not { } codec)
        {
            return;
        }

        // A log that lacks the current term may end in the rules of an old deployment.
        if (!node.Core.Leader.IsNone && node.Core.LastEntry.Term == node.Core.Term)
        {
            _checkedRules = _rules.AtEnd;
            OmissionWarning.Write(node, codec, codec.FormUnder(_checkedRules));
        }
    }

    /// <summary>
    /// Carries out the features' queued effects in order. An effect may cause further inputs, whose effects queue up behind those that are
    /// still waiting.
    /// </summary>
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

    /// <summary>
    /// Carries out one effect that any feature may have, such as sending, a timer or an append. The others go to
    /// <see cref="RunFeatureSpecific"/>.
    /// </summary>
    private void Run(FeatureEffect effect)
    {
        switch (effect)
        {
            case FeatureEffect.Send send:
                IActorRef? recipient = send.To == node.Link.Self ? ports.Self : ports.Channels.Actors.GetValueOrDefault(send.To);
                recipient?.Tell(send.Envelope);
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
                RunFeatureSpecific(effect);
                break;
        }
    }

    /// <summary>
    /// Carries out an effect that belongs to a single feature, because it needs IO of its own or changes what the node reports about its
    /// state. Throws for an unknown effect.
    /// </summary>
    private void RunFeatureSpecific(FeatureEffect effect)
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
                _ = StoreVerdictAsync(store.Verdict)
                    .PipeTo(self, self, () => new VerdictWritten(null), e => new VerdictWritten(e.GetBaseException().Message));
                break;
            case DoubtState doubt:
                ports.Applying.WhyDivergedAtStart = doubt.Reason;
                ReplicaLogLines.Diverged(node.Log, node.Link.Id, node.Link.Self, doubt.Reason);
                break;
            case ShowDispute dispute:
                ports.Applying.Dispute = dispute;
                break;
            case ShowUncompared uncompared:
                ports.Applying.WhyUncompared = uncompared.Reason;
                break;
            case ShowReplay replay:
                ports.Applying.WhyUnchecked = replay.WhyUnchecked;
                node.Link.Status.HoldsNode = replay.HoldsNode;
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

    /// <summary>
    /// Stores the result of a state comparison in the snapshot store, or deletes it for null. The method is async so that a store which
    /// cannot be created fails the task, and does not throw in the node's actor.
    /// </summary>
    private async Task StoreVerdictAsync(StoredVerdict? verdict) =>
        await ports.Storage.Value.StoreVerdictAsync(verdict).ConfigureAwait(false);
}
