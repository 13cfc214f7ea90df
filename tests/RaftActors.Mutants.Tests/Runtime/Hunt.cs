using System.Collections.Concurrent;
using RaftActors.LifeCycle.Tests;
using RaftActors.Tests.Shared;

namespace RaftActors.Mutants.Tests.Runtime;

/// <summary>
/// Runs drawn lives until each mutant is caught, or has survived ten minutes of them. Most lives pass, so each runs with all remaining
/// mutants. If it fails, a <see cref="CulpritSearch"/> finds those that fail it alone. Each core works on a seed of its own.
/// </summary>
public sealed class Hunt(MutatedProduct product) : IAsyncLifetime
{
    // The processor time of all workers together, so more cores do not give a mutant more lives. Busy cores still make each life cost more.
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(10);

    // xUnit shows a test's output only at its end.
    private static readonly string ProgressFile = Path.Combine(MutatedLibraries.Folder, "hunt.txt");

    private readonly ConcurrentQueue<LifeFailure> _defects = new();
    private readonly Dictionary<string, TaskCompletionSource<Verdict>> _verdicts = [];
    private RuntimeMutant[] _hunted = [];
    private Task? _workers;
    private int _firstSeed;
    private int _seedsTaken;

    // Guards the verdicts' results, the file, and the two totals.
    private readonly Lock _gate = new();

    // The lives that all remaining mutants have survived. Running one of them alone would have taken the same time.
    private int _lives;
    private TimeSpan _spent;

    internal static IEnumerable<RuntimeMutant> Targets =>
        RuntimeMutant.Selected.Where(mutant => mutant.Kind == RuntimeMutant.Safety || RuntimeMutant.OwnFile is not null);

    private RuntimeMutant[] Remaining => [.. _hunted.Where(mutant => !IsDecided(mutant))];

    private bool HasTimeLeft
    {
        get
        {
            lock (_gate)
            {
                return _spent < Limit;
            }
        }
    }

    public Task InitializeAsync() => File.WriteAllTextAsync(ProgressFile, "");

    public async Task DisposeAsync()
    {
        await (_workers ?? Task.CompletedTask);
        Verdict[] verdicts = await Task.WhenAll(_verdicts.Values.Select(verdict => verdict.Task));
        Report($"{verdicts.Count(verdict => verdict.IsCaught)} of {verdicts.Length} mutants are caught by the seeds from {_firstSeed} on.");

        // A worker may have been on such a life when the last row ended.
        EnsureNoLifeHasFailedWithoutMutant();
    }

    /// <summary>Waits until this mutant is caught or given up. The first call starts the hunt for all of them.</summary>
    internal async Task<Verdict> VerdictOnAsync(string mutant)
    {
        _workers ??= RunAsync();
        Task<Verdict> verdict = _verdicts[mutant].Task;

        // The workers end without a verdict only if one has thrown.
        await await Task.WhenAny(verdict, _workers);
        return await verdict;
    }

    /// <summary>Such a life catches nothing, and shows a defect of the product or of the test. Each is reported once.</summary>
    internal void EnsureNoLifeHasFailedWithoutMutant()
    {
        List<LifeFailure> defects = [];
        while (_defects.TryDequeue(out LifeFailure? defect))
        {
            defects.Add(defect);
        }

        Assert.True(defects.Count == 0, $"These lives fail without a mutant:\n{string.Join('\n', defects)}");
    }

    // Only a running test can ask for a seed, and the rows are not known before one runs.
    private async Task RunAsync()
    {
        _firstSeed = TestSeed.Fresh();
        _hunted = [.. Targets.Where(HuntedRows.Include)];
        foreach (RuntimeMutant mutant in _hunted)
        {
            _verdicts[mutant.Name] = new(TaskCreationOptions.RunContinuationsAsynchronously);
        }

        // More workers would mostly catch the same mutants.
        int workers = Math.Min(Environment.ProcessorCount, 4);
        await Task.WhenAll(Enumerable.Range(0, workers).Select(_ => WorkAsync()));
        Array.ForEach(Remaining, survivor => Decide(survivor, isCaught: false, "SURVIVES"));
    }

    private async Task WorkAsync()
    {
        using LifeProcess process = product.NewLifeProcess();
        while (HasTimeLeft && Remaining is { Length: > 0 } suspects)
        {
            int seed = _firstSeed + Interlocked.Increment(ref _seedsTaken) - 1;
            CountSurvivedLife(seed, await TrySeedAsync(process, seed, suspects));
        }
    }

    /// <summary>Catches the suspects that fail this life. Returns the processor time that it takes to pass it.</summary>
    private async Task<TimeSpan> TrySeedAsync(LifeProcess process, int seed, RuntimeMutant[] suspects)
    {
        // Mutants may hide each other, so each seed has other groups.
        new Random(seed).Shuffle(suspects);
        if (await LiveAsync(suspects) is not { } failure)
        {
            return process.TimeOfLastLife;
        }

        // A life that fails ends early, so the one without mutants is timed.
        LifeFailure? defect = await LiveAsync([]);
        TimeSpan time = process.TimeOfLastLife;
        if (defect is not null)
        {
            _defects.Enqueue(defect);
            Report($"Without a mutant: {defect}");
            return time;
        }

        await foreach (CulpritSearch.Culprit culprit in new CulpritSearch(suspects, LiveAsync, IsDecided).FindAsync(failure))
        {
            Decide(culprit.Mutant, isCaught: true, $"is caught by seed {seed} with '{culprit.Failure.Rule}'");
        }

        return time;

        Task<LifeFailure?> LiveAsync(RuntimeMutant[] mutants) =>
            MutatedProduct.AskAsync(process, MutatedProduct.RequestFor($"{seed}", mutants.Select(mutant => mutant.Name)));
    }

    private void CountSurvivedLife(int seed, TimeSpan time)
    {
        lock (_gate)
        {
            _lives++;
            _spent += time;
            Report($"Seed {seed} takes {time.TotalSeconds:0} s, and leaves {Remaining.Length} mutants.");
        }
    }

    private bool IsDecided(RuntimeMutant mutant) => _verdicts[mutant.Name].Task.IsCompleted;

    /// <summary>The first verdict on a mutant stands.</summary>
    private void Decide(RuntimeMutant mutant, bool isCaught, string outcome)
    {
        lock (_gate)
        {
            Verdict verdict = new(isCaught, $"{mutant.Name} {outcome} after {_lives} lives that passed in {_spent.TotalSeconds:0} s");
            if (_verdicts[mutant.Name].TrySetResult(verdict))
            {
                Report(verdict.Text);
            }
        }
    }

    private void Report(string line)
    {
        lock (_gate)
        {
            File.AppendAllLines(ProgressFile, [line]);
        }
    }

    internal sealed record Verdict(bool IsCaught, string Text);
}
