using System.Globalization;
using System.Text.RegularExpressions;
using Akka.Configuration;
using RaftActors.Features.Commands;
using RaftActors.Features.Readers;
using RaftActors.Features.Versions;
using RaftActors.Internal.Members.FsmCaller.Typed;

namespace RaftActors.TestKit.Replay;

/// <summary>Runs one schedule with the user's state machine, and then compares its record with a single instance.</summary>
internal sealed class FaultRun<TCommand, TResult>(
    CheckSubject<TCommand, TResult> subject, MachineCodec codec, FaultSchedule schedule, Action onProgress)
    where TCommand : notnull
{
    private const string InjectedFailure = "injected after the handler, to force an undo";

    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan RecoveryLimit = TimeSpan.FromSeconds(30);

    private LocalCluster _cluster = null!;

    // Set when the cluster cannot go on. A difference from the single instance is reported instead, because it is closer to the cause.
    private Finding? _stop;

    public FaultSchedule Schedule => schedule;

    public RunRecord Record { get; private set; } = new(new(), () => TimeSpan.Zero);

    /// <summary>Null if the run has passed.</summary>
    public Finding? Finding { get; private set; }

    /// <inheritdoc cref="ScheduledFaults.Count"/>
    public int Faults { get; private set; }

    /// <summary>The clients' commands that have thrown by themselves, in words.</summary>
    public List<string> Thrown { get; } = [];

    /// <summary>The queries that have never been answered, in words. Such a query checks nothing, and is probably a mistake.</summary>
    public IEnumerable<(string Query, string Error)> Unanswered { get; private set; } = [];

    public ClusterTrace Trace => _cluster.Trace;

    /// <summary>A call to a state machine that has not returned, in words; null if there is none.</summary>
    public string? OpenCall => _cluster?.Running
        .Select(member => _cluster.MemberOf(member).Stream?.Link.Calls?.Call is { } call
            ? $"{call.Type?.Name ?? call.Kind.ToString()} on member {member}"
            : null)
        .FirstOrDefault(call => call is not null);

    public void Run()
    {
        LocalClusterOptions options = schedule.ToOptions();

        // The log is not kept for a member that lags, so it has to install a snapshot. The user's snapshots may be large or slow.
        // Members that differ keep taking commands, because the comparison with a single instance explains the difference better.
        Config own = "snapshot-reserved-for-peers = 0, snapshot-block-bytes = 512KiB, snapshot-timeout = 60s, "
            + "read-only-when-disputed = off";
        using (_cluster = new(options with
        {
            TypedStateMachine = _ => subject.Create(),
            Settings = own.WithFallback(options.Settings),
            ApplicationConfig = subject.Settings,
            AfterHandler = AfterHandler,
        }))
        {
            Record = new(_cluster.Mirror.Committed, () => _cluster.Now);
            _cluster.Mirror.Appended += Record.OnStored;
            _cluster.Mirror.Published += OnEvent;
            try
            {
                Drive();
            }
            catch (Exception e)
            {
                _stop ??= new(e.Message.Split(Environment.NewLine)[0], Finding.Stops, e);
            }
        }

        try
        {
            Record.CatchUp();
            Finding = CompareWithSingleInstance() ?? _stop;
        }
        catch (Exception e)
        {
            Finding = _stop ?? new($"A single instance has failed: {e.Message}", Finding.Stops, e);
        }
    }

    /// <summary>The command at which a member has stopped, read from its reason as an operator would.</summary>
    private static LogIndex? EntryIn(string? reason) =>
        Regex.Match(reason ?? string.Empty, @"applying the entries (?<index>\d+) to \d+ failed", RegexOptions.NonBacktracking)
            is { Success: true } match
            ? new LogIndex(long.Parse(match.Groups["index"].Value, CultureInfo.InvariantCulture))
            : null;

    private void Drive()
    {
        byte[][] commands = [.. subject.Commands.Select(command => codec.EncodeCommand(command))];
        FaultClient client = new(_cluster, schedule, Record, commands, [.. subject.Queries.Select(subject.Objects.EncodeQuery)]);
        ApplicationFaults faults = new(_cluster, schedule, Record.Tell);
        Recover();
        while (_cluster.Now < schedule.HostileTime)
        {
            Poll(client);
            Advance(TimeSpan.FromTicks(Math.Clamp((faults.Next - _cluster.Now).Ticks, 0, Tick.Ticks)));
            faults.Poll();
            Faults = faults.Count;
        }

        faults.Stop();
        while (!client.IsDone)
        {
            Recover();
            Poll(client);
            Advance(Tick);
        }

        Inspect(client);
        if (MachineOf(_cluster.Members[0]).IsTimed)
        {
            faults.AdvanceClocks(TimeSpan.FromDays(40));
        }

        Record.Tell("all members restart");
        _cluster.Members.ToList().ForEach(_cluster.Restart);
        Inspect(client);
        Unanswered = [.. client.Unanswered];
    }

    private void Poll(FaultClient client)
    {
        client.Poll();
        _stop ??= client.Refusal;
    }

    private void Advance(TimeSpan time)
    {
        _cluster.TryRunUntil(
            () =>
            {
                onProgress();
                return _stop is not null;
            },
            time);
        if (_stop is not null)
        {
            throw new StateMachineCheckException(_stop.What);
        }
    }

    /// <summary>Waits until all members serve. If an exception has stopped them because their leader was lost, skips that entry.</summary>
    private void Recover()
    {
        TimeSpan until = _cluster.Now + RecoveryLimit;
        while (_cluster.Members.Select(_cluster.Status).ToList() is var all && all.Find(status => !Serves(status)) is { } waiting)
        {
            if (_cluster.Now > until || waiting.Health is StreamHealth.Diverged)
            {
                string? why = waiting.FailureReason ?? waiting.HealthReason ?? waiting.FinalizationWaitsFor;
                throw new StateMachineCheckException($"Member {waiting.Node} does not serve ({waiting.Health}): {why}");
            }

            if (all.Find(status => status.Role == Role.Leader) is { } leader && EntryIn(leader.FailureReason) is { } entry
                && Skip(leader.Node, entry).Outcome == RepairOutcome.Done)
            {
                Record.Tell($"an operator skips entry {entry}");
            }

            // An asynchronous snapshot may be waiting for another thread, which needs real time.
            SpinWait.SpinUntil(() => OpenCall is null, 5 * Tick);
            Advance(5 * Tick);
        }

        RepairAnswer Skip(NodeId leader, LogIndex entry) => _cluster.Wait(
            _cluster.Begin(leader, "skip", stream => stream.SkipEntryAsync(entry, true), reason => new(RepairOutcome.Unknown, reason)));

        bool Serves(StreamStatus status) => status is { IsReady: true, FailureReason: null } && _cluster.Leader is not null
            && status.EffectiveVersion == status.StateMachineVersion && MachineOf(status.Node).Finalized.Rules.Format > 0;
    }

    /// <summary>Records the answers, the state and the events of each member.</summary>
    private void Inspect(FaultClient client)
    {
        // Timers that are due fire meanwhile, and a new leader applies what it has inherited.
        Recover();
        Advance(20 * Tick);
        foreach (NodeId member in _cluster.Members)
        {
            Recover();
            client.AskAll(member);
            _cluster.RunUntil(() => IsIdle(member), RecoveryLimit, $"That member {member} applies all committed entries");
            (ITypedMachine typed, string who) = (MachineOf(member), $"member {member}");
            StateImage image = StateImage.Of((IStateMachine<TCommand, TResult>)typed.Application, codec, typed.Store, typed.Tables);
            Record.Add(new Observation.State(who, _cluster.Mirror.CoreOf(member)!.AppliedIndex, image));
            foreach (CommandEvents events in typed.Tables.Get<ReaderTable>().Events.After(0))
            {
                Record.Add(new Observation.Events(who, new LogIndex(events.Index), events.Events));
            }
        }

        bool IsIdle(NodeId member) => _cluster.Mirror.CoreOf(member) is { } core && core.AppliedIndex == core.CommitIndex;
    }

    private ITypedMachine MachineOf(NodeId member) => (ITypedMachine)_cluster.StateMachine<IStateMachine>(member);

    private void AfterHandler(EntryId id)
    {
        onProgress();
        if (Record.Entry(id).Key == FaultClient.MustThrow)
        {
            Record.Injected.Add(id);
            throw new InvalidOperationException(InjectedFailure);
        }
    }

    private void OnEvent(StreamEvent published)
    {
        string who = $"member {published.Node}";
        switch (published)
        {
            case StreamRoleChanged { Role: Role.Leader }:
                Record.Tell($"{who} becomes leader");
                break;
            case StreamSnapshotTaken taken:
                Record.Tell($"{who} takes a snapshot at entry {taken.Index}");
                break;
            case StreamSnapshotInstalled installed:
                Record.Tell($"{who} installs the snapshot at entry {installed.Index}");
                break;
            case StreamFailed failed when EntryIn(failed.Reason) is { } index && IsCommand(index):
                Record.Add(new Observation.Result(who, index, failed.Cause is { } cause ? Reply.Of(cause) : new(null, failed.Reason)));
                break;
            case StreamFailed failed:
                _stop ??= new($"Member {failed.Node} has stopped: {failed.Reason}", Finding.Stops, failed.Cause);
                break;
        }

        bool IsCommand(LogIndex index) => Record.Entry(new(_cluster.Mirror.Committed.TermAt(index), index)).Kind == EntryKind.Normal;
    }

    private Finding? CompareWithSingleInstance()
    {
        using SingleInstance<TCommand, TResult> single = new(subject, codec);
        ILookup<LogIndex, Observation> observations = Record.Observations;
        foreach ((LogEntry entry, LogRules? rules) in Record.Log)
        {
            onProgress();
            single.Raise(rules?.Version ?? 0, entry.Id, rules?.Seed ?? 0);
            if (entry.Kind == EntryKind.Normal && Apply(single, entry) is { } thrown)
            {
                Record.EndStoryAt(entry.Id.Index);
                return thrown;
            }

            foreach (Observation seen in observations[entry.Id.Index])
            {
                if (single.Compare(seen) is { } difference)
                {
                    Record.EndStoryAt(seen);
                    return difference;
                }
            }
        }

        single.RequireSnapshot();
        return null;
    }

    /// <summary>Returns a finding if the entry is a timer's command that throws, or a client's whose result cannot be returned.</summary>
    private Finding? Apply(SingleInstance<TCommand, TResult> single, LogEntry entry)
    {
        Reply reply = Record.Injected.Contains(entry.Id) ? single.Skip(entry, new(null, InjectedFailure)) : single.Apply(entry);
        Record.Replies[entry.Id.Index] = reply;
        bool isTimer = CommandEnvelope.Read(entry.Data).Kind == EnvelopeKind.Timer;
        if (reply.Cause is null)
        {
            return !isTimer && reply.EncodingFailure is { } why
                ? new($"{RunRecord.Describe(entry)}: {why}", Finding.CannotBeReturned)
                : null;
        }

        string what = $"{RunRecord.Describe(entry)} throws {reply.Failure}";
        Thrown.Add(what);
        return isTimer ? new(what, Finding.TimerThrows, reply.Cause) : null;
    }
}
