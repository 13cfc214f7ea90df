using Xunit.Abstractions;

namespace RaftActors.Mutants.Tests.Runtime;

/// <summary>Runs the plan or test that each mutant names, with that mutant switched on. See docs/internals/testing.md.</summary>
[Collection(Mutated.Name)]
[TestCaseOrderer("RaftActors.Mutants.Tests.Runtime.SelectedRows", "RaftActors.Mutants.Tests")]
public sealed class KillerSpec(MutatedProduct product, Kills kills, ITestOutputHelper output) : IClassFixture<Kills>
{
    public static TheoryData<string> WithKiller => NamesOf<Killer>();

    public static TheoryData<string> WithPlan => NamesOf<Killer.Plan>();

    [Theory]
    [MemberData(nameof(WithKiller))]
    public async Task It_is_killed(string mutant) => output.WriteLine((await kills.OfAsync(mutant)).Report);

    [Theory]
    [Trait("Tier", "Extended")]
    [MemberData(nameof(WithPlan))]
    public async Task The_life_that_kills_it_passes_without_it(string mutant)
    {
        Kills.Kill kill = await kills.OfAsync(mutant);

        LifeFailure? failure = await product.LiveAsync(kill.By);

        Assert.True(failure is null, $"It also fails without {mutant}:\n{failure}");
    }

    private static TheoryData<string> NamesOf<TKiller>() =>
        [.. RuntimeMutant.Selected.Where(mutant => mutant.Killer is TKiller).Select(mutant => mutant.Name)];
}
