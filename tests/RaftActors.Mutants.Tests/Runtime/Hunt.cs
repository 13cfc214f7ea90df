using System.Diagnostics;
using System.Runtime.InteropServices;
using RaftActors.Tests.Shared;

namespace RaftActors.Mutants.Tests.Runtime;

/// <summary>
/// Runs drawn lives until each mutant is caught, or has survived ten minutes of them. Most lives pass, so each runs with all remaining
/// mutants. If it fails, it is repeated with fewer until one fails it alone. That one is caught. Those that have not passed this life yet
/// get it again.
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

    /// <summary>Those of a group that are known to break the same rule, or else half of it. The choice only saves time.</summary>
    private static RuntimeMutant[] LikeliestOf(RuntimeMutant[] group, LifeFailure failure)
    {
        RuntimeMutant[] known = Array.FindAll(group, mutant => mutant.Killer is Killer.Plan plan && plan.Rules.Any(failure.Breaks));
        return known.Length > 0 && known.Length < group.Length ? known : group[..(group.Length / 2)];
    }

    private async Task TrySeedAsync()
    {
        // Mutants may hide each other, so each seed has other halves.
        List<RuntimeMutant> suspects = [.. _remaining];
        new Random(Seed).Shuffle(CollectionsMarshal.AsSpan(suspects));
        Stopwatch life = Stopwatch.StartNew();
        LifeFailure? failure = await LiveAsync(suspects);
        if (failure is not null)
        {
            // A life that fails ends early, so the one without mutants is timed.
            life.Restart();
            if (await LiveAsync([]) is { } defect)
            {
                Defects.Add(defect);
                await _progress.WriteLineAsync($"Without a mutant: {defect}");
                failure = null;
            }
        }

        life.Stop();
        while (failure is not null)
        {
            await NarrowDownAsync(suspects, failure);
            failure = await LiveAsync(suspects);
        }

        _lives++;
        _spent += life.Elapsed;
    }

    /// <summary>
    /// Bisects the suspects down to one, which is caught if it fails the life alone. Removes it from the list, and also those with which
    /// the life has passed on the way.
    /// </summary>
    private async Task NarrowDownAsync(List<RuntimeMutant> suspects, LifeFailure failure)
    {
        RuntimeMutant[] group = [.. suspects];
        while (group.Length > 1)
        {
            RuntimeMutant[] part = LikeliestOf(group, failure);
            if (await LiveAsync(part) is { } again)
            {
                group = part;
                failure = again;
            }
            else
            {
                group = [.. group.Except(part)];
                suspects.RemoveAll(part.Contains);
            }
        }

        suspects.Remove(group[0]);
        if (await LiveAsync(group) is { } alone)
        {
            Finish(group[0], isCaught: true, $"is caught by seed {Seed} with '{alone.Rule}'");
        }
    }

    private Task<LifeFailure?> LiveAsync(IEnumerable<RuntimeMutant> mutants) =>
        _product.LiveAsync($"{Seed}", mutants.Select(mutant => mutant.Name));

    private void Finish(RuntimeMutant mutant, bool isCaught, string outcome)
    {
        _remaining.Remove(mutant);
        _verdicts[mutant.Name] = new(isCaught, $"{mutant.Name} {outcome} after {_lives} lives that passed in {_spent.TotalSeconds:0} s");
        _progress.WriteLine(_verdicts[mutant.Name].Text);
    }

    internal sealed record Verdict(bool IsCaught, string Text);
}
