using System.Text;
using RaftActors.Internal.Host.Catalogs;
using RaftActors.Internal.Operations.Backup;

namespace RaftActors.Hosting.Tests.Leaders;

/// <summary>The tokens of one name in a catalog. Resources store them, so their values must not change.</summary>
[Trait("Tier", "Quick")]
public sealed class FencingTokenSpec
{
    private const long Exact = 1L << 53;

    private static readonly DateTimeOffset Restored = new(2027, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly CatalogState Before = new() { FirstId = 1 << 24, NextId = (1 << 24) + 6, Index = 700 };
    private static readonly CatalogState After = Before with { Index = 1L << 46 };

    [Fact]
    public void Token_must_grow_as_in_release_0_4_0_where_that_may_have_given_out_large_ones()
    {
        long[] tokens =
        [
            TokenOf(5, new Term(1), Before),
            TokenOf(5, new Term(900), Before),

            // The stream alone is recovered, and later created again.
            TokenOf(5, Epochs.Begin(Restored.AddDays(-1), new Term(900), LogIndex.Zero), Before),
            TokenOf(0xFFFFFF, new Term(1), Before),
            TokenOf(5, Epochs.Begin(Restored, new Term(900), LogIndex.Zero), After),
            TokenOf(6, Epochs.Begin(Restored.AddSeconds(1), Term.Zero, LogIndex.Zero), After),
            TokenOf(5, Epochs.Begin(Restored.AddYears(100), new Term(900), LogIndex.Zero), After),
        ];

        Assert.Equal(tokens.Distinct().Order(), tokens);
        Assert.Equal((1_374_389_534_721, 4_611_686_019_453_317_120), (tokens[0], tokens[4]));
    }

    [Fact]
    public void Small_tokens_must_grow_through_all_ids_and_restores_and_stay_exact_as_doubles()
    {
        (CatalogState before, CatalogState after) = (Before with { HasSmallTokens = true }, After with { HasSmallTokens = true });
        Term At(int days) => Epochs.Begin(Restored.AddDays(days), Term.Zero, LogIndex.Zero);

        long[] tokens =
        [
            TokenOf(5, new Term(900), Before),
            TokenOf(5, new Term(901), before),
            TokenOf(32_766, At(0), before),
            TokenOf(32_767, At(1), before),
            TokenOf(0xFFFFFF, At(2), before),
            TokenOf(5, At(3), after),
            TokenOf(5, At(36_500), after),
        ];

        Assert.Equal(tokens.Distinct().Order(), tokens);
        Assert.InRange(tokens[^1], 0, Exact - 1);
        Assert.Equal(9_006_925_411_057_664, tokens[5]);
        Assert.False(FencingTokens.StartsAtDate(before, before.FirstId + 32_766));
        Assert.True(FencingTokens.StartsAtDate(before, before.FirstId + 32_767));
    }

    [Theory]
    [InlineData(true, 700)]
    [InlineData(false, 700)]
    [InlineData(true, 1L << 46)]
    [InlineData(false, 1L << 46)]
    public async Task Restore_must_keep_the_kind_of_tokens(bool isSmall, long index)
    {
        StreamBackup written = new() { Name = "c", TakenAt = Restored, LastIndex = new LogIndex(index) };
        using MemoryStream state = new(CatalogStateMachine.Encode(Before with { Index = index, HasSmallTokens = isSmall }));

        CatalogListing? listing = await CatalogBackups.ReadAsync(written, state, []);

        string restored = Encoding.UTF8.GetString(CatalogBackups.Place(listing!, written.LastIndex).State);
        Assert.EndsWith(isSmall ? "\"streams\":[],\"small_tokens\":true}" : "\"streams\":[]}", restored, StringComparison.Ordinal);
    }

    [Fact]
    public void Only_a_catalog_without_a_survey_must_switch_to_small_tokens()
    {
        CatalogCommand command = new CatalogCommand.UseSmallTokens();

        Assert.Equal([true, false, false], new[] { new(), Before, After }.Select(c => CatalogRules.Apply(c, command).HasSmallTokens));
        Assert.Equal("""{"do":"use_small_tokens"}""", Encoding.UTF8.GetString(CatalogStateMachine.Encode(command)));
    }

    private static long TokenOf(uint place, Term term, CatalogState catalog) => FencingTokens.Of(catalog, catalog.FirstId + place, term);
}
