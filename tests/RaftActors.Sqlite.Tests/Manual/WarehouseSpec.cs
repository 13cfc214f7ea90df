using RaftActors.Hosting;
using RaftActors.TestKit;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.Manual;

/// <summary>The programs of docs/guides/sqlite.md and docs/guides/move-to-disk.md, on a node.</summary>
[Trait("Tier", "Quick")]
public sealed class WarehouseSpec
{
    [Fact]
    public void Stock_must_move_from_memory()
    {
        bool hasMoved = false;
        using LocalCluster cluster = new(1, () => hasMoved ? new MovedWarehouse() : (object)new WarehouseInMemory(), seed: 1);
        NodeId member = cluster.WaitForLeader();
        cluster.Propose(member, new Receive("nail", 5));
        cluster.Stop(member);
        hasMoved = true;
        cluster.Restart(member);
        cluster.Advance(TimeSpan.FromSeconds(10));

        Assert.Throws<CommandRejectedException>(() => cluster.Propose(member, new Ship("nail", 6)));
        Assert.Equal(5, cluster.Query(member, new StockOf("nail")));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Violated_constraint_must_reject_the_command_and_leave_the_stream_running(int version)
    {
        await using HostCluster cluster = new(
            1, streams: akka => _ = version == 1 ? akka.WithRaftStream<Warehouse>("stock") : akka.WithRaftStream<SecondWarehouse>("stock"));
        await cluster.StartAllAsync();
        await cluster.ElectAsync();
        await cluster.System(1).GetRaftStream("stock").UntilAsync(status => status.EffectiveVersion == version);
        RaftStream<IStockCommand> stock = cluster.System(1).GetRaftStream<IStockCommand>("stock");
        Assert.Equal(5, await stock.ProposeOnceAsync("delivery", new Receive("nail", 5)));

        Assert.Contains("Too few of nail.", await RejectionAsync(new Ship("nail", 6)), StringComparison.Ordinal);
        Assert.Contains("FOREIGN KEY constraint failed", await RejectionAsync(new Ship("screw", 1)), StringComparison.Ordinal);
        Assert.Equal(1, await stock.ProposeOnceAsync("shipment", new Ship("nail", 2)));
        Assert.Equal(3, await Elections.RetryAsync(() => stock.QueryAsync(new StockOf("nail"))));

        async Task<string> RejectionAsync(Ship ship) =>
            (await Assert.ThrowsAsync<CommandRejectedException>(() => stock.ProposeAsync(ship))).Message;
    }
}
