using System.Diagnostics;
using RaftActors.Tests.Shared;

namespace RaftActors.Mutants.Tests.Runtime;

/// <summary>
/// Runs drawn lives until each mutant is caught, or has survived ten minutes of them. Most lives pass, so each runs with all remaining
/// mutants. If it fails, it is repeated with fewer until one fails it alone. That one is caught, and the others get the same seed again.
/// </summary>
public sealed class Hunt : IDisposable
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(10);

    private readonly MutatedProduct _product;
    private readonly List<RuntimeMutant> _remaining = [.. Targets];
    private readonly Dictionary<string, Verdict> _verdicts = [];

    // xUnit shows a test's output only at its end.
    private readonly StreamWriter _progress;

    private int? _firstSeed;

    // The lives that all remaining mutants have survived. Running one of them alone would have taken the same time.
    private int _lives;
    private TimeSpan _spent;

    public Hunt(MutatedProduct product)
    {
        _product = product;
        _progress = new(Path.Combine(MutatedLibraries.Folder, "hunt.txt")) { AutoFlush = true };
    }

    internal static IEnumerable<RuntimeMutant> Targets =>
        RuntimeMutant.Selected.Where(mutant => mutant.Kind == RuntimeMutant.Safety || RuntimeMutant.OwnFile is not null);

    /// <summary>The lives that fail without any mutant. They catch nothing.</summary>
    internal List<LifeFailure> Defects { get; } = [];

    // Only a running test can ask for a seed.
    private int Seed => (_firstSeed ??= TestSeed.Fresh()) + _lives;

    public void Dispose()
    {
        int caught = _verdicts.Values.Count(verdict => verdict.IsCaught);
        _progress.WriteLine($"{caught} of {_verdicts.Count} mutants are caught by the seeds from {_firstSeed} on.");
        _progress.Dispose();
    }

    /// <summary>Continues the hunt until this mutant is caught or given up.</summary>
    internal async Task<Verdict> VerdictOnAsync(string mutant)
    {
        while (!_verdicts.ContainsKey(mutant))
        {
            await TrySeedAsync();
            if (_spent >= Limit)
            {
                _remaining.ToList().ForEach(survivor => Finish(survivor, isCaught: false, "SURVIVES"));
            }
        }

        return _verdicts[mutant];
    }

    private async Task TrySeedAsync()
    {
        // Mutants may hide each other, so each seed has other halves.
        RuntimeMutant[] suspects = [.. _remaining];
        new Random(Seed).Shuffle(suspects);
        long start = Stopwatch.GetTimestamp();
        LifeFailure? failure = await LiveAsync(suspects);
        TimeSpan took = Stopwatch.GetElapsedTime(start);
        if (failure is not null)
        {
            if (await LiveAsync([]) is { } defect)
            {
                Defects.Add(defect);
                await _progress.WriteLineAsync($"Without a mutant: {defect}");
            }
            else if (await TryCatchAsync(suspects, failure))
            {
                return;
            }
        }

        _lives++;
        _spent += took;
    }

    /// <summary>False if the life fails only with several of the suspects together.</summary>
    private async Task<bool> TryCatchAsync(RuntimeMutant[] suspects, LifeFailure failure)
    {
        if (suspects is [var only])
        {
            Finish(only, isCaught: true, $"is caught by seed {Seed} with '{failure.Rule}'");
            return true;
        }

        // Those that are known to break this rule are tried first. That only saves time.
        RuntimeMutant[] first = Array.FindAll(suspects, mutant => mutant.Killer is Killer.Plan plan && plan.Rules.Any(failure.Breaks));
        if (first.Length == 0 || first.Length == suspects.Length)
        {
            first = suspects[..(suspects.Length / 2)];
        }

        foreach (RuntimeMutant[] part in (RuntimeMutant[][])[first, [.. suspects.Except(first)]])
        {
            if (await LiveAsync(part) is { } again && await TryCatchAsync(part, again))
            {
                return true;
            }
        }

        return false;
    }

    private Task<LifeFailure?> LiveAsync(RuntimeMutant[] mutants) => _product.LiveAsync($"{Seed}", mutants.Select(mutant => mutant.Name));

    private void Finish(RuntimeMutant mutant, bool isCaught, string outcome)
    {
        _remaining.Remove(mutant);
        _verdicts[mutant.Name] = new(isCaught, $"{mutant.Name} {outcome} after {_lives} lives that passed in {_spent.TotalSeconds:0} s");
        _progress.WriteLine(_verdicts[mutant.Name].Text);
    }

    internal sealed record Verdict(bool IsCaught, string Text);
}
