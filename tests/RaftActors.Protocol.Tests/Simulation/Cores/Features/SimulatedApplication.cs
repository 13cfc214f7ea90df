using RaftActors.Features;
using RaftActors.Features.Answers;
using RaftActors.Features.Commands;
using RaftActors.Features.Comparison;
using RaftActors.Features.Keys;
using RaftActors.Features.Machines;
using RaftActors.Features.Migrations;
using RaftActors.Features.Readers;
using RaftActors.Features.Skips;
using RaftActors.Features.Tables;
using RaftActors.Features.Timers;
using RaftActors.Features.Versions;

namespace RaftActors.Protocol.Tests.Simulation.Features;

/// <summary>
/// A typed state machine over the real <see cref="AppliedState"/> and tables. Its own state is a model of what the tables promise, against
/// which it checks every command that they let through.
/// </summary>
internal sealed class SimulatedApplication : IMachine
{
    private readonly FeatureWorld _world;
    private readonly NodeId _self;
    private readonly RaftCore _raft;
    private readonly bool _isFixed;
    private readonly bool _isBroken;
    private readonly StreamTables _tables = new();
    private readonly SortedDictionary<string, (ulong Value, long Due)> _timers = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, long> _keys = new(StringComparer.Ordinal);
    private readonly List<LogIndex> _unacknowledged = [];
    private EntryRun? _paused;
    private MigrationAttempt? _migration;
    private LogIndex _lastCommand;
    private ulong _sum;

    public SimulatedApplication(FeatureWorld world, RaftCore raft)
    {
        NodeId self = raft.Options.Self;
        (_world, _raft, _self, _isFixed, _isBroken) = (world, raft, self, world.IsFixed, world.IsBroken);
        MachineTraits traits = new()
        {
            Version = world.Upgraded.Contains(self) ? 2 : 1,
            HasMigration = world.Migrates && world.Upgraded.Contains(self),
            SupportsSnapshots = true,
            IsComparable = true,
            IsTyped = true,
            IsTimed = true,
        };
        State = new AppliedState(this, traits, FeatureWorld.Options, _tables);
        Events = new SimulatedEvents(world, self, _tables.Get<ReaderTable>());
    }

    public AppliedState State { get; }

    public SimulatedEvents Events { get; }

    /// <summary>A slow query runs, during which nothing is applied.</summary>
    public bool IsBlocked { get; set; }

    public AnswerGate Answers { get; } = new();

    public ApplyStopped? Stopped { get; private set; }

    public bool HasFailed => Stopped is not null;

    public ulong Code => 0;

    public ulong Source => 0;

    public LogIndex AppliedIndex { get; private set; }

    public bool IsPaused => _paused is not null;

    /// <summary>The terms that this member has led since its start, and whose clients it answers.</summary>
    public HashSet<Term> Led { get; } = [];

    public bool HasTimers => _timers.Count > 0;

    public ulong Digest => _sum + _tables.Digest;

    /// <summary>A bit flips in memory.</summary>
    public void Corrupt() => _sum ^= 1;

    public void Apply(EntryRun run, SkippedEntry[]? skipped)
    {
        foreach (LogEntry entry in run.Batch.Where(entry => run.Contains(entry.Id.Index) && entry.Id.Index > AppliedIndex))
        {
            LogIndex index = entry.Id.Index;
            if (HasFailed || IsPaused || (entry.Kind == EntryKind.NoOp && !State.Rules.TryApply(run.Batch)))
            {
                return;
            }

            _lastCommand = entry.Kind == EntryKind.Normal ? index : _lastCommand;
            if (_migration?.IsKeptBy(run.Batch) is not null)
            {
                UndoMigration(_migration);
            }

            if (!TryApply(entry, isSkipped: skipped?.Any(other => other.Index == index) == true))
            {
                _paused = new EntryRun(run.Batch, index, index);
                if (SimulatedCommand.Decode(CommandEnvelope.Read(entry.Data).Command.Span).Operation == SimulatedOperation.Throw)
                {
                    State.Post(new CommandThrew(index, "it threw"));
                }
                else
                {
                    EndPause(new EndPause(IsSkipped: false, "it stops on exceptions"));
                }

                return;
            }

            Answer(entry.Id, hasCaller: AnswerLimit.Of(run.Batch) is null);
            AppliedIndex = index;
            State.OnApplied();
        }
    }

    public void EndPause(EndPause end)
    {
        (EntryRun entry, _paused) = (_paused!.Value, null);
        _world.Count(end.IsSkipped ? "resumed" : $"stopped: {end.Reason}");
        if (end.IsSkipped)
        {
            LeaveOut(AppliedIndex = entry.From);
            State.OnApplied();
        }
        else
        {
            Stopped = new ApplyStopped($"applying entry {entry.From} failed", entry);
        }
    }

