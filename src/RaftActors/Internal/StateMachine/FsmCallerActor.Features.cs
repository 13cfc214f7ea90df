using Akka.Actor;
using RaftActors.Features;
using RaftActors.Features.Comparison;
using RaftActors.Features.Machines;
using RaftActors.Features.Skips;
using RaftActors.Features.Versions;
using RaftActors.Internal.Clients;
using RaftActors.Internal.Codecs;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Sessions;
using RaftActors.Internal.Snapshots;
using RaftActors.Internal.TypedMachines;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.StateMachine;

// The one seam to the replicated features: they see each applied run through AppliedState, and call the state machine through IMachine.
internal sealed partial class FsmCallerActor : IMachine
{
    private readonly List<IFeatureInput> _reports = [];

    // Exists whenever the state machine does.
    private AppliedState _features = null!;
    private uint? _build;

    bool IMachine.HasFailed => _failure is not null;

    LogIndex IMachine.AppliedIndex => _applied;

    private LogRules Rules => _features.Rules.Value;

    void IMachine.OnVersionRaised(int previous, int current, EntryId entry)
    {
        _store?.BeginVersionRaise(entry, _features.Tables!.Time);
        bool isRaised = false;
        try
        {
            _machine!.OnVersionRaised(previous, current);
            isRaised = true;
        }
        finally
        {
            _store?.EndCommand(isRaised);
        }
    }

    void IMachine.Adopt(LogRules rules)
    {
        (_machine as ITypedMachine)?.Adopt(rules);
        if (_isSnapshotDeferred)
        {
            _isSnapshotDeferred = false;
            Context.Parent.Tell(SnapshotRetry.Instance);
        }
    }

    Exception IMachine.NeedsUpgrade(string reason) => new NewerVersionNeededException(reason);

    void IMachine.Stop(StopCause cause, string reason) =>
        Stop(cause == StopCause.Diverged ? StreamHealth.Diverged : StreamHealth.CatchingUp, reason, new RaftActorsException(reason), null);

    HashReport IMachine.Hash()
    {
        bool isFirst = _build is null;
        _build ??= StateDigest.BuildOf(_machine!, _features.Traits.Version);
        TimeSpan begin = _clock.Now;
        ulong hash = StateDigest.Of(_machine!);

        // The first call mostly measures the JIT compiler.
        return new HashReport(_applied, hash, _build.Value, isFirst ? TimeSpan.Zero : _clock.Now - begin);
    }

    List<byte[]> IMachine.CollectTimers(long now, out string? whyWithheld) =>
        ((ITypedMachine)_machine!).CollectTimers(now, _settings.MaxBatchEntries, _settings.MaxBatchBytes, out whyWithheld);

    TrialResult IMachine.Try(EntryRun entry, bool wasBegun)
    {
        ApplyRun single = new(entry.Batch, entry.From, entry.To, null);
        (int users, _, bool concernsSessions) = Count(single);
        try
        {
            // Sessions that have seen a command would take it for a repetition.
            SessionPass? pass = concernsSessions && !wasBegun ? SessionPass.Begin(_sessions, single, Rules.Format > 0) : null;
            try
            {
                CallApply(EntriesOf(single, users, pass));
            }
            finally
            {
                pass?.Complete(single);
            }

            return TrialResult.Passes;
        }
        catch (Exception e)
        {
            return e.GetType() == _failure!.GetType() ? TrialResult.FailsAlike : TrialResult.FailsOtherwise;
        }
    }

    /// <summary>Carries out the features' effects. What they post goes to the node in one message.</summary>
    private void Report()
    {
        while (_features?.TakeEffect() is { } effect)
        {
            if (effect is FeatureEffect.WriteLog line)
            {
                FeatureLogLines.Write(_log, line, _definition.Id, _definition.NodeId);
            }
            else
            {
                _reports.Add(((FeatureEffect.Post)effect).Input);
            }
        }

        if (_reports.Count > 0)
        {
            Context.Parent.Tell(new MachineReports([.. _reports]));
            _reports.Clear();
        }
    }

    /// <summary>Applies a run in parts, if a feature has to see the state in the middle of it.</summary>
    private void ApplyWithPauses(ApplyRun run)
    {
        for (LogIndex from = run.From; from <= run.To && _failure is null; from = _applied.Next)
        {
            // Skipping an entry changes the tables, which has to happen between its neighbors.
            LogIndex to = run.Skipped is not null && _features.Tables is not null ? from : _features.PauseWithin(from, run.To);
            LogIndex[]? skipped = run.Skipped is null ? null : Within(run.Skipped, from, to);
            Apply(from == run.From && to == run.To ? run : run with { From = from, To = to, Skipped = skipped });
            _features.OnApplied();
        }

        static LogIndex[]? Within(LogIndex[] all, LogIndex from, LogIndex to) =>
            Array.FindAll(all, index => index >= from && index <= to) is [_, ..] some ? some : null;
    }

    /// <summary>A skipped command of a session counts as answered, so that its client's retries are not applied either.</summary>
    private CommittedEntries? WithoutSkipped(CommittedEntries? entries, LogIndex[] skipped)
    {
        foreach (LogIndex index in skipped)
        {
            byte[] reply = _machine is ITypedMachine ? ObjectCodec.EncodeRejection($"An operator has skipped entry {index}.") : [];
            if (_machine is ITypedMachine typed && entries?.First == index)
            {
                typed.Skip(entries.First(), reply);
            }

            entries = entries?.Without(index, reply);
            _features.Rules.OnSkipped(index);
        }

        return entries;
    }
}
