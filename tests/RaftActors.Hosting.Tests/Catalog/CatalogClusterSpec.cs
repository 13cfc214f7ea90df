using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Hosting.Tests.Leaders;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Catalog;

/// <summary>Catalogs on several nodes, which stop, return, lose their disks and are drained.</summary>
[Collection(VirtualTime.Name)]
public sealed class CatalogClusterSpec
{
    [Fact]
    public async Task Node_that_was_away_must_catch_up_with_deleted_new_and_recreated_streams()
    {
        await using VirtualHosts cluster = await Accounts.StartVirtualAsync(3);
        await cluster.ReadyAsync();
        await cluster.FillAsync(3);
        await cluster.SettledAsync();
        await cluster.StopAsync(3);

        Assert.True(await cluster.Catalog(1).DeleteAsync("a1"));
        Assert.True(await cluster.Catalog(2).DeleteAsync("a2"));
        await (await cluster.Catalog(1).CreateAsync("a2")).ProposeAsync(new Deposit(20));
        await (await cluster.Catalog(2).CreateAsync("a4")).ProposeAsync(new Deposit(4));
        await cluster.StartAsync(3);
        await cluster.SettledAsync();

        // From now on every quorum needs node 3.
        await cluster.StopAsync(1);
        IReadOnlyList<CatalogStream<Deposit>> all = await cluster.Catalog(3).ListAsync();
        Assert.Equal(["a2", "a3", "a4"], all.Select(stream => stream.Name));
        Assert.Equal(new long[] { 21, 4, 5 }, await Task.WhenAll(all.Select(stream => stream.ProposeAsync(new Deposit(1)))));
    }

    [Fact]
    public async Task Stream_that_cannot_start_yet_must_leave_its_node_ready()
    {
        await using VirtualHosts cluster = await Accounts.StartVirtualAsync(3);
        await cluster.ReadyAsync();
        await cluster.StopAsync(3);

        Task<CatalogStream<Deposit>> creation = cluster.Catalog(2).CreateAsync("waiting", [new NodeId(1), new NodeId(3)]);
        await Poll.UntilAsync(() => cluster.Replicas(1).Length == 1);

        await cluster.ReadyAsync();
        Assert.False(creation.IsCompleted);
        await cluster.StartAsync(3);
        Assert.Equal(1, await (await creation).ProposeAsync(new Deposit(1)));
        await cluster.SettledAsync();
    }

    [Fact]
    public async Task Streams_must_be_spread_and_routed_to_and_their_services_must_follow_a_drain()
    {
        RecordedService.Runs runs = new();
        await using VirtualHosts cluster = new(5, builder => builder.Services
            .AddRaftCatalog<Account, Deposit>("accounts").AddRaftLeaderService<RecordedService>("accounts").AddSingleton(runs))
        {
            Timeouts = HostCluster.QuickElections,
        };
        await cluster.StartAllAsync();
        await cluster.ReadyAsync();
        await cluster.FillAsync(10);
        string[] names = [.. Enumerable.Range(1, 10).Select(n => $"a{n}").Order(StringComparer.Ordinal)];
        await Poll.UntilAsync(() => cluster.Running.All(node => cluster.Replicas(node).Length == 6));
        await ServicesRunForAsync(names);
        CatalogStream<Deposit>[] handles = await Task.WhenAll(cluster.Running.Select(node => cluster.OpenAsync(node, "a7")));
        Assert.Equal(2, handles.Count(handle => handle.Local is null));
        Assert.Equal(new long[] { 8, 9, 10, 11, 12 }, (await Task.WhenAll(handles.Select(h => h.ProposeAsync(new Deposit(1))))).Order());
        Assert.All(await Task.WhenAll(handles.Select(h => h.ProposeOnceAsync("key", new Deposit(8)))), result => Assert.Equal(20, result));

        int drained = (int)handles[0].Nodes[^1].Value;
        (int code, string output) = await cluster.ToolAsync($"nodes drain --id {drained}");

        Assert.True(code == 0, output);
        Assert.Empty(cluster.Replicas(drained));
        await cluster.StopAsync(drained);
        await cluster.SettledAsync();

        // A node that seemed away during the drain has got too few replicas, and later moves even that out.
        await Poll.UntilAsync(() => cluster.Running.All(node => cluster.Replicas(node).Length is 7 or 8));
        Assert.Equal(20, await handles[0].ProposeOnceAsync("key", new Deposit(8)));
        Assert.Equal(20, await handles[0].QueryAsync(new Balance()));
        Assert.Equal(4, (await cluster.System(1).GetRaftStream("accounts").GetStatusAsync()).Membership.Members.Length);

        await cluster.Catalog(1).DeleteAsync("a1");
        await ServicesRunForAsync(names[1..]);

        Task ServicesRunForAsync(string[] streams) => Poll.UntilAsync(
            () => Task.FromResult(runs.Active), all => all.Select(r => r.Leader.Name).Order(StringComparer.Ordinal).SequenceEqual(streams));
    }

    [Fact]
    public async Task Node_that_lost_its_disk_must_get_its_replicas_back()
    {
        await using VirtualHosts cluster = await Accounts.StartVirtualAsync(3, options => options.Timeout = Poll.Limit);
        await cluster.ReadyAsync();
        await cluster.FillAsync(3);
        await cluster.SettledAsync();

        await ReplaceDiskOfNode3Async(cluster);

        await cluster.SettledAsync();
        await cluster.StopAsync(1);
        Assert.Equal(new long[] { 1, 2, 3 }, await Task.WhenAll(Enumerable.Range(1, 3).Select(n => cluster.BalanceAsync(3, $"a{n}"))));
        Assert.False(cluster.HasLogged("separately founded"));
    }

