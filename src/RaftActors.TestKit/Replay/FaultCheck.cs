using System.Diagnostics;
using Akka.Actor;
using Akka.Event;
using RaftActors.Features.Commands;
using RaftActors.Internal.Members.FsmCaller.Typed;

namespace RaftActors.TestKit.Replay;

/// <summary>One call of <see cref="StateMachineCheck.RunWithFaultsAsync"/>: runs a few seeds, and shrinks the first that fails.</summary>
internal sealed class FaultCheck<TCommand, TResult>(CheckSubject<TCommand, TResult> subject)
    where TCommand : notnull
{
    private const int ShrinkingRuns = 80;
    private const int MaxStoryLines = 60;

    // The check runs on a thread of its own, which counts its steps. The caller gives that thread up if the count stands still.
    private long _progress;
    private volatile bool _isAbandoned;
    private volatile FaultRun<TCommand, TResult>? _current;

    /// <summary>How many consecutive seeds are run.</summary>
    public int Seeds { get; init; } = 3;

    /// <summary>How long a call to the application's code may take, in real time.</summary>
    public TimeSpan HangTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Sees each run when it has ended.</summary>
    public Action<FaultRun<TCommand, TResult>>? OnRun { get; init; }

    public async Task RunAsync(ulong seed)
    {
        const int Polls = 10;
        Task work =
            Task.Factory.StartNew(() => Check(seed), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

        // Counting polls instead of time means that a pause of the whole process is no hang.
        for (int stalled = 0; !work.IsCompleted;)
        {
            if (stalled == Polls)
            {
                _isAbandoned = true;
                _current?.Record.CatchUp();
                string call = _current?.OpenCall is { } open ? $" ({open})" : string.Empty;
                Finding hang = new($"A call to the state machine{call} has not returned for {HangTimeout.TotalSeconds} s.", Finding.Hangs);
                throw Report(hang, "The run so far:", _current?.Record.Story ?? [], _current?.Schedule.Seed ?? seed);
            }

            long before = Volatile.Read(ref _progress);
            await work.WaitAsync(HangTimeout / Polls).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            stalled = before == Volatile.Read(ref _progress) && !Debugger.IsAttached ? stalled + 1 : 0;
        }

        await work.ConfigureAwait(false);
    }

    private static StateMachineCheckException Report(Finding finding, string heading, IEnumerable<string> story, ulong seed)
    {
        string[] steps = [.. story.Select(line => $"  {line}")];
        steps = steps.Length > MaxStoryLines ? [$"  ({steps.Length - MaxStoryLines} earlier steps)", .. steps[^MaxStoryLines..]] : steps;
        string[] lines = [finding.What, finding.Advice, heading, .. steps, $"To repeat it, pass seed: {seed} or set RAFT_SEED={seed}."];
        return new(string.Join(Environment.NewLine, lines), finding.Cause);
    }

    private void Check(ulong first)
    {
        MachineCodec codec = CreateCodec();
        string? thrown = null;
        (string Query, string Error)[]? unanswered = null;
        for (int i = 0; i < Seeds; i++)
        {
            ulong seed = unchecked(first + (ulong)i);
            FaultRun<TCommand, TResult> run = Run(codec, new(seed) { HostileTime = FaultClient.FullTime });
            if (run.Finding is not null)
            {
                bool repeats = Run(codec, run.Schedule).Finding?.What == run.Finding.What;
                run = Shrink(codec, run);
                string heading = repeats
                    ? "The shortest run found, with the results of a single instance:"
                    : "The same seed gave another outcome, so look for a clock, randomness, a thread or a static field. One run:";
                throw Report(run.Finding!, heading, run.Record.Story, seed);
            }

            thrown ??= run.Thrown is [var command, ..] ? $"A command was undone with seed {seed}: {command}" : null;
            unanswered = [.. run.Unanswered.IntersectBy((unanswered ?? run.Unanswered).Select(u => u.Query), u => u.Query)];
        }

        string? useless = unanswered is [_, ..]
            ? $"These queries always threw, and checked nothing:{string.Concat(unanswered.Select(u => $"\n  {u.Query}: {u.Error}"))}"
            : null;
        foreach (string text in new[] { thrown, useless }.OfType<string>())
        {
            Warning warning = new(nameof(StateMachineCheck), typeof(StateMachineCheck), text);
            subject.Objects.System.Settings.StdoutLogger.Tell(warning, ActorRefs.NoSender);
        }
    }

    /// <summary>Also reports the mistakes that need no cluster.</summary>
    private MachineCodec CreateCodec()
    {
        try
        {
            IStateMachine<TCommand, TResult> one = subject.Create(), other = subject.Create();
            if (ReferenceEquals(one, other))
            {
                throw new InvalidOperationException("The factory must create a new state machine for each call.");
            }

            int version = one.StateMachineVersion;

            // A state on disk may use its store in OnShutdown, and these two have none.
            if (one is not IStateOnDisk)
            {
                one.OnShutdown();
                other.OnShutdown();
            }

            MachineCodec codec = new(subject.Objects, one.GetType(), typeof(TCommand), typeof(TResult));
            Array.ForEach(subject.Queries, query => subject.Objects.EncodeQuery(query));
            int required = subject.Commands.Max(command => CommandVersion.Of(codec.EncodeCommand(command)));
            return required <= version
                ? codec
                : throw new InvalidOperationException($"A command requires version {required}, but StateMachineVersion is {version}.");
        }
        catch (Exception e)
        {
            throw new StateMachineCheckException($"At the start: {e.Message}", e);
        }
    }

    private FaultRun<TCommand, TResult> Run(MachineCodec codec, FaultSchedule schedule)
    {
        OnProgress();
        FaultRun<TCommand, TResult> run = _current = new(subject, codec, schedule, OnProgress);
        run.Run();
        OnRun?.Invoke(run);
        return run;
    }

    private FaultRun<TCommand, TResult> Shrink(MachineCodec codec, FaultRun<TCommand, TResult> best)
    {
        int budget = ShrinkingRuns;

        // Fewer commands may need fewer faults, and the other way round.
        for (int pass = 0; pass < 2; pass++)
        {
            if (best.Record.EndsAt < best.Schedule.HostileTime)
            {
                Try(s => s with { HostileTime = best.Record.EndsAt });
            }

            Thin(best.Faults, best.Schedule.WithoutFaults, (s, some) => s with { WithoutFaults = s.WithoutFaults.Union(some) });
            int requests = FaultClient.RequestsWithin(best.Schedule.HostileTime, subject.Commands.Length);
            Thin(requests, best.Schedule.WithoutRequests, (s, some) => s with { WithoutRequests = s.WithoutRequests.Union(some) });
        }

        return best;

        void Thin(int count, IEnumerable<int> removed, Func<FaultSchedule, List<int>, FaultSchedule> without) => Thinning.Thin(
            [.. Enumerable.Range(1, count).Except(removed).Reverse()], some => Try(s => without(s, some)), () => budget > 0);

        bool Try(Func<FaultSchedule, FaultSchedule> change)
        {
            budget--;
            FaultRun<TCommand, TResult> run = Run(codec, change(best.Schedule));
            best = run.Finding?.Advice == best.Finding!.Advice ? run : best;
            return best == run;
        }
    }

    private void OnProgress()
    {
        Interlocked.Increment(ref _progress);
        if (_isAbandoned)
        {
            throw new OperationCanceledException("The check has already reported a hang.");
        }
    }
}
