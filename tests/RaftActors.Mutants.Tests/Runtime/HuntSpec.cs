using Xunit.Abstractions;

namespace RaftActors.Mutants.Tests.Runtime;

/// <summary>Shows that the life-cycle test finds mistakes by itself, without a plan that was written for them.</summary>
[Collection(Mutated.Name)]
[TestCaseOrderer("RaftActors.Mutants.Tests.Runtime.SelectedRows", "RaftActors.Mutants.Tests")]
[Trait("Tier", "Search")]
public sealed class HuntSpec(Hunt hunt, ITestOutputHelper output) : IClassFixture<Hunt>
{
    public static TheoryData<string> Mutants => [.. Hunt.Targets.Select(mutant => mutant.Name)];

    [Theory]
    [MemberData(nameof(Mutants))]
    public async Task Fresh_lives_catch_it(string mutant)
    {
        Hunt.Verdict verdict = await hunt.VerdictOnAsync(mutant);

        output.WriteLine(verdict.Text);
        hunt.EnsureNoLifeHasFailedWithoutMutant();
        Assert.True(verdict.IsCaught, verdict.Text);
    }
}
