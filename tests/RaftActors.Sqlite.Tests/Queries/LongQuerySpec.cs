using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting;
using RaftActors.Internal.Members.FsmCaller.Inspection;
using RaftActors.Sqlite.Tests.Services;
using RaftActors.TestKit;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.Queries;

/// <summary>Long queries in a hosted application.</summary>
public sealed class LongQuerySpec
{
    [Fact]
    public async Task Query_that_was_always_short_must_run_once_on_one_state_beside_commands()
    {
        await using ShopCluster cluster = await StartAsync();
        Probe quick = new(), slow = new();
        quick.Released.SetResult();
        while (!QueryProfile.Of(typeof(Reports), typeof(Recount)).IsExpectedShort)
        {
            await cluster.Shop(1).QueryAsync(new Recount(quick.Id));
        }

        Task<IEnumerable<long>> report = cluster.Shop(1).QueryAsync(new Recount(slow.Id));
        await Poll.UntilAsync(() => slow.Runs > 0);
        await cluster.SellAsync(1, 10);
        Assert.Equal(11, await cluster.SoldAsync(1));
        slow.Released.SetResult();

        Assert.Equal([1], await report);
        Assert.Equal(1, slow.Runs);
        Assert.NotEqual("raft-query", slow.ThreadName);
        Assert.Equal([2], await cluster.Shop(1).QueryAsync(new Recount(quick.Id)));
        Assert.Equal("raft-query", quick.ThreadName);
    }

    [Fact]
    public async Task Reports_beyond_the_bound_must_wait_and_delay_nobody_else()
    {
        await using ShopCluster cluster = await StartAsync();
        Probe probe = new();
        Task<long>[] reports = [.. Enumerable.Range(0, 6).Select(_ => cluster.Shop(1).QueryAsync(new CountLater(probe.Id)))];
        await Poll.UntilAsync(() => probe.Runs >= 4);
        await Task.Delay(100);
        await cluster.SellAsync(1, 10);
        Assert.Equal(11, await cluster.SoldAsync(1));
        probe.Released.SetResult();

        Assert.Equal([1, 1, 1, 1, 2, 2], (await Task.WhenAll(reports)).Order());
        Assert.Equal(6, probe.Runs);
    }

    [Fact]
    public async Task Cancellation_must_interrupt_a_query_wherever_it_runs()
    {
        await using ShopCluster cluster = await StartAsync();
        foreach (bool usesField in new[] { false, true })
        {
            Probe probe = new();
            using CancellationTokenSource caller = new();
            IQuery<long> query = usesField ? new EndlessWithField(probe.Id) : new Endless(probe.Id);
            Task report = cluster.Shop(1).QueryAsync(query, cancellationToken: caller.Token);
            await Poll.UntilAsync(() => probe.Runs > 0);
            await caller.CancelAsync();

            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => report);
            await Poll.UntilAsync(() => probe.HasEnded);
            Assert.Equal(usesField, probe.ThreadName != "raft-query");
            await cluster.SellAsync(1, 1);
        }
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Timeout_must_interrupt_a_query()
    {
        await using ShopCluster cluster = await StartAsync("client-timeout = 3s");
        Probe probe = new();
        await Assert.ThrowsAsync<QueryFailedException>(() => cluster.Shop(1).QueryAsync(new Endless(probe.Id)));
        await Poll.UntilAsync(() => probe.HasEnded);
        Assert.Equal(1, probe.Runs);
    }

    [Fact]
    public async Task Member_must_restart_without_waiting_for_its_reports()
    {
        await using ShopCluster cluster = await StartAsync("client-timeout = 5m, stop-timeout = 100ms");
        Probe probe = new();
        Task waiting = cluster.Shop(1).QueryAsync(new CountLater(probe.Id)), endless = cluster.Shop(1).QueryAsync(new Endless(probe.Id));
        await Poll.UntilAsync(() => probe.Runs == 2);
        await cluster.RestartAsync(1);

        await Assert.ThrowsAsync<QueryFailedException>(() => waiting);
        await Assert.ThrowsAsync<QueryFailedException>(() => endless);
        await Poll.UntilAsync(() => probe.HasEnded);
        Assert.Equal(1, await cluster.SoldAsync(1));
        probe.Released.SetResult();
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Report_on_a_tenant_must_let_writes_pass_through_every_node()
    {
        await using ShopCluster cluster = ShopCluster.OfTenants<Reports>(4);
        await cluster.StartAllAsync();
        await Shops(1).CreateAsync("t");
        foreach (int node in cluster.Running)
        {
            Probe probe = new();
            CatalogStream<IShopCommand> shop = (await Shops(node).FindAsync("t"))!;
            Task<IEnumerable<long>> report = shop.QueryAsync(new Recount(probe.Id));
            await Poll.UntilAsync(() => probe.Runs > 0);
            long sales = await shop.ProposeAsync(new Sell(1));
            probe.Released.SetResult();
            Assert.Equal([sales - 1], await report);
        }

        RaftCatalog<IShopCommand> Shops(int node) => cluster[node].GetRequiredService<RaftCatalog<IShopCommand>>();
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Rebuild_must_end_a_report()
    {
        await using ShopCluster cluster = await ShopCluster.StartedAsync<Reports>(3, "client-timeout = 5m");
        (int leader, int follower, _) = await cluster.RolesAsync();
        await cluster.SellAsync(leader, 1);
        Probe probe = new();
        Task report = cluster.Shop(follower).QueryAsync(new Endless(probe.Id));
        await Poll.UntilAsync(() => probe.Runs > 0);
        Assert.Equal(RepairOutcome.Done, (await cluster.Member(follower).RebuildAsync()).Outcome);

        await Poll.UntilAsync(() => probe.HasEnded);
        await Assert.ThrowsAsync<QueryFailedException>(() => report);
        Assert.Equal(1, await cluster.SoldAsync(follower));
    }

    [Fact]
    public void Endless_query_must_fail_in_virtual_time_even_if_it_catches_the_interruption()
    {
        using LocalCluster cluster = new(3, () => new Reports(), seed: 1);
        NodeId leader = cluster.WaitForLeader();
        Assert.Throws<QueryFailedException>(() => cluster.Query(leader, new Endless(new Probe().Id)));
        Assert.Equal(1, cluster.Propose(leader, new Sell(1)));
    }

    private static async Task<ShopCluster> StartAsync(string settings = "client-timeout = 5m")
    {
        ShopCluster cluster = await ShopCluster.StartedAsync<Reports>(1, settings);
        await cluster.SellAsync(1, 1);
        return cluster;
    }
}
