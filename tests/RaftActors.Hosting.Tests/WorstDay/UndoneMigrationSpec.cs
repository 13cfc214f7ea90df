using Microsoft.EntityFrameworkCore;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Internal.Configuration;
using RaftActors.Protocol;
using RaftActors.Tests.Shared;
using static RaftActors.Hosting.Tests.Backup.BackedUpBank;

namespace RaftActors.Hosting.Tests.WorstDay;

/// <summary>A migration has dropped a column, and the data of the moment before is restored under the same build.</summary>
[Collection(VirtualTime.Name)]
public sealed class UndoneMigrationSpec
{
    private const string Note = "SELECT Note FROM Orders";
    private const string Columns = "SELECT group_concat(name, ' ') FROM pragma_table_info('Orders')";

    [Fact]
    public async Task A_restored_cluster_must_wait_and_then_run_with_a_corrected_build()
    {
        await using Shop shop = await RestoreAsync();

        Assert.DoesNotContain(shop.Hosts.Founders, shop.HasStarted);
        Assert.Matches("would repeat the migration 20270102000001_DropNote, which a restore has undone", await shop.DiagnoseAsync());
        Expect(await shop.ToolAsync($"sql --node {shop.Hosts.Address(1)} --stream shop SELECT(Note)FROM(Orders)"), 0, "precious");

        // The others still wait, and must not keep this one from starting.
        await shop.EndAsync(3);
        shop.Build = options => new ShopContext.Corrected(options);
        await shop.BeginAsync(3);
        Assert.Equal(("precious", "Id Customer Note Total"), (await shop.ReadAsync(Note, 3), await shop.ReadAsync(Columns, 3)));
        await shop.EndAsync(1, 2);
        await shop.BeginAsync(1, 2);
        await shop.Hosts.ReadyAsync();
        Assert.Equal("", await shop.DiagnoseAsync());
    }

    [Fact]
    public async Task One_command_must_let_the_whole_cluster_repeat_it_also_after_a_restart()
    {
        await using Shop shop = await RestoreAsync();
        await shop.EndAsync(1, 2, 3);
        await shop.BeginAsync(1, 2, 3);

        await shop.FollowAsync("DropNote.*raftactors finalize.*May lose: whatever that migration drops");
        await WaitAsync(30);

        Assert.All(shop.Hosts.Founders, node => Assert.True(shop.HasStarted(node)));
        Assert.Equal("Id Customer", await shop.ReadAsync(Columns));
    }

    [Fact]
    public async Task A_node_that_joins_with_an_empty_disk_must_wait_like_the_others()
    {
        await using Shop shop = await RestoreAsync();
        await shop.EndAsync(3);
        shop.Hosts.LoseDisk(3);
        await shop.BeginAsync(3);
        string node = $"--node {shop.Hosts.Address(1)}";
        Expect(await shop.ToolAsync($"members remove {node} --all-streams --id 3"), 1, "Left out: accounts, raft-locks");
        await shop.EndAsync(3);
        shop.Hosts.LoseDisk(3);
        await shop.BeginAsync([3], join: true);

        Expect(await shop.ToolAsync($"nodes add {node} --new 3={shop.Hosts.Address(3)}"), 1, "gets its vote", "Left out");
        await WaitAsync(30);

        Assert.False(shop.HasStarted(3));
        Expect(await shop.ToolAsync($"sql --node {shop.Hosts.Address(3)} --stream shop SELECT(Note)FROM(Orders)"), 0, "precious");
    }

    [Fact]
    public async Task A_copy_must_start_without_migrating_and_refuse_any_other_tool_s_migration()
    {
        await using Shop shop = new(1);
        string before = await DropColumnAsync(shop);
        Expect(await shop.Hosts.RestoreAsync(1, "--from", shop.Folder, "--until", before, "--copy", shop.Hosts.Address(1)), 0);

        await shop.BeginAsync(1);

        Assert.Equal("precious", await shop.ReadAsync(Note));
        Assert.True(shop.Hosts.HasLogged("shop is not migrated, because this node is a copy"));
        await using ShopContext db = shop.On(1);
        Exception refusal =
            await Assert.ThrowsAsync<InvalidOperationException>(() => db.Database.ExecuteSqlAsync($"ALTER TABLE Orders DROP Note"));
        Assert.Contains(CopyMarker.Reason, refusal.Message, StringComparison.Ordinal);
        await db.Database.ExecuteSqlAsync($"DROP TABLE IF EXISTS Scratch");
        Assert.Equal("precious", await shop.ReadAsync(Note));
    }

    [Fact]
    public async Task The_tool_must_name_the_migration_and_its_nodes_must_wait_too()
    {
        await using Shop shop = new(1);
        string before = await DropColumnAsync(shop);

        Expect(await shop.Hosts.RestoreAsync(1, "--from", shop.Folder, "--until", before), 0, "undoes the migration 2027.*_DropNote");
        await shop.BeginAsync(1);

        Assert.False(shop.HasStarted(1));
        Assert.True(shop.Hosts.HasLogged("would repeat the migration"));
    }

    private static async Task<Shop> RestoreAsync()
    {
        Shop shop = new();
        shop.RestoreUntil = await DropColumnAsync(shop);
        await shop.BeginAsync(1, 2, 3);
        return shop;
    }

    /// <summary>Leaves the nodes stopped, with empty disks. Returns the moment before the migration.</summary>
    private static async Task<string> DropColumnAsync(Shop shop)
    {
        await shop.StartAsync();
        await shop.SqlAsync($"INSERT INTO Orders VALUES (1, 'anna', 'precious')");
        await WaitAsync(1);
        string before = Shop.Now;
        await WaitAsync(1);
        await shop.Hosts.StopAllAsync();
        shop.Build = options => new ShopContext.Wrong(options);
        await shop.StartAsync();
        Assert.Equal("Id Customer", await shop.ReadAsync(Columns));
        await WaitAsync(10);
        await shop.Hosts.StopAllAsync();
        Array.ForEach([.. shop.Hosts.Founders], shop.Hosts.LoseDisk);
        return before;
    }
}
