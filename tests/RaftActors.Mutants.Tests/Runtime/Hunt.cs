using System.Collections.Concurrent;
using RaftActors.LifeCycle.Tests;
using RaftActors.Tests.Shared;

namespace RaftActors.Mutants.Tests.Runtime;

/// <summary>
/// Runs drawn lives until each mutant is caught, or has survived <see cref="MaxLives"/> of them. Most lives pass, so each runs with all
/// remaining mutants. If it fails, a <see cref="CulpritSearch"/> finds those that fail it alone. Each core has a seed of its own.
/// </summary>
public sealed class Hunt(MutatedProduct product) : IAsyncLifetime
{
    private const int MaxLives = 150;

    // xUnit shows a test's output only at its end.
    private static readonly string ProgressFile = Path.Combine(MutatedLibraries.Folder, "hunt.txt");

    private readonly ConcurrentQueue<LifeFailure> _defects = new();
    private readonly Dictionary<string, TaskCompletionSource<Verdict>> _verdicts = [];
    private RuntimeMutant[] _hunted = [];
    private Task? _workers;
    private int _firstSeed;
    private int _seedsTaken;

    // Guards the verdicts' results, the file, and the count of lives.
    private readonly Lock _gate = new();

    // The lives that all remaining mutants have survived.
    private int _lives;

    /// <summary>A mutant that a named test kills counts as caught. In a developer's own file, every mutant is hunted.</summary>
    internal static IEnumerable<RuntimeMutant> Targets => RuntimeMutant.Selected.Where(
        mutant => mutant is { Kind: RuntimeMutant.Safety, Killer: Killer.Plan } || RuntimeMutant.OwnFile is not null);

    private RuntimeMutant[] Remaining => [.. _hunted.Where(mutant => !IsDecided(mutant))];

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
        _hunted = [.. Targets.Where(SelectedRows.Include<HuntSpec>)];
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
        while (Remaining is { Length: > 0 } suspects && Interlocked.Increment(ref _seedsTaken) is <= MaxLives and int taken)
        {
            int seed = _firstSeed + taken - 1;
            await TrySeedAsync(process, seed, suspects);
            CountSurvivedLife(seed);
        }
    }

    /// <summary>Catches the suspects that fail this life.</summary>
    private async Task TrySeedAsync(LifeProcess process, int seed, RuntimeMutant[] suspects)
    {
        // Mutants may hide each other, so each seed has other groups.
        new Random(seed).Shuffle(suspects);
        if (await LiveAsync(suspects) is not { } failure)
        {
            return;
        }

        if (await LiveAsync([]) is { } defect)
        {
            _defects.Enqueue(defect);
            Report($"Without a mutant: {defect}");
            return;
        }

        await foreach (CulpritSearch.Culprit culprit in new CulpritSearch(suspects, LiveAsync, IsDecided).FindAsync(failure))
        {
            Decide(culprit.Mutant, isCaught: true, $"is caught by seed {seed} with '{culprit.Failure.Rule}'");
        }

        Task<LifeFailure?> LiveAsync(RuntimeMutant[] mutants) =>
            MutatedProduct.AskAsync(process, MutatedProduct.RequestFor($"{seed}", mutants.Select(mutant => mutant.Name)));
    }

    private void CountSurvivedLife(int seed)
    {
        lock (_gate)
        {
            _lives++;
            Report($"Seed {seed} leaves {Remaining.Length} mutants.");
        }
    }

    private bool IsDecided(RuntimeMutant mutant) => _verdicts[mutant.Name].Task.IsCompleted;

    /// <summary>The first verdict on a mutant stands.</summary>
    private void Decide(RuntimeMutant mutant, bool isCaught, string outcome)
    {
        lock (_gate)
        {
            Verdict verdict = new(isCaught, $"{mutant.Name} {outcome} after {_lives} lives");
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