    [Fact]
    public async Task Stream_whose_only_disk_is_lost_must_not_be_founded_again()
    {
        await using VirtualHosts cluster = await Accounts.StartVirtualAsync(3, options => options.Replicas = 1);
        await cluster.ReadyAsync();
        await (await cluster.Catalog(1).CreateAsync("ann", [new NodeId(3)])).ProposeAsync(new Deposit(1));

        await ReplaceDiskOfNode3Async(cluster);

        // A sole founder would have elected itself as part of its start.
        RaftStream replica = (await cluster.OpenAsync(3, "ann")).Local!.Stream;
        Assert.True(replica.Definition.Join);
        Assert.Empty((await replica.GetStatusAsync()).Membership.Members);
        await cluster.Catalog(1).DeleteAsync("ann");
        Assert.Equal(2, await (await cluster.Catalog(3).CreateAsync("ann", [new NodeId(3)])).ProposeAsync(new Deposit(2)));
    }

    [Fact]
    public async Task Replica_on_a_new_disk_must_not_start_as_a_founder()
    {
        await using VirtualHosts cluster = await Accounts.StartVirtualAsync(3, options => options.Replicas = 2);
        await cluster.ReadyAsync();
        await (await cluster.Catalog(1).CreateAsync("ann", [new NodeId(2), new NodeId(3)])).ProposeAsync(new Deposit(1));

        await ReplaceDiskOfNode3Async(cluster);

        Assert.True((await cluster.OpenAsync(3, "ann")).Local!.Stream.Definition.Join);
    }

    [Fact]
    public async Task Drained_node_that_is_added_again_at_once_must_get_replicas()
    {
        await using VirtualHosts cluster = await Accounts.StartVirtualAsync(3, options => options.Replicas = 1);
        await cluster.ReadyAsync();
        await cluster.FillAsync(3);
        await cluster.Catalog(1).DrainAsync(new NodeId(3));
        await Poll.UntilAsync(() => cluster.Replicas(3).Length == 0);

        // The deletion of the replica has woken the leader, whose next survey would notice the removal.
        await Task.Delay(TimeSpan.FromSeconds(1));
        await ReplaceDiskOfNode3Async(cluster);

        await Poll.UntilAsync(() => cluster.Replicas(3).Length == 1);
    }

    [Fact]
    public async Task Node_that_is_added_to_all_streams_must_get_only_its_share()
    {
        await using VirtualHosts cluster = await Accounts.StartVirtualAsync(3);
        await cluster.FillAsync(8);
        await cluster.StartAsync(4);
        Assert.Equal(HealthStatus.Unhealthy, (await cluster.ReadinessAsync(4)).Status);

        (int code, string output) = await cluster.ToolAsync($"members add --all-streams --id 4 --address {cluster.Address(4)}");

        Assert.True(code == 0, output);
        Assert.Single(output.Split('\n', StringSplitOptions.RemoveEmptyEntries));
        await Poll.UntilAsync(() => cluster.Running.All(node => cluster.Replicas(node).Length == 6));
        await cluster.SettledAsync();

        // Replicas that have moved are found again after a restart of everything.
        await cluster.StopAsync(1, 2, 3, 4);
        await Task.WhenAll(cluster.StartAllAsync(), cluster.StartAsync(4));
        await cluster.SettledAsync();
        long[] balances = await Task.WhenAll(Enumerable.Range(1, 8).Select(n => cluster.BalanceAsync(4, $"a{n}")));
        Assert.Equal(Enumerable.Range(1, 8).Select(n => (long)n), balances);
    }

    [Fact]
    public async Task Drain_must_wait_for_a_new_node_that_has_not_registered_yet()
    {
        await using VirtualHosts cluster =
            await Accounts.StartVirtualAsync(2, options => (options.Replicas, options.Timeout) = (1, Poll.Limit));
        await cluster.ReadyAsync();
        await cluster.Catalog(1).CreateAsync("stays", [new NodeId(1)]);
        CatalogStream<Deposit> moves = await cluster.Catalog(1).CreateAsync("moves", [new NodeId(2)]);
        IStreamOperator catalog = new RaftAdmin(cluster.System(1)).OperatorOf(cluster.System(1).GetRaftStream("accounts"));
        MembershipChange add = new MembershipChange.Add(new Member(new NodeId(3), MemberKind.Learner, cluster.Address(3)));
        await Poll.UntilAsync(() => catalog.ChangeMembershipAsync(add), answer => answer is MembershipCommitted);

        Task drain = cluster.Catalog(1).DrainAsync(new NodeId(2));
        Task<NodeId> firstTarget = Poll.UntilAsync(() => Task.FromResult(moves.Nodes[0]), node => node.Value != 2);
        await cluster.StartAsync(3);

        Assert.Equal(new NodeId(3), await firstTarget);
        await drain.WaitAsync(Poll.Limit);
    }

    private static async Task ReplaceDiskOfNode3Async(VirtualHosts cluster)
    {
        await cluster.StopAsync(3);
        cluster.LoseDisk(3);

        // So quickly that the catalog may not notice the absence.
        await cluster.StartAsync(3, join: true);
        IStreamOperator catalog = new RaftAdmin(cluster.System(1)).OperatorOf(cluster.System(1).GetRaftStream("accounts"));
        Member third = new(new NodeId(3), MemberKind.Voter, cluster.Address(3));
        MembershipChange[] changes = [new MembershipChange.Remove(third.Id), new MembershipChange.Add(third)];
        foreach (MembershipChange change in changes)
        {
            await Poll.UntilAsync(() => catalog.ChangeMembershipAsync(change), answer => answer is MembershipCommitted);
        }
    }
}
