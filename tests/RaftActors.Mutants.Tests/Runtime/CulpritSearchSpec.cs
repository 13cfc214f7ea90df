using RaftActors.Tests.Shared;

namespace RaftActors.Mutants.Tests.Runtime;

[Trait("Tier", "Quick")]
public sealed class CulpritSearchSpec
{
    private static readonly RuntimeMutant[] Suspects =
        [.. Enumerable.Range(0, 100).Select(number => new RuntimeMutant($"Mutant{number}", RuntimeMutant.Safety, null, []))];

    private readonly List<RuntimeMutant[]> _runs = [];

    [Theory]
    [InlineData(1, 12)]
    [InlineData(10, 70)]
    [InlineData(100, 230)]
    public async Task Each_mutant_that_fails_the_life_alone_is_found_once(int count, int mostRuns)
    {
        foreach (int seed in TestSeed.Range(1, 20))
        {
            RuntimeMutant[] culprits = Suspects[..count];
            RuntimeMutant[] shuffled = [.. Suspects];
            new Random(seed).Shuffle(shuffled);

            CulpritSearch.Culprit[] found = await FindAsync(shuffled, fails: group => group.Any(culprits.Contains));

            Assert.Equal(culprits.Select(mutant => mutant.Name).Order(), found.Select(one => one.Mutant.Name).Order());
            Assert.All(found, one => Assert.Equal(FailureWith([one.Mutant]), one.Failure));
            Assert.InRange(_runs.Count, 1, mostRuns);
        }
    }

    [Fact]
    public async Task Two_mutants_that_fail_the_life_only_together_are_not_caught() =>
        Assert.Empty(await FindAsync(Suspects, fails: group => group.Contains(Suspects[40]) && group.Contains(Suspects[41])));

    [Fact]
    public async Task A_mutant_that_another_life_has_caught_gets_no_more_runs()
    {
        CulpritSearch.Culprit[] found = await FindAsync(
            Suspects, fails: group => group.Contains(Suspects[0]) || group.Contains(Suspects[99]), caughtElsewhere: Suspects[99]);

        Assert.Same(Suspects[0], Assert.Single(found).Mutant);
        Assert.DoesNotContain(_runs, group => group.Contains(Suspects[99]));
    }

    private static LifeFailure FailureWith(RuntimeMutant[] group) =>
        new($"FAILED\n  a rule: with {string.Join(", ", group.Select(mutant => mutant.Name))}");

    private async Task<CulpritSearch.Culprit[]> FindAsync(
        RuntimeMutant[] suspects, Predicate<RuntimeMutant[]> fails, RuntimeMutant? caughtElsewhere = null)
    {
        _runs.Clear();
        CulpritSearch search = new(suspects, LiveAsync, mutant => mutant == caughtElsewhere);
        return await search.FindAsync(FailureWith(suspects)).ToArrayAsync();

        Task<LifeFailure?> LiveAsync(RuntimeMutant[] group)
        {
            _runs.Add(group);
            return Task.FromResult(fails(group) ? FailureWith(group) : null);
        }
    }
}
