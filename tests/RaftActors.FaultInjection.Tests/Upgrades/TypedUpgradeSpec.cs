using Xunit.Abstractions;

namespace RaftActors.FaultInjection.Tests.Upgrades;

/// <summary>The template's application as the latest release compiled it, on that release's libraries and on today's.</summary>
public sealed class TypedUpgradeSpec(ITestOutputHelper output)
{
    private readonly Dictionary<string, int> _stock = [];

    [Fact]
    public async Task Nodes_of_the_latest_release_and_today_must_get_their_state_from_each_other_by_catching_up_and_by_a_rebuild()
    {
        (string earlier, string today) = await EarlierVersion.Latest.BuildTemplateAsync();
        using Shops shops = new(3, output);
        Array.ForEach([1, 2, 3], node => shops.Start(node, earlier));
        await WriteAsync(shops, 1, 2, 3);

        // Node 3 is upgraded under an earlier leader. Then it leads, while node 1 restarts without an upgrade.
        foreach ((int leader, int member, string program) in new[] { (2, 3, today), (3, 1, earlier) })
        {
            await shops.ToolAsync(leader, "transfer", "--to", $"{leader}");
            await shops.KillAsync(member);
            await WriteAsync(shops, leader);
            await WriteAsync(shops, leader);
            shops.Start(member, program);
            await AssertStockAsync(shops, member);
            await (program == today ? shops.LoggedAsync(leader, "sending snapshot") : shops.LoggedAsync(member, "is installed"));

            await shops.ToolAsync(leader, "transfer", "--to", $"{leader}");
            (await shops.ToolAsync(member, "rebuild")).MustBe(0, "the member restarts from the leader");
            await WriteAsync(shops, 1, 2, 3);
            await AssertStockAsync(shops, member);
            Assert.True(await shops.RejectsAsync(member, "item0"));
        }

        // The rollback, on data that today's version has written.
        await shops.KillAsync(3);
        shops.Start(3, earlier);
        await WriteAsync(shops, 1, 2, 3);
        await AssertStockAsync(shops, 3);
    }

    private async Task WriteAsync(Shops shops, params int[] nodes)
    {
        for (int i = 0; i < Shops.SnapshotEvery; i++)
        {
            await SetAsync(shops, nodes[i % nodes.Length], $"item{_stock.Count}", _stock.Count + 1);
        }
    }

    private Task SetAsync(Shops shops, int node, string item, int count) => shops.SetAsync(node, item, _stock[item] = count);

    private async Task AssertStockAsync(Shops shops, int node)
    {
        foreach ((string item, int count) in _stock)
        {
            Assert.Equal((node, item, count), (node, item, await shops.CountAsync(node, item)));
        }
    }
}
