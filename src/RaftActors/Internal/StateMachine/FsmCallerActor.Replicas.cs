using Akka.Actor;
using RaftActors.Internal.Clients;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Snapshots;
using RaftActors.Internal.Typed;
using RaftActors.Internal.Values;
using RaftActors.Internal.Versions;
using RaftActors.Internal.Wire;

namespace RaftActors.Internal.StateMachine;

// Versions, skipped entries and state hashes: what has to happen at an exact index.
internal sealed partial class FsmCallerActor
{
    private readonly SortedSet<LogIndex> _hashAt = [];
    private LogRules _rules = LogRules.None;
    private LogIndex _versionSince;
    private int _version;
    private uint? _build;
    private bool _isComparable;
    private bool _hasHashFailed;
    private bool _areTimersWithheld;

    private StateMachineReady Describe(IStateMachine machine)
    {
        _version = machine.StateMachineVersion;
        _tables = (machine as ITypedMachine)?.Tables;
        _isComparable = StateDigest.IsAvailable(machine);

        // Analysing the types takes a while, and must not be left to the node's actor.
        _ = (machine as ITypedMachine)?.Schema;
        return _version >= 0
            ? new StateMachineReady(machine.SupportsSnapshots, _version, _isComparable, machine as ITypedMachine)
            {
                Class = (machine as ITypedMachine)?.MachineType ?? machine.GetType(),
            }
            : throw new InvalidOperationException($"StateMachineVersion is {_version}; it must be 0 or more.");
    }

    /// <summary>False when this member cannot follow the rules in the run, and has stopped.</summary>
    private bool TryApplyRules(ApplyRun run)
    {
        if (LogRules.Of(run.Batch) is not { } added)
        {
            return true;
        }

        if (added.Skipped.Except(_rules.Skipped).ToArray() is [var missed, ..])
        {
            Stop(StreamHealth.Diverged, $"this member has applied entry {missed}, which the others skip. Run 'raftactors rebuild'");
            return false;
        }

        RequireSupport(added);
        if (added.Version > _rules.Version)
        {
            _machine!.OnVersionRaised(_rules.Version, added.Version);
            _versionSince = run.To;
            ReplicaLogLines.VersionRaised(_log, _definition.Id, _definition.NodeId, added.Version, run.To);
        }

        Adopt(_rules.Merge(added), run.To);
        return true;
    }

    private void RequireSupport(LogRules rules)
    {
        if (rules.Version > _version)
        {
            throw new NewerVersionNeededException($"The stream runs state machine version {rules.Version}; this member has {_version}.");
        }

        if (rules.Format > LogRules.CurrentFormat)
        {
            throw new NewerVersionNeededException($"The stream uses typed format {rules.Format} of a later release of RaftActors.");
        }
    }

    private void Adopt(LogRules rules, LogIndex index)
    {
        _rules = rules;
        (_machine as ITypedMachine)?.Adopt(rules);
        Context.Parent.Tell(new RulesApplied(index, rules));
        if (_isSnapshotDeferred)
        {
            _isSnapshotDeferred = false;
            Context.Parent.Tell(SnapshotRetry.Instance);
        }
    }

    private List<byte[]> DueTimers(long now)
    {
        ITypedMachine typed = (ITypedMachine)_machine!;
        List<byte[]> entries = typed.CollectTimers(now, _settings.MaxBatchEntries, _settings.MaxBatchBytes, out string? why);
        if (why is not null && !_areTimersWithheld)
        {
            DeferralLogLines.TimerWithheld(_log, _definition.Id, _definition.NodeId, why);
        }

        _areTimersWithheld = why is not null;
        return entries;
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
            if (!_rules.Skipped.Contains(index))
            {
                _rules = _rules.Merge(LogRules.Skip(index));
                ReplicaLogLines.Skipped(_log, _definition.Id, _definition.NodeId, index);
            }
        }

        return entries;
    }

    /// <summary>Skipping an entry changes timers and idempotency keys, which has to happen between its neighbors.</summary>
    private void ApplyOneByOne(ApplyRun run)
    {
        for (LogIndex index = run.From; index <= run.To && _failure is null; index = index.Next)
        {
            Apply(run with { From = index, To = index, Skipped = run.Skipped!.Contains(index) ? [index] : null });
        }
    }

    /// <summary>Looking at a stream never stops it: a hash that throws is reported as 0.</summary>
    private void Complete(PendingStatus request)
    {
        if (request.SoFar is not { } status)
        {
            return;
        }

        ulong hash = 0;
        if (request.ComputesHash && _failure is null && _machine is not null)
        {
            try
            {
                hash = _machine.StateHash();
            }
            catch (Exception e)
            {
                request.HashFailure = e;
            }
        }

        request.Answer(status with { AppliedIndex = _applied, StateHash = hash, Sessions = _sessions.Count });
    }

    private void OnHashPoll(HashPoll poll)
    {
        if (_isComparable && _hashAt.Count < HashPoll.MaxOpenRounds)
        {
            _hashAt.Add(poll.Index);
            HashWhenDue();
        }
    }

    /// <summary>Applies a run in parts, if a hash is wanted in the middle of it.</summary>
    private void ApplyAndHash(ApplyRun run)
    {
        while (_failure is null && _hashAt.Count > 0 && _hashAt.Min >= run.From && _hashAt.Min < run.To)
        {
            Apply(run with { To = _hashAt.Min });
            run = run with { From = _hashAt.Min.Next };
            HashWhenDue();
        }

        if (_failure is null)
        {
            Apply(run);
            HashWhenDue();
        }
    }

    private void HashWhenDue()
    {
        while (_hashAt.Count > 0 && _hashAt.Min is var index && index <= _applied)
        {
            _hashAt.Remove(index);
            if (index == _applied && _failure is null)
            {
                Hash(_machine!);
            }
        }
    }

    private void Hash(IStateMachine machine)
    {
        try
        {
            bool isFirst = _build is null;
            _build ??= StateDigest.BuildOf(machine, _version);
            TimeSpan begin = _clock.Now;
            ulong hash = StateDigest.Of(machine);

            // The first call mostly measures the JIT compiler.
            TimeSpan cost = isFirst ? TimeSpan.Zero : _clock.Now - begin;
            Context.Parent.Tell(new StateHashed(new HashReport(_applied, hash, _build.Value, cost)));
        }
        catch (Exception e)
        {
            // Hashing changes nothing, so the state machine is as good as before.
            if (!_hasHashFailed)
            {
                _hasHashFailed = true;
                ReplicaLogLines.NotHashed(_log, e, _definition.Id, _definition.NodeId);
            }
        }
    }
}