    public void OnVersionRaised(int previous, int current, VersionRaise entry)
    {
        FeatureWorld.Require(
            current < 2 || !_world.Migrates || _world.MigratedAt >= _lastCommand,
            "OnlyTriedStatesAreMigrated",
            $"member {_self} migrates at {entry}, and no member has tried that after command {_lastCommand}");
        _sum = (_sum * 31) + (ulong)current;
    }

    // An attempt leaves the state alone here, so the raise runs the migration itself.
    public void BeginMigration(MigrationAttempt attempt)
    {
        _migration = attempt;
        bool fails = HasFailed || (_world.HasBadData && _sum % 2 == 1);
        _world.Count(fails ? "migrations failed" : "migrations");
        _world.MigratedAt = fails ? _world.MigratedAt : LogIndex.Max(_world.MigratedAt, AppliedIndex);
        State.Post(new MigrationRan(fails ? "bad data" : null));
        if (fails)
        {
            UndoMigration(attempt);
        }
    }

    public void UndoMigration(MigrationAttempt attempt)
    {
        if (attempt == _migration)
        {
            _migration = null;
            State.Post(new MigrationEnded());
        }
    }

    public void Adopt(LogRules rules)
    {
    }

    // Nobody rolls back in these runs, so a version may rise only when every member runs it.
    public Exception NeedsUpgrade(string reason) =>
        new InvariantBrokenException($"member {_self}: {reason}") { Invariant = "VersionsRiseForAll" };

    public void Stop(StopCause cause, string reason) => Stopped ??= new ApplyStopped(reason, null);

    public HashReport Hash(bool isAtOnce)
    {
        _world.OnHashed(_self, AppliedIndex, Digest);
        return new HashReport(AppliedIndex, Digest, (uint)State.Traits.Version, TimeSpan.Zero);
    }

    public List<byte[]> CollectTimers(long now, long maxId, out string? whyWithheld)
    {
        whyWithheld = null;
        return _tables.Get<TimerTable>().Collect(now, State.Options.MaxBatchEntries, State.Options.MaxBatchBytes, maxId);
    }

    public TrialResult Try(EntryRun entry, bool wasBegun) =>
        TryApply(entry.Batch[entry.From], isSkipped: false) ? TrialResult.Passes : TrialResult.FailsAlike;

    public void Save(BinaryWriter to)
    {
        to.WriteBlock(State.Rules.Value.Encode());
        WriteAll(to, _tables.Save(), section =>
        {
            to.Write(section.Kind);
            to.WriteBlock(section.Bytes.ToArray());
        });
        WriteAll(to, _timers, timer =>
        {
            to.Write(timer.Key);
            to.Write(timer.Value.Value);
            to.Write(timer.Value.Due);
        });
        WriteAll(to, _keys, key =>
        {
            to.Write(key.Key);
            to.Write(key.Value);
        });
        to.Write(_sum);
        Events.CheckDropped(AppliedIndex);
    }

    public void Load(BinaryReader from, LogIndex snapshot)
    {
        List<SnapshotSection> sections = [];
        _timers.Clear();
        _keys.Clear();
        _unacknowledged.Clear();
        State.Rules.Restore(LogRules.Decode(from.ReadBlock())!, snapshot);
        ReadAll(from, () => sections.Add(new(from.ReadByte(), from.ReadBlock())));
        ReadAll(from, () => _timers.Add(from.ReadString(), (from.ReadUInt64(), from.ReadInt64())));
        ReadAll(from, () => _keys.Add(from.ReadString(), from.ReadInt64()));
        (_sum, AppliedIndex) = (from.ReadUInt64(), snapshot);
        _tables.Load(sections, snapshot);
        Events.CheckComplete(snapshot);
    }

    private static void WriteAll<T>(BinaryWriter to, ICollection<T> items, Action<T> write)
    {
        to.Write(items.Count);
        items.ToList().ForEach(write);
    }

    private static void ReadAll(BinaryReader from, Action read)
    {
        for (int left = from.ReadInt32(); left > 0; left--)
        {
            read();
        }
    }

    /// <summary>The answer to an entry of its own acknowledges all that this member has applied up to there.</summary>
    private void Answer(EntryId entry, bool hasCaller)
    {
        bool passes = Answers.TryPass(entry.Index);
        if (hasCaller && Led.Contains(entry.Term))
        {
            SimulatedAnswers answers = new(_world, entry.Index, [.. _unacknowledged]);
            _unacknowledged.Clear();
            if (passes)
            {
                answers.Give();
            }
            else
            {
                _world.Count("answers withheld");
                Answers.Withhold(answers);
            }
        }
    }

