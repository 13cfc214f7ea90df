using Xunit.Abstractions;

namespace RaftActors.FaultInjection.Tests.Upgrades;

/// <summary>Only the leader runs today's version, and a node of the latest release loses its disk.</summary>
[Trait("Tier", "Extended")]
public sealed class MixedHealingSpec(ITestOutputHelper output)
{
    [Fact]
    public async Task Node_of_the_latest_release_must_be_healed_and_vote_again()
    {
        (string earlier, string today) = await EarlierVersion.Latest.BuildTemplateAsync();
        int[] all = [1, 2, 3];
        using Shops shops = new(all.Length, output);
        shops.Start(1, shops.Application(1, today, [.. shops.RaftArguments(1, all), "--Raft:HealEmptyDisks=true"]));
        shops.Start(2, earlier);
        shops.Start(3, earlier);
        await Task.WhenAll(all.Select(node => shops.GetAsync(node, "/health/ready")));
        await shops.ToolAsync(1, "transfer", "--to", "1");
        await shops.SetAsync(1, "nails", 5);

        await shops.KillAsync(3);
        Directory.Delete(shops.DataOf(3), recursive: true);
        shops.Start(3, earlier);

        // Only a voter can take over.
        await shops.GetAsync(3, "/health/ready");
        await shops.ToolAsync(1, "transfer", "--to", "3");
        await shops.KillAsync(1);
        Assert.Equal(5, await shops.CountAsync(3, "nails"));
        await shops.SetAsync(2, "nails", 6);
    }
}
