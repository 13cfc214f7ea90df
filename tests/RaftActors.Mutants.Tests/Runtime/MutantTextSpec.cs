namespace RaftActors.Mutants.Tests.Runtime;

[Trait("Tier", "Quick")]
public sealed class MutantTextSpec
{
    [Fact]
    public void Every_mutant_still_applies_to_the_source() => Assert.NotEmpty(RuntimeMutant.MutateSources());
}
