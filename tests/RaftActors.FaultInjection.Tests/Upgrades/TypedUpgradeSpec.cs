using System.Text;
using Xunit.Abstractions;

namespace RaftActors.FaultInjection.Tests.Upgrades;

/// <summary>The template's application as the earlier version compiled it, on that version's libraries and on today's.</summary>
public sealed class TypedUpgradeSpec(ITestOutputHelper output)
{
    private static readonly byte[] CurrentFormat = "RaftApp/Change {"u8.ToArray();

    private readonly Dictionary<string, int> _stock = [];

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Nodes_of_both_versions_must_share_commands_and_snapshots_and_change_the_format_last()
    {
        (string earlier, string today) = await EarlierVersion.Release020.BuildTemplateAsync();
        using Shops shops = new(3, output);
        Array.ForEach([1, 2, 3], node => shops.Start(node, earlier));
        await WriteAsync(shops, 1, 2, 3);

        // Each node misses more than the log keeps, so it starts from a snapshot that another node wrote.
        foreach ((int node, string program) in new[] { (1, today), (2, today), (1, earlier), (3, today) })
        {
            await shops.KillAsync(node);
            Assert.False(shops.HasStored(node, "log", CurrentFormat));
            await WriteAsync(shops, [.. Enumerable.Range(1, 3).Except([node])]);
            shops.Start(node, program);
            await AssertStockAsync(shops, node);
            await WriteAsync(shops, 1, 2, 3);
            Assert.True(await shops.RejectsAsync(node, "item0"));
        }

        await shops.KillAsync(1);
        shops.Start(1, today);
        await WriteAsync(shops, 1, 2, 3);
        await SetAsync(shops, 1, "$type", 1);
        await WriteAsync(shops, 1, 2, 3);
        await AssertStockAsync(shops, 2);
        await shops.KillAsync(2);
        Assert.True(shops.HasStored(2, "log", CurrentFormat));
        shops.Start(2, today);
        await Task.WhenAll(AssertStockAsync(shops, 1), AssertStockAsync(shops, 2), AssertStockAsync(shops, 3));
    }

    // The earlier version cannot start from the first of these keys, and merges the other two.
    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Snapshot_that_the_earlier_version_could_write_but_not_read_must_be_recovered()
    {
        (string earlier, string today) = await EarlierVersion.Release020.BuildTemplateAsync();
        using Shops shops = new(1, output);
        shops.Start(1, earlier);
        await SetAsync(shops, 1, "$type", 1);
        await SetAsync(shops, 1, "caf\u00e9", 10);
        await SetAsync(shops, 1, "cafe\u0301", 3);
        await WriteAsync(shops, 1);
        await WriteAsync(shops, 1);
        byte[] key = Encoding.UTF8.GetBytes("\"caf\u00e9\":");
        await shops.UntilInSnapshotAsync(1, key);
        await shops.KillAsync(1);
        Assert.True(shops.HasStored(1, "snapshots", key));

        shops.Start(1, today);
        await AssertStockAsync(shops, 1);
    }

    [Fact]
    public Task Nodes_of_the_latest_release_and_today_must_get_their_state_from_each_other_by_catching_up_and_by_a_rebuild() =>
        ExchangeStateAsync(EarlierVersion.Latest);

    [Fact]
    [Trait("Tier", "Extended")]
    public Task Nodes_of_0_6_0_and_today_must_get_their_state_from_each_other_too() => ExchangeStateAsync(EarlierVersion.Release060);

    [Fact]
    [Trait("Tier", "Extended")]
    public Task Nodes_of_0_5_0_and_today_must_get_their_state_from_each_other_too() => ExchangeStateAsync(EarlierVersion.Release050);

    [Fact]
    [Trait("Tier", "Extended")]
    public Task Nodes_of_0_4_0_and_today_must_get_their_state_from_each_other_too() => ExchangeStateAsync(EarlierVersion.Release040);

    [Fact]
    [Trait("Tier", "Extended")]
    public Task Nodes_of_0_3_0_and_today_must_get_their_state_from_each_other_too() => ExchangeStateAsync(EarlierVersion.Release030);

    private async Task ExchangeStateAsync(EarlierVersion release)
    {
        (string earlier, string today) = await release.BuildTemplateAsync();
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
