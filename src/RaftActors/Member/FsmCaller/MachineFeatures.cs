using Akka.Actor;
using RaftActors.Features;
using RaftActors.Features.Comparison;
using RaftActors.Features.Machines;
using RaftActors.Features.Migrations;
using RaftActors.Features.Skips;
using RaftActors.Features.Versions;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics.Crashes;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.FsmCaller.Deployments;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Members.FsmCaller.Typed;
using RaftActors.Internal.Members.Snapshots;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// The one seam to the replicated features: they see each applied run through <see cref="AppliedState"/>, and call the state machine
/// through <see cref="IMachine"/>.
/// </summary>
internal sealed class MachineFeatures(
    CallerContext context, GuardedMachine machine, Func<EntryRun, bool, TrialResult> tryEntry, Action<EndPause> endPause) : IMachine
{
    // Subtracted from the cost of the first hash, which includes JIT compilation and the analysis of types.
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(1);

    private readonly List<IFeatureInput> _reports = [];
    private bool _hasHashed;

    public SnapshotDeferral Deferral { get; } = new(context.Link, context.Log);

    /// <summary>The features' side of the state. Set as soon as the state machine has been created.</summary>
    public AppliedState State { get; private set; } = null!;

    public LogRules Rules => State.Rules.Value;

    public MigrationRunner Migrations { get; set; } = null!;

    bool IMachine.HasFailed => machine.HasFailed;

    ulong IMachine.Code => HashReports.CodeOf(machine.Instance, State);

    LogIndex IMachine.AppliedIndex => machine.Applied;

    public void Start() => State = new(
        this,
        MachineDescription.Of(machine.Instance),
        context.Link.Settings.ToFeatureOptions() with { DeclaredReaders = context.Link.Definition.Readers },
        machine.Typed?.Tables,
        machine.Replays);

    /// <summary>Tells the node what has changed in the tables.</summary>
    public void Publish()
    {
        State.Publish();
        Report();
    }

    /// <summary>Carries out the features' effects. What they post goes to the node in one message.</summary>
    public void Report()
    {
        while (State?.TakeEffect() is { } effect)
        {
            if (effect is FeatureEffect.WriteLog line)
            {
                FeatureLogLines.Write(context.Log, line, context.Id, context.NodeId);
            }
            else
            {
                _reports.Add(((FeatureEffect.Post)effect).Input);
            }
        }

        if (_reports.Count > 0)
        {
            context.Node.Tell(new MachineReports([.. _reports]));
            _reports.Clear();
        }
    }

    void IMachine.BeginMigration(MigrationAttempt attempt) => Migrations.Begin(attempt);

    void IMachine.UndoMigration(MigrationAttempt attempt) => Migrations.Cancel(attempt);

    void IMachine.OnVersionRaised(int previous, int current, EntryId entry) => Migrations.Raise(previous, current, entry);

    void IMachine.Adopt(LogRules rules)
    {
        if (machine.Store is not null && WrongKindOfStateException.IsBuildInMemory(rules.Version, rules.Schema))
        {
            throw new WrongKindOfStateException(isMachineOnDisk: true);
        }

        context.Link.Status.EffectiveVersion = rules.Version;
        machine.Typed?.Finalized.Adopt(rules, State.Tables!);
        if (Deferral.End())
        {
            // The new rules may allow the snapshot that had to wait for a finalization.
            context.Node.Tell(new SnapshotRetry());
        }
    }

    Exception IMachine.NeedsUpgrade(string reason) => new NewerVersionNeededException(reason);

    void IMachine.Stop(StopCause cause, string reason)
    {
        // What the features have posted explains the stop, so it has to reach the node first.
        Report();
        StreamHealth health = cause == StopCause.Rebuilding ? StreamHealth.CatchingUp : StreamHealth.Diverged;
        machine.Stop(health, reason, new RaftActorsException(reason), stopCause: cause);
    }

    void IMachine.EndPause(EndPause end) => endPause(end);

    HashReport? IMachine.Hash(bool isAtOnce)
    {
        using CallbackWatch.Scope call = machine.Calls.During(isAtOnce ? MachineCallKind.Hash : MachineCallKind.Callback);
        using IDisposable? mark = context.Self.Crashes?.Watch(WatchedCall.Hash);
        DigestLayout layout = new();
        Func<ulong, TimeSpan, HashReport> reportOf = HashReports.Begin(machine.Instance, State, machine.Applied, layout);
        (bool isFirst, _hasHashed, TimeSpan begin) = (!_hasHashed, true, context.Clock.Now);
        Action<HashReport>? remember = machine.Replays.ChecksReplays ? machine.Replays.Mark.Begin() : null;
        Task<ulong> hash = StateDigest.OfAsync(machine.Instance, machine.Ending, isAtOnce, layout).AsTask();
        if (hash.IsCompletedSuccessfully)
        {
            TimeSpan cost = context.Clock.Now - begin - (isFirst ? WarmUp : TimeSpan.Zero);
            return Complete(hash.Result, cost > TimeSpan.Zero ? cost : TimeSpan.Zero);
        }

        ITypedMachine typed = machine.Typed!;
        int loads = typed.Loads;
        _ = hash.ContinueWith(
            done =>
            {
                HashReport? report = done.IsCompletedSuccessfully ? Complete(done.Result, context.Clock.Now - begin) : null;
                Exception? failure = done.Exception?.InnerException;
                if (!machine.Ending.IsCancellationRequested)
                {
                    context.Self.Tell(new HashCompleted(report, failure, IsOfCurrentState: () => typed.Loads == loads));
                }
            },
            CancellationToken.None,
            TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default);
        return null;

        HashReport Complete(ulong value, TimeSpan cost)
        {
            HashReport report = reportOf(value, cost);
            remember?.Invoke(report);
            return report;
        }
    }

    List<byte[]> IMachine.CollectTimers(long now, out string? whyWithheld) =>
        FinalizedTimers.Collect(State.Tables!, machine.Typed!.Finalized, now, context.Link.Settings, out whyWithheld);

    TrialResult IMachine.Try(EntryRun entry, bool wasBegun) => tryEntry(entry, wasBegun);
}