    /// <summary>False if the command fails.</summary>
    private bool TryApply(in LogEntry entry, bool isSkipped)
    {
        // The plain values of the other clients are checked by the invariants of the Raft core.
        if (entry.Kind != EntryKind.Normal || entry.Data.Length == sizeof(ulong))
        {
            return true;
        }

        CommandEnvelope envelope = CommandEnvelope.Read(entry.Data);
        long latest = (_world.TrueDate + TimeSpan.FromMinutes(1)).UtcTicks;
        Require(envelope.Time >= _tables.Time && envelope.Time <= latest, "TimeFollowsAMajority", entry, $"has the stamp {envelope.Time}");
        if (_tables.Admit(envelope) is { } why)
        {
            _world.Count(why.GetType().Name);
            return true;
        }

        int required = CommandVersion.Of(envelope.Command.Span);
        Require(required <= State.Rules.Value.Version, "CommandsAwaitTheirVersion", entry, $"requires version {required}");
        SimulatedCommand command = SimulatedCommand.Decode(CommandVersion.Unwrap(envelope.Command).Span);
        if (command.Operation == SimulatedOperation.Fail)
        {
            return TryPass(entry.Id.Index, command, isSkipped);
        }

        if (command.Operation == SimulatedOperation.Throw)
        {
            return TrySurvive(entry.Id.Index, command, isSkipped);
        }

        if (envelope.Kind == EnvelopeKind.Idempotent)
        {
            bool isInUse = _keys.TryGetValue(envelope.Key, out long usedAt) && usedAt > _tables.Time - envelope.Number;
            Require(!isInUse, "KeysApplyOnce", entry, $"repeats {envelope.Key}");
            _keys[envelope.Key] = _tables.Time;
            _tables.Get<IdempotencyTable>().Add(new(_tables.Time, command.Value, envelope.Key, []));
        }

        ChangeTimers(entry, command);
        _sum = (_sum * 31) + command.Value;

        // A failed member only tries entries. They are beyond its applied index, where no subscription reads.
        if (!HasFailed)
        {
            Events.Emit(entry.Id.Index, command.Value);
        }

        return true;
    }

    private bool TryPass(LogIndex index, SimulatedCommand command, bool isSkipped)
    {
        if (isSkipped)
        {
            State.Rules.OnSkipped(new(index, null));
        }
        else if (!_isFixed && command.Argument != _self.Value)
        {
            return false;
        }

        _world.OnPassed(_self, index, isSkipped);
        return true;
    }

    private bool TrySurvive(LogIndex index, SimulatedCommand command, bool isSkipped)
    {
        bool passes = _isFixed || (!_isBroken && (command.Argument & (1 << (int)_self.Value)) != 0);
        if (isSkipped)
        {
            LeaveOut(index);
        }
        else if (passes && command.Timer == 0)
        {
            // As a fix mostly does, it rejects the command.
            _tables.Get<ReaderTable>().Ineffective.Add(index);
        }
        else if (passes)
        {
            _unacknowledged.Add(index);
            _sum = (_sum * 31) + command.Value;
        }

        return isSkipped || passes;
    }

    private void LeaveOut(LogIndex index)
    {
        _world.Failures.OnSkipped(_raft, index);
        _tables.Get<ReaderTable>().Ineffective.Add(index);
        State.Rules.OnSkipped(new(index, "it threw"));
    }

    private void ChangeTimers(in LogEntry entry, SimulatedCommand command)
    {
        string key = command.TimerKey;
        switch (command.Operation)
        {
            case SimulatedOperation.Schedule:
                _timers[key] = (command.Value, _tables.Time + (command.Argument * TimeSpan.TicksPerMillisecond));
                _tables.Get<TimerTable>().Schedule(key, _timers[key].Due, (command with { Operation = SimulatedOperation.Fire }).Encode());
                break;
            case SimulatedOperation.Cancel:
                _timers.Remove(key);
                _tables.Get<TimerTable>().Cancel(key);
                break;
            case SimulatedOperation.Fire:
                bool isDue = _timers.Remove(key, out var timer) && timer.Value == command.Value && timer.Due <= _tables.Time;
                Require(isDue, "TimersFireOnceWhenDue", entry, $"fires {key}, which is not due, or was replaced");
                _world.Count("timers");
                break;
        }
    }

    private void Require(bool holds, string invariant, in LogEntry entry, string what) =>
        FeatureWorld.Require(holds, invariant, $"on member {_self}, entry {entry.Id} {what}");
}
