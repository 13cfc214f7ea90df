using System.Reflection;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Mutants.Tests.Runtime;

/// <summary>Checks the lists of mutants without compiling them.</summary>
[Trait("Tier", "Quick")]
public sealed class MutantTextSpec
{
    private static IEnumerable<Killer?> Killers => RuntimeMutant.All.Select(mutant => mutant.Killer);

    [Fact]
    public void Every_mutant_still_applies_to_the_source() => Assert.NotEmpty(RuntimeMutant.MutateSources(RuntimeMutant.All));

    [Fact]
    public void No_two_mutants_have_the_same_name() => Assert.Distinct(RuntimeMutant.All.Select(mutant => mutant.Name));

    [Fact]
    public void Every_mutant_has_a_kind_and_a_killer()
    {
        string[] incomplete =
        [
            .. RuntimeMutant.All.Where(mutant => mutant is not { Kind: RuntimeMutant.Safety or RuntimeMutant.Service, Killer: not null })
                .Select(mutant => mutant.Name),
        ];

        Assert.True(incomplete.Length == 0, $"These lack 'safety' or 'service', or a plan or test: {string.Join(", ", incomplete)}");
    }

    [Fact]
    public async Task Every_plan_parses()
    {
        const string Project = BuildOutput.LifeCycleProject;
        IEnumerable<string> plans = Killers.OfType<Killer.Plan>().Select(plan => $"--plan={plan.WithSeed(1)}").Distinct();
        TestProgram program = TestProgram.Dotnet(Path.Combine(BuildOutput.OfTests(Project), $"{Project}.dll"), ["--list", .. plans]);

        (await program.RunAsync()).MustBe(0);
    }

    [Fact]
    public void Every_named_test_exists_in_the_quick_or_full_tier()
    {
        foreach (IGrouping<string, Killer.Test> tests in Killers.OfType<Killer.Test>().GroupBy(test => test.Project))
        {
            Assembly project = TestMethods.Load(tests.Key);
            Assert.All(tests, test => Assert.False(TestMethods.IsExtended(TestMethods.Find(project, test.Name)), "It is extended."));
        }
    }

    [Fact]
    public void The_manual_has_the_counts()
    {
        int safety = RuntimeMutant.All.Count(mutant => mutant.Kind == RuntimeMutant.Safety);
        string row = $"| {RuntimeMutant.All.Length} | {Killers.OfType<Killer.Plan>().Count()} | {Killers.OfType<Killer.Test>().Count()} "
            + $"| {safety} |";

        string[] manual = File.ReadAllLines(Path.Combine(Repository.Root, "docs", "internals", "testing.md"));

        Assert.True(manual.Contains(row), $"The counts in 'Mutants of the runtime' of docs/internals/testing.md must be: {row}");
    }
}
