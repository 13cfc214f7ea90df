using System.Text.Json;
using Dapper;
using Microsoft.Data.Sqlite;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting;
using RaftActors.Sqlite.Tests.Services;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Sqlite.Tests.Plain;

/// <summary><c>raftactors sqlite import</c> and <c>export</c>.</summary>
public sealed class SqliteCommandsSpec
{
    [Fact]
    public async Task Database_that_one_node_has_imported_must_reach_all_and_come_back_with_the_later_writes()
    {
        await using ShopCluster cluster = ShopCluster.Of<Shop>(2, "election-timeout-min = 400ms, election-timeout-max = 800ms");
        string source = Music.Create(cluster.Folder.File("shop.db"), Music.Script + HostedImportSpec.Sales);
        (await ImportAsync(cluster, source)).MustBe(0, "\"rows\":15");
        await cluster.StartAllAsync();
        await cluster.SellAsync(2, 100);

        (await cluster.RunToolAsync(2, "sqlite", "export", "--stream", "shop", "--out", cluster.Folder.File("out.db"))).MustBe(0);

        Music.Create(source, "INSERT INTO sales VALUES (3, 100, '')");
        Assert.Equal(Music.Describe(source), Music.Describe(cluster.Folder.File("out.db")));
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Refused_import_must_leave_the_storage_as_it_was()
    {
        await using ShopCluster cluster = ShopCluster.Of<Shop>(1);
        string good = Music.Create(cluster.Folder.File("good.db"), HostedImportSpec.Sales);
        (await ImportAsync(cluster, Music.Create(cluster.Folder.File("bad.db"), "CREATE TABLE _raft (x)"))).MustBe(1, "table _raft");
        (await ImportAsync(cluster, good, "shops/a")).MustBe(3, "tenant");
        (await ImportAsync(cluster, good, "shop", "--check")).MustBe(0, "checked");
        Assert.False(Directory.Exists(cluster.DataOf(1)));

        await cluster.StartAllAsync();
        await cluster.SellAsync(1, 5);
        (await ImportAsync(cluster, good)).MustBe(5);
        await cluster.StopAllAsync();
        (await ImportAsync(cluster, good)).MustBe(5, "holds the stream already");
        await cluster.StartAllAsync();
        Assert.Equal(5, await cluster.SoldAsync(1));
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Import_that_has_ended_before_its_journal_must_be_repeatable()
    {
        await using ShopCluster cluster = ShopCluster.Of<Shop>(1);
        (await ImportAsync(cluster, Music.Create(cluster.Folder.File("first.db")))).MustBe(0);
        Directory.Delete(Path.Combine(cluster.DataOf(1), "log"), recursive: true);

        (await ImportAsync(cluster, Music.Create(cluster.Folder.File("second.db"), HostedImportSpec.Sales))).MustBe(0);

        await cluster.StartAllAsync();
        Assert.Equal(11, await cluster.SoldAsync(1));
    }

    [Fact]
    public async Task Backup_of_release_0_4_0_must_give_the_rows_of_its_members()
    {
        using ReleasedFolders released = new("425b50c8-shop.tar.gz");
        string file = Path.Combine(released.Path, "out.db");

        (await Tool.RunAsync("sqlite", "export", "--from", Path.Combine(released.Path, "shop.backup"), "--stream", "store", "--out", file))
            .MustBe(0, "\"effective_version\":2");

        string member = $"data/1/state/raft-stream-{RaftStreamOptions.IdOf("store")}-node-1-state/store/state.db";
        Assert.Equal(Music.Describe(Path.Combine(released.Path, member)), Music.Describe(file));
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Tenant_must_be_exported_through_a_node_without_a_replica_and_from_a_backup()
    {
        await using ShopCluster cluster = ShopCluster.OfTenants(4);
        await cluster.StartAllAsync();
        RaftCatalog<IShopCommand> shops = cluster[1].GetRequiredService<RaftCatalog<IShopCommand>>();
        await (await shops.CreateAsync("a b")).ProposeAsync(new Sell(7));
        await Poll.UntilAsync(() => cluster.Running.Count(node => cluster.StatesOf(node).Length > 0) == 3);
        int without = cluster.Running.Single(node => cluster.StatesOf(node).Length == 0);
        (string live, string backup, string old) =
            (cluster.Folder.File("live.db"), cluster.Folder.File("b"), cluster.Folder.File("old.db"));

        (await cluster.RunToolAsync(without, "sqlite", "export", "--stream", "shops/a b", "--out", live)).MustBe(0);
        (await cluster.RunToolAsync(without, "sqlite", "export", "--stream", "shops/c", "--out", old)).MustBe(1, "no stream 'shops/c'");
        await RaftBackup.WriteAsync(cluster.System(1), backup);
        (await Tool.RunAsync("sqlite", "export", "--from", backup, "--stream", "shops", "--out", old)).MustBe(1, "not a copy of a state");
        Assert.Empty(Directory.GetFileSystemEntries(cluster.Folder.Path, "old.db*"));
        (await Tool.RunAsync("sqlite", "export", "--from", backup, "--stream", "shops/a b", "--out", old)).MustBe(0);

        using SqliteConnection db = Music.Open(live);
        Assert.Equal(7, db.QuerySingle<long>("SELECT amount FROM sales"));
        Assert.Equal(Music.Describe(live), Music.Describe(old));
    }

    private static async Task<ProcessResult> ImportAsync(ShopCluster cluster, string file, string stream = "shop", params string[] more)
    {
        string settings = cluster.Folder.File("appsettings.json");
        Dictionary<int, string> nodes = cluster.Founders.ToDictionary(node => node, cluster.Address);
        await File.WriteAllTextAsync(settings, JsonSerializer.Serialize(new { Raft = new { NodeId = 1, Nodes = nodes, DataPath = "1" } }));
        return await Tool.RunAsync(["sqlite", "import", "--from", file, "--stream", stream, "--config", settings, .. more]);
    }
}
