using RaftActors.Tests.Shared;
using Xunit.Abstractions;

namespace RaftActors.Mutants.Tests.Runtime;

/// <summary>Shows that the life-cycle test finds mistakes by itself, without a plan that was written for them.</summary>
[Collection(Mutated.Name)]
[Trait("Tier", "Extended")]
public sealed class HuntSpec(MutatedProduct product, ITestOutputHelper output)
{
    [Fact]
    public async Task Fresh_lives_catch_each_safety_mutant_within_ten_minutes()
    {
        string[] mutants =
        [
            .. RuntimeMutant.Selected.Where(mutant => mutant.Kind == RuntimeMutant.Safety || RuntimeMutant.OwnFile is not null)
                .Select(mutant => mutant.Name),
        ];

        // xUnit shows a test's output only at its end.
        await using StreamWriter progress = new(Path.Combine(MutatedLibraries.Folder, "hunt.txt")) { AutoFlush = true };
        Hunt hunt = new(product, mutants, Report);
        int firstSeed = TestSeed.Fresh();

        await hunt.RunAsync(firstSeed);

        Report($"{mutants.Length - hunt.Survivors.Count} of {mutants.Length} mutants are caught by the seeds from {firstSeed} on.");
        Assert.True(hunt.Defects.Count == 0, $"These lives fail without a mutant:\n{string.Join('\n', hunt.Defects)}");
        Assert.True(hunt.Survivors.Count == 0, $"These mutants survive: {string.Join(", ", hunt.Survivors)}");

        void Report(string line)
        {
            output.WriteLine(line);
            progress.WriteLine(line);
        }
    }
}
