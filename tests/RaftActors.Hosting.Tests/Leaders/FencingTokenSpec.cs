namespace RaftActors.Hosting.Tests.Leaders;

/// <summary>The tokens of one name in a catalog. Resources store them, so their values must not change.</summary>
public sealed class FencingTokenSpec
{
    [Fact]
    public void Token_must_grow_with_elections_new_streams_and_restores()
    {
        DateTimeOffset restored = new(2027, 1, 1, 0, 0, 0, TimeSpan.Zero);
        (uint Id, Term Term)[] leaders =
        [
            (5, new Term(1)),
            (5, new Term(900)),
            (0xFEFFFFFF, new Term(1)),
            (5, Epochs.Begin(restored, new Term(900), LogIndex.Zero)),
            (6, Epochs.Begin(restored.AddSeconds(1), Term.Zero, LogIndex.Zero)),
            (5, Epochs.Begin(restored.AddYears(100), new Term(900), LogIndex.Zero)),
        ];

        long[] tokens = [.. leaders.Select(leader => LeaderContext.TokenInCatalog(new StreamId(leader.Id), leader.Term))];

        Assert.Equal(tokens.Distinct().Order(), tokens);
        Assert.Equal((5_242_881, 4_503_600_653_299_712), (tokens[0], tokens[3]));
        Assert.True(tokens[^1] < 1L << 53);
    }
}
