using System.Diagnostics;

namespace RaftActors.Mutants.Tests.Runtime;

/// <summary>
/// Runs drawn lives until each mutant is caught, or has been switched on for ten minutes. Most lives pass, so each runs once with all
/// remaining mutants. If it fails, it is repeated with halves of them. A mutant is caught if the life fails with it alone.
/// </summary>
/// <param name="report">Gets one line for each mutant, as soon as it is caught or given up.</param>
internal sealed class Hunt(MutatedProduct product, IEnumerable<string> mutants, Action<string> report)
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(10);

    private readonly List<Target> _remaining = [.. mutants.Select(name => new Target(name))];

    public List<string> Survivors { get; } = [];

    /// <summary>The lives that fail without any mutant. They catch nothing.</summary>
    public List<LifeFailure> Defects { get; } = [];

    public async Task RunAsync(int firstSeed)
    {
        for (int seed = firstSeed; _remaining.Count > 0; seed++)
        {
            await TryAsync(seed);
            foreach (Target survivor in _remaining.FindAll(target => target.Spent >= Limit))
            {
                Survivors.Add(survivor.Name);
                Finish(survivor, "SURVIVES");
            }
        }
    }

    private async Task TryAsync(int seed)
    {
        // Mutants may hide each other, so each seed has other halves.
        Target[] all = [.. _remaining];
        new Random(seed).Shuffle(all);
        _remaining.ForEach(target => target.Seeds++);
        if (await LiveAsync(seed, all) is null)
        {
            return;
        }

        if (await product.LiveAsync($"{seed}") is { } defect)
        {
            Defects.Add(defect);
            return;
        }

        await NarrowAsync(seed, all);
    }

    private async Task NarrowAsync(int seed, Target[] suspects)
    {
        if (suspects is [var only])
        {
            if (await LiveAsync(seed, suspects) is { } failure)
            {
                Finish(only, $"is caught by seed {seed} with '{failure.Rule}'");
            }

            return;
        }

        (Target[] first, Target[] second) = (suspects[..(suspects.Length / 2)], suspects[(suspects.Length / 2)..]);
        bool isInFirst = await LiveAsync(seed, first) is not null;
        if (isInFirst)
        {
            await NarrowAsync(seed, first);
        }

        if (!isInFirst || await LiveAsync(seed, second) is not null)
        {
            await NarrowAsync(seed, second);
        }
    }

    private async Task<LifeFailure?> LiveAsync(int seed, Target[] targets)
    {
        long start = Stopwatch.GetTimestamp();
        LifeFailure? failure = await product.LiveAsync($"{seed}", targets.Select(target => target.Name));
        TimeSpan took = Stopwatch.GetElapsedTime(start);
        Array.ForEach(targets, target => target.Spent += took);
        return failure;
    }

    private void Finish(Target target, string outcome)
    {
        _remaining.Remove(target);
        report($"{target.Name} {outcome} after {target.Seeds} lives and {target.Spent.TotalSeconds:0} s");
    }

    private sealed class Target(string name)
    {
        public string Name => name;

        public int Seeds { get; set; }

        /// <summary>The time of all lives in which it was switched on.</summary>
        public TimeSpan Spent { get; set; }
    }
}
