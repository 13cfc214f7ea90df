namespace RaftActors.Hosting.Tests.Leaders;

/// <summary>The tokens of one name in a catalog. Resources store them, so their values must not change.</summary>
[Trait("Tier", "Quick")]
public sealed class FencingTokenSpec
{
    [Fact]
    public void Token_must_grow_with_elections_new_streams_and_restores()
    {
        DateTimeOffset restored = new(2027, 1, 1, 0, 0, 0, TimeSpan.Zero);
        (LogIndex before, LogIndex after) = (new(700), new(1L << 46));
        (uint Place, Term Term, LogIndex Catalog)[] leaders =
        [
            (5, new Term(1), before),
            (5, new Term(900), before),

            // The stream alone is recovered, and later created again.
            (5, Epochs.Begin(restored.AddDays(-1), new Term(900), LogIndex.Zero), before),
            (0xFFFFFF, new Term(1), before),
            (5, Epochs.Begin(restored, new Term(900), LogIndex.Zero), after),
            (6, Epochs.Begin(restored.AddSeconds(1), Term.Zero, LogIndex.Zero), after),
            (5, Epochs.Begin(restored.AddYears(100), new Term(900), LogIndex.Zero), after),
        ];

        long[] tokens = [.. leaders.Select(leader => LeaderContext.TokenInCatalog(leader.Place, leader.Term, leader.Catalog))];

        Assert.Equal(tokens.Distinct().Order(), tokens);
        Assert.Equal((1_374_389_534_721, 4_611_686_019_453_317_120), (tokens[0], tokens[4]));
    }
}
