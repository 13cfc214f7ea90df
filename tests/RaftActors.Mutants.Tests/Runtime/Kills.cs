using System.Diagnostics;
using Xunit.Sdk;

namespace RaftActors.Mutants.Tests.Runtime;

/// <summary>
/// Runs the killers for the rows of <see cref="KillerSpec"/>. A mutant is switched on for a whole process, so the lives run one after the
/// other, and so do the tests of one project. Those processes work side by side, because a test in real time often fails only at its
/// time limit, and uses no core meanwhile.
/// </summary>
public sealed class Kills(MutatedProduct product) : IDisposable
{
    private const int Seeds = 20;

    // More tests at once would leave each too little of the processor for its timeouts.
    private readonly SemaphoreSlim _testSlots = new(3);
    private readonly Dictionary<string, Task<Kill>> _kills = [];

    public void Dispose() => _testSlots.Dispose();

    /// <summary>Waits until this mutant is killed, and throws if it survives. The first call starts the killers of all rows.</summary>
    internal Task<Kill> OfAsync(string mutant)
    {
        if (_kills.Count == 0)
        {
            StartAll();
        }

        return _kills[mutant];
    }

    private void StartAll()
    {
        IEnumerable<RuntimeMutant> mutants =
            RuntimeMutant.Selected.Where(mutant => mutant.Killer is not null && SelectedRows.Include<KillerSpec>(mutant));
        foreach (IEnumerable<RuntimeMutant> ofProcess in mutants.GroupBy(mutant => (mutant.Killer as Killer.Test)?.Project))
        {
            Task previous = Task.CompletedTask;
            foreach (RuntimeMutant mutant in ofProcess)
            {
                _kills[mutant.Name] = KillAfterAsync(previous, mutant);
                previous = _kills[mutant.Name];
            }
        }
    }

    private async Task<Kill> KillAfterAsync(Task previous, RuntimeMutant mutant)
    {
        // Its own row reports its failure.
        await previous.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        if (mutant.Killer is not Killer.Test test)
        {
            return await KillByPlanAsync(mutant.Name, (Killer.Plan)mutant.Killer!);
        }

        await _testSlots.WaitAsync();
        try
        {
            return await KillByTestAsync(mutant.Name, test);
        }
        finally
        {
            _testSlots.Release();
        }
    }

    /// <summary>Finds the first seed with which the plan breaks one of its rules.</summary>
    private async Task<Kill> KillByPlanAsync(string mutant, Killer.Plan plan)
    {
        List<string> reports = [];
        for (int seed = 1; seed <= Seeds; seed++)
        {
            LifeFailure? failure = await product.LiveAsync(plan.WithSeed(seed), mutant);
            reports.Add(failure?.Report ?? $"Seed {seed} passes.");
            if (failure is not null && plan.Rules.Any(failure.Breaks))
            {
                return new Kill(plan.WithSeed(seed), string.Join('\n', reports));
            }
        }

        string rules = string.Join("' or '", plan.Rules);
        throw new XunitException($"No seed up to {Seeds} breaks '{rules}' with {mutant}.\n{string.Join('\n', reports)}");
    }

    private async Task<Kill> KillByTestAsync(string mutant, Killer.Test test)
    {
        long began = Stopwatch.GetTimestamp();
        NamedTestProcess process = product.TestsOf(test.Project);
        string with = await process.RunAsync(test.Name, mutant);
        Assert.True(with.StartsWith(NamedTestHost.Failed, StringComparison.Ordinal), $"With {mutant}, {test.Name} {with}.");

        // Only the case that has failed, since its own project runs the other cases of a theory.
        string failedCase = NamedTestHost.FailedCaseOf(test.Name, with);
        string without = await process.RunAsync(failedCase);
        if (without != NamedTestHost.Passed)
        {
            // The failed run may have left something behind in its process.
            process.Dispose();
            without = await process.RunAsync(failedCase);
        }

        Assert.True(without == NamedTestHost.Passed, $"Without a mutant, {test.Name} {without}");
        return new Kill(test.Name, $"{with}\nThe runs with and without it took {Stopwatch.GetElapsedTime(began).TotalSeconds:0} s.");
    }

    /// <param name="By">The plan with its seed, or the name of the test.</param>
    /// <param name="Report">How it has failed with the mutant.</param>
    internal sealed record Kill(string By, string Report);
}
