using Xunit.Abstractions;

namespace RaftActors.Mutants.Tests.Runtime;

/// <summary>Shows that the life-cycle test can fail. See docs/internals/testing.md.</summary>
[Trait("Tier", "Extended")]
public sealed class RuntimeMutantSpec(MutatedProgram program, ITestOutputHelper output) : IClassFixture<MutatedProgram>
{
    private const int FirstSeed = 1;
    private const int Seeds = 200;

    // Its life only replaces a node whose log is damaged.
    private const int QuietSeed = 219;

    public static TheoryData<string> Caught => [.. RuntimeMutant.All.Where(m => m.Seed is not null).Select(m => m.Name)];

    [Theory]
    [MemberData(nameof(Caught))]
    public async Task A_drawn_life_fails_with_it_and_passes_without_it(string mutant)
    {
        int kept = RuntimeMutant.All.Single(m => m.Name == mutant).Seed!.Value;
        foreach (int seed in Enumerable.Range(FirstSeed, Seeds).Prepend(kept).Distinct())
        {
            if (await program.FailureOfAsync(seed, mutant) is { } failure)
            {
                string? without = await program.FailureOfAsync(seed);
                Assert.True(without is null, $"Seed {seed} also fails without a mutant: {without}");
                output.WriteLine(seed == kept ? failure : $"Keep seed {seed} instead of {kept} for {mutant} in Mutants.txt.\n{failure}");
                return;
            }
        }

        Assert.Fail($"{mutant} survived {Seeds} seeds from {FirstSeed} on.");
    }

    [Fact]
    public async Task No_mutant_breaks_every_life()
    {
        string? failure = await program.FailureOfAsync(QuietSeed, RuntimeMutant.All.Select(mutant => mutant.Name));
        Assert.True(failure is null, failure);
    }
}
