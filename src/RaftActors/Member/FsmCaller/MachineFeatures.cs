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
/// Connects the state machine's mailbox to the replicated features, such as versions, timers and state comparison. The features see each
/// applied run of entries through <see cref="AppliedState"/>, and call the state machine through <see cref="IMachine"/>.
/// </summary>
internal sealed class MachineFeatures(
    CallerContext context, GuardedMachine machine, Func<EntryRun, bool, TrialResult> tryEntry, Action<EndPause> endPause) : IMachine
{
    /// <summary>
    /// The time that is subtracted from the measured cost of the first state hash if that is computed at once. The first one includes JIT
    /// compilation and the analysis of types, and would make hashing seem more expensive than it is.
    /// </summary>
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(1);

    /// <summary>
    /// A reused buffer for the features' reports that go to the node's actor in one message. It is empty outside <see cref="Report"/>.
    /// </summary>
    private readonly List<IFeatureInput> _reports = [];

    /// <summary>True once this instance has begun to hash the state, so that <see cref="WarmUp"/> applies only to the first hash.</summary>
    private bool _hasHashed;

    /// <summary>
    /// Postpones snapshots during a deployment, while the application's previous build may come back and could not load them.
    /// </summary>
    public SnapshotDeferral Deferral { get; } = new(context.Link, context.Log);

    /// <summary>
    /// The replicated state that the runtime's features, such as versions, timers and skips, keep beside the application's.
    /// <see cref="Start"/> sets it as soon as the state machine has been created.
    /// </summary>
    public AppliedState State { get; private set; } = null!;

    /// <summary>
    /// The rules that the applied entries have put in force: the state machine version, the format of commands, and the skipped entries.
    /// </summary>
    public LogRules Rules => State.Rules.Value;

    /// <summary>Runs the application's migrations when the features ask for one. The owner sets it after construction.</summary>
    public MigrationRunner Migrations { get; set; } = null!;

    bool IMachine.HasFailed => machine.HasFailed;

    /// <summary>A hash that identifies the application's code, which is reported along with state hashes.</summary>
    ulong IMachine.Code => HashReports.CodeOf(machine.Instance, State);

    /// <summary>A hash that identifies the application's handlers, also among members on different platforms.</summary>
    ulong IMachine.Source => HashReports.SourceOf(machine.Instance, State);

    LogIndex IMachine.AppliedIndex => machine.Applied;

    /// <summary>
    /// Creates the replicated state of the runtime's features, such as versions and timers. The state machine must exist by now.
    /// </summary>
    public void Start() => State = new(
        this,
        MachineDescription.Of(machine.Instance),
        context.Link.Settings.ToFeatureOptions() with { DeclaredReaders = context.Link.Definition.Readers },
        machine.Typed?.Tables,
        machine.Replays);

    /// <summary>Tells the node's actor what has changed in the features' replicated tables, such as timers and readers.</summary>
    public void Publish()
    {
        State.Publish();
        Report();
    }

    /// <summary>
    /// Carries out the effects that the features have queued: writes their log lines, and sends their reports to the node's actor in one
    /// message.
    /// </summary>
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

    /// <summary>Tries the application's migration before the entry that raises the version is in the log.</summary>
    void IMachine.BeginMigration(MigrationAttempt attempt) => Migrations.Begin(attempt);

    /// <summary>Undoes a migration that was tried before its entry was in the log, unless that attempt has already ended.</summary>
    void IMachine.UndoMigration(MigrationAttempt attempt) => Migrations.Cancel(attempt);

    /// <summary>
    /// Migrates the state because an applied entry has raised the version, unless an attempt in advance has done so already.
    /// </summary>
    void IMachine.OnVersionRaised(int previous, int current, VersionRaise entry) => Migrations.Raise(previous, current, entry);

    /// <summary>
    /// Puts in force the rules, such as the version and the schema, that an applied entry or a loaded state has set: publishes the version,
    /// switches the codec to them, and retries a snapshot that waited for them. Throws if the rules were written by a build with its state
    /// in memory, while this build's is on disk.
    /// </summary>
    void IMachine.Adopt(LogRules rules)
    {
        if (machine.Store is not null && WrongKindOfStateException.IsBuildInMemory(rules.Version, rules.Schema))
        {
            throw new WrongKindOfStateException(isMachineOnDisk: true);
        }

        context.Link.Status.EffectiveVersion = rules.Version;
        context.Link.Status.AllowsSeeds = rules.Format >= LogRules.SeededFormat;
        machine.Typed?.Finalized.Adopt(rules, State.Tables!);
        if (Deferral.End())
        {
            // The new rules may allow the snapshot that had to wait for a finalization.
            context.Node.Tell(new SnapshotRetry());
        }
    }

    /// <summary>Creates the exception that pauses the state machine until the application is upgraded.</summary>
    Exception IMachine.NeedsUpgrade(string reason) => new NewerVersionNeededException(reason);

    /// <summary>
    /// Stops the state machine at the features' request. The member's health becomes "catching up" for a rebuild, and otherwise "diverged".
    /// </summary>
    void IMachine.Stop(StopCause cause, string reason)
    {
        // What the features have posted explains the stop, so it has to reach the node first.
        Report();
        StreamHealth health = cause == StopCause.Rebuilding ? StreamHealth.CatchingUp : StreamHealth.Diverged;
        machine.Stop(health, reason, new RaftActorsException(reason), stopCause: cause);
    }

    /// <summary>
    /// Ends the state machine's pause at a failed command, as the features have decided: it continues without the command, or stops at it.
    /// </summary>
    void IMachine.EndPause(EndPause end) => endPause(end);

    /// <summary>
    /// Hashes the state at the applied index, for comparison with other members. Returns the report if the hash is ready at once. Otherwise
    /// returns null, and the mailbox gets a <see cref="HashCompleted"/> when the background work ends. With <paramref name="isAtOnce"/>,
    /// commands wait for the hash even if the state is large.
    /// </summary>
    HashReport? IMachine.Hash(bool isAtOnce)
    {
        using CallbackWatch.Scope call = machine.Calls.During(isAtOnce ? MachineCallKind.Hash : MachineCallKind.Callback);
        using IDisposable? mark = context.Self.Crashes?.Watch(WatchedCall.Hash);
        DigestLayout layout = new();
        Func<ulong, TimeSpan, HashReport> reportOf = HashReports.Begin(machine.Instance, State, machine.Applied, layout);
        bool isFirst = !_hasHashed;
        _hasHashed = true;
        TimeSpan begin = context.Clock.Now;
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

    /// <summary>
    /// Returns the entries that fire the timers due at <paramref name="now"/>. They are encoded so that the finalized build, to which a
    /// deployment may still be rolled back, can read them. <paramref name="whyWithheld"/> explains it if a due timer was left out.
    /// </summary>
    List<byte[]> IMachine.CollectTimers(long now, long maxId, out string? whyWithheld) =>
        FinalizedTimers.Collect(State.Tables!, machine.Typed!.Finalized, now, maxId, context.Link.Settings, out whyWithheld);

    /// <summary>
    /// Applies one entry on trial to a state machine that has failed, without answering anybody, to preview what skipping an entry would
    /// do.
    /// </summary>
    TrialResult IMachine.Try(EntryRun entry, bool wasBegun) => tryEntry(entry, wasBegun);
}
