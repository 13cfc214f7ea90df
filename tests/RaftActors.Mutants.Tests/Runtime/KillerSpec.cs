using Xunit.Abstractions;

namespace RaftActors.Mutants.Tests.Runtime;

/// <summary>Runs the plan or test that each mutant names, with that mutant switched on. See docs/internals/testing.md.</summary>
[Collection(Mutated.Name)]
public sealed class KillerSpec(MutatedProduct product, ITestOutputHelper output)
{
    private const int Seeds = 20;

    public static TheoryData<string> WithKiller => NamesOf<Killer>();

    public static TheoryData<string> WithPlan => NamesOf<Killer.Plan>();

    [Theory]
    [MemberData(nameof(WithKiller))]
    public Task It_is_killed(string mutant) => KillerOf(mutant) switch
    {
        Killer.Test test => KillByTestAsync(mutant, test),
        var plan => KillByPlanAsync(mutant, (Killer.Plan)plan),
    };

    [Theory]
    [Trait("Tier", "Extended")]
    [MemberData(nameof(WithPlan))]
    public async Task The_life_that_kills_it_passes_without_it(string mutant)
    {
        string life = await KillByPlanAsync(mutant, (Killer.Plan)KillerOf(mutant));

        LifeFailure? failure = await product.LiveAsync(life);

        Assert.True(failure is null, $"It also fails without {mutant}:\n{failure}");
    }

    private static TheoryData<string> NamesOf<TKiller>() =>
        [.. RuntimeMutant.Selected.Where(mutant => mutant.Killer is TKiller).Select(mutant => mutant.Name)];

    private static Killer KillerOf(string mutant) => RuntimeMutant.Selected.Single(one => one.Name == mutant).Killer!;

    /// <summary>Returns the plan with the first seed that breaks one of its rules.</summary>
    private async Task<string> KillByPlanAsync(string mutant, Killer.Plan plan)
    {
        for (int seed = 1; seed <= Seeds; seed++)
        {
            LifeFailure? failure = await product.LiveAsync(plan.WithSeed(seed), mutant);
            output.WriteLine(failure?.Report ?? $"Seed {seed} passes.");
            if (failure is not null && plan.Rules.Any(failure.Breaks))
            {
                return plan.WithSeed(seed);
            }
        }

        throw new Xunit.Sdk.XunitException($"No seed up to {Seeds} breaks '{string.Join("' or '", plan.Rules)}' with {mutant}.");
    }

    private async Task KillByTestAsync(string mutant, Killer.Test test)
    {
        NamedTestProcess process = product.TestsOf(test.Project);
        string with = await process.RunAsync(test.Name, mutant);
        output.WriteLine(with);
        Assert.True(with.StartsWith(NamedTestHost.Failed, StringComparison.Ordinal), $"With {mutant}, {test.Name} {with}.");

        string without = await process.RunAsync(test.Name);
        if (without != NamedTestHost.Passed)
        {
            // The failed run may have left something behind in its process.
            process.Dispose();
            without = await process.RunAsync(test.Name);
        }

        Assert.True(without == NamedTestHost.Passed, $"Without a mutant, {test.Name} {without}");
    }
}
