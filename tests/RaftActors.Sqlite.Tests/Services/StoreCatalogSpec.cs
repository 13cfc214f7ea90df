using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.Services;

/// <summary>Catalogs whose tenants keep their state on disk.</summary>
public sealed class StoreCatalogSpec
{
    private const int Tenants = 4;

    [Fact]
    public async Task Tenants_must_move_to_a_successor_and_take_their_folders_with_them()
    {
        await using ShopCluster cluster = await FilledAsync(4);
        await BalancedAsync(cluster);
        foreach (RaftStream member in cluster.Running.SelectMany(node => ReplicasOn(cluster, node)))
        {
            await Poll.UntilAsync(() => member.ReadBarrierAsync(), answer => answer is ReadCompleted);
            Assert.IsType<SnapshotCompleted>(await member.TakeSnapshotAsync());
        }

        await cluster.StartAsync(5);
        await Poll.UntilAsync(
            () => cluster.RunToolAsync(1, "nodes", "replace", "--id", "4", "--with", "5", "--address", cluster.Address(5)),
            result => result.Code == 0);
        await Poll.UntilAsync(() => cluster.StatesOf(4).Length == 0);
        await cluster.StopAsync(4);
        await BalancedAsync(cluster);
        await Poll.UntilAsync(async () => (await Task.WhenAll(ReplicasOn(cluster, 5).Select(r => r.GetStatusAsync()))).All(s => s.IsReady));
        Assert.True(cluster.HasLogged("installed"));
        await HasAllAsync(cluster, 5);

        await Task.WhenAll(Enumerable.Range(1, Tenants).Select(n => Shops(cluster, 1).DeleteAsync($"t{n}")));
        await Poll.UntilAsync(() => cluster.Running.All(node => cluster.StatesOf(node).Length == 0));
        Assert.Equal(0, await (await Shops(cluster, 5).CreateAsync("t1")).QueryAsync(new Sold()));
    }

    [Fact]
    public async Task Backup_must_hold_all_tenants_which_then_follow_a_raise_of_the_version()
    {
        await using ShopCluster old = await FilledAsync(4);
        string file = old.Folder.File("shops.backup");
        Assert.Equal(Tenants + 1, (await RaftBackup.WriteAsync(old.System(1), file)).Count);
        await old.StopAllAsync();

        await using ShopCluster restored = ShopCluster.OfTenants(2);
        foreach (int node in restored.Founders)
        {
            await RestoreOfflineAsync(restored, node, file);
            restored.Builds[node] = new ShopBuild(Version: 2);
        }

        await restored.StartAllAsync();
        await HasAllAsync(restored, 2);

        // During the hold, a new tenant gets the finalized schema.
        await (await Shops(restored, 1).CreateAsync("new")).ProposeAsync(new Sell(1));
        await Poll.UntilAsync(
            () => RaftStreams.Get(restored.System(1)).FinalizeDeploymentAsync(), answer => answer.Outcome == RepairOutcome.Done);
        foreach (CatalogStream<IShopCommand> shop in await Shops(restored, 1).ListAsync())
        {
            await shop.Local!.Stream.UntilAsync(status => status.EffectiveVersion == 2);
            await shop.ProposeAsync(new Sell(1));
            Assert.Equal(101, await shop.QueryAsync(new Tax()));
        }
    }

    private static RaftCatalog<IShopCommand> Shops(ShopCluster cluster, int node) =>
        cluster[node].GetRequiredService<RaftCatalog<IShopCommand>>();

    private static RaftStream[] ReplicasOn(ShopCluster cluster, int node)
    {
        RaftStreams streams = RaftStreams.Get(cluster.System(node));
        return
        [
            .. streams.Streams.Where(id => id != RaftStreamOptions.IdOf(ShopCluster.Catalog))
                .Select(id => streams.TryGetStream(id, out RaftStream? stream) ? stream : null).OfType<RaftStream>(),
        ];
    }

    /// <summary>Four nodes have three replicas each, so none moves any more.</summary>
    private static Task BalancedAsync(ShopCluster cluster) => Poll.UntilAsync(async () =>
        await Shops(cluster, 1).ListAsync() is var all && !all.Any(shop => shop.IsMoving) && cluster.Running.All(node =>
            all.Count(shop => shop.Nodes.Contains(new NodeId((uint)node))) == 3
            && cluster.StatesOf(node).Length == 3 && ReplicasOn(cluster, node).Length == 3));

    /// <summary>Each tenant has sold its number.</summary>
    private static async Task<ShopCluster> FilledAsync(int nodes)
    {
        ShopCluster cluster = ShopCluster.OfTenants(nodes);
        await cluster.StartAllAsync();
        await Task.WhenAll(Enumerable.Range(1, Tenants).Select(async n =>
            await (await Shops(cluster, 1).CreateAsync($"t{n}")).ProposeAsync(new Sell(n))));
        return cluster;
    }

    private static async Task HasAllAsync(ShopCluster cluster, int node)
    {
        foreach (int n in Enumerable.Range(1, Tenants))
        {
            Assert.Equal(n, await (await Shops(cluster, node).FindAsync($"t{n}"))!.QueryAsync(new Sold()));
        }
    }

    private static async Task RestoreOfflineAsync(ShopCluster cluster, int node, string file)
    {
        await cluster.StartHostAsync(node, null, (akka, _) => akka.WithRaft(raft =>
        {
            (raft.NodeId, raft.DataPath) = ((uint)node, cluster.DataOf(node));
            raft.Nodes = cluster.Founders.ToDictionary(id => $"{id}", cluster.Address);
        }));
        await RaftBackup.RestoreAsync(cluster.System(node), [file], new() { Purpose = RestorePurpose.Production });
        await cluster.StopAsync(node);
    }
}
