using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Administration;
using RaftActors.Hosting.Problems;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Internal.Diagnostics.Resources;
using RaftActors.Internal.Members;
using RaftActors.Internal.Operations.Requests;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Limits;

/// <summary>Hosts that are told how much disk space they have. The tests of SQLite fill real disks.</summary>
[Collection(VirtualTime.Name)]
public sealed class FullDisksSpec
{
    private const string Stream = "main";
    private const long Plenty = 5L << 30;
    private const long Little = 100 << 20;

    private readonly long[] _free = [.. Enumerable.Repeat(Plenty, 5)];

    [Theory]
    [InlineData(Little)]
    [InlineData(0)]
    public async Task Full_disks_must_refuse_writes_while_reads_elections_and_deletions_go_on(long free)
    {
        await using VirtualHosts cluster = await StartAsync(3);
        await cluster.FillAsync(2);
        CatalogStream<Deposit> tenant = await cluster.OpenAsync(1, "a1");
        IActorRef client = Client(cluster, 1);
        await SetFreeAsync(cluster, free, 1, 2, 3);

        await RefusedAsync(() => client.Ask<long>(new Deposit(1)));
        await RefusedAsync(() => tenant.ProposeAsync(new Deposit(1)));
        await RefusedAsync(() => cluster.Catalog(2).CreateAsync("new"));
        await (await LeaderAsync(cluster)).StepDownAsync();
        await Task.Delay(TimeSpan.FromSeconds(3));
        foreach (int node in cluster.Running)
        {
            await RefusedAsync(() => Declared(cluster, node).ProposeAsync(new Deposit(1)));
            Assert.Equal(0, await Declared(cluster, node).QueryAsync(new Balance()));
            Assert.Equal(1, await cluster.BalanceAsync(node, "a1"));
            Assert.NotEqual(HealthStatus.Unhealthy, (await cluster.ReadinessAsync(node)).Status);
        }

        Assert.True(await cluster.Catalog(1).DeleteAsync("a2"));

        // A quorum is enough, even without the leader.
        await SetFreeAsync(cluster, Plenty, [.. cluster.Running.Except([(int)(await LeaderAsync(cluster)).NodeId.Value])]);
        Assert.Equal(1, await client.Ask<long>(new Deposit(1)));
        Assert.Equal(2, await tenant.ProposeAsync(new Deposit(1)));
        await cluster.Catalog(2).CreateAsync("new");
    }

    // A state on disk commits every entry, and stops answering reads if that finds no space.
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Sessions_must_neither_open_nor_expire_on_full_disks(int caller)
    {
        await using VirtualHosts cluster = await StartAsync(3);
        await Client(cluster, 1).Ask<long>(new Deposit(1));
        await SetFreeAsync(cluster, 0, 1, 2, 3);
        RaftStream leader = await LeaderAsync(cluster);
        EntryId last = (await leader.GetStatusAsync()).LastEntry;

        await RefusedAsync(() => Client(cluster, caller).Ask<long>(new Deposit(1)));
        await Task.Delay(leader.Link.Settings.SessionTimeout);
        Assert.Equal(last, (await leader.GetStatusAsync()).LastEntry);

        await SetFreeAsync(cluster, Plenty, 1, 2, 3);
        await Poll.UntilAsync(() => leader.GetStatusAsync(), status => status.LastEntry != last);
        Assert.Equal(2, await Client(cluster, caller).Ask<long>(new Deposit(1)));
    }

    [Fact]
    public async Task One_full_disk_must_cost_only_its_own_node()
    {
        await using VirtualHosts cluster = await StartAsync(4);
        RaftStream member = await LeaderAsync(cluster);
        int full = (int)member.NodeId.Value;
        RaftStream<Deposit> stream = Declared(cluster, full);

        await SetFreeAsync(cluster, Little, full);
        Assert.NotSame(member, await LeaderAsync(cluster));
        Assert.Equal(1, await stream.ProposeAsync(new Deposit(1)));
        Assert.Equal(1, await stream.QueryAsync(new Balance()));
        await cluster.FillAsync(3);

        await SetFreeAsync(cluster, 0, full);
        Assert.Equal([member.Id], cluster.Replicas(full));
        Assert.Equal(2, await stream.ProposeAsync(new Deposit(1)));
        await Poll.UntilAsync(() => member.GetStatusAsync(), status => !status.IsReady);
        QueryFailedException failed = await Assert.ThrowsAsync<QueryFailedException>(() => stream.QueryAsync(new Balance()));
        Assert.Contains("the disk is full", failed.Message, StringComparison.Ordinal);
        Assert.Equal(503, Problem.Of(failed)!.Status);
        Assert.Equal(2, await Client(cluster, full).Ask<long>(new StreamQuery(new Balance())));

        // With a little space it takes entries again, but not the snapshot that it needs by now.
        await stream.ProposeAsync(new Deposit(1));
        await stream.ProposeAsync(new Deposit(1));
        Assert.IsType<SnapshotCompleted>(await (await LeaderAsync(cluster)).TakeSnapshotAsync());
        await SetFreeAsync(cluster, Little / 2, full);
        await cluster.WarnedAsync("the copy needs");

        await SetFreeAsync(cluster, Plenty, full);
        Assert.Equal(4, await stream.QueryAsync(new Balance()));
        await Poll.UntilAsync(() => cluster.Replicas(full).Count(id => id != member.Id) == 2);
    }

    [Fact]
    public async Task Request_for_the_capacity_must_keep_its_words()
    {
        await using VirtualHosts cluster = await Accounts.StartVirtualAsync(1, options => options.FirstId = 1000);
        AdminReply reply = await AdminVerbs.RunAsync(RaftStreams.Get(cluster.System(1)), "capacity 1000");
        Assert.Equal(["2147483647", "", ""], reply.Lines);
    }

    private static RaftStream<Deposit> Declared(HostCluster cluster, int node) => cluster.System(node).GetRaftStream<Deposit>(Stream);

    private static IActorRef Client(HostCluster cluster, int node) => ActorRegistry.For(cluster.System(node)).Get<Deposit>();

    private static NodeResources Resources(HostCluster cluster, int node) => RaftStreams.Get(cluster.System(node)).Environment.Resources;

    private static Task<RaftStream> LeaderAsync(HostCluster cluster) =>
        Elections.LeaderAsync([.. cluster.Running.Select(node => cluster.System(node).GetRaftStream(Stream))]);

    private static async Task RefusedAsync(Func<Task> write)
    {
        ProposalFailedException refused = await Assert.ThrowsAsync<ProposalFailedException>(write);
        Assert.Contains("the disk is full", refused.Message, StringComparison.Ordinal);
        Assert.True(Problem.Of(refused) is { Status: 503, Name: "disk-full", Outcome: Problem.NotApplied }, refused.Message);
    }

    private async Task<VirtualHosts> StartAsync(int nodes)
    {
        VirtualHosts cluster = new(
            nodes,
            builder => builder.Services.AddRaftCatalog<Account, Deposit>("accounts"),
            akka => akka.WithActors((system, _) => GiveDisk(system)).WithRaftStream<Account>(Stream).WithRaftClient<Deposit>(Stream))
        {
            Timeouts = HostCluster.ProductDefaults,
            Settings = "raft-actors.stream-defaults.snapshot-reserved-entries = 1",
        };
        await cluster.StartAllAsync();
        await cluster.ReadyAsync();
        return cluster;
    }

    private void GiveDisk(ActorSystem system)
    {
        NodeEnvironment node = RaftStreams.Get(system).Environment;
        node.Resources.Snapshots = new Volume("journal", "data", null, _ => new(_free[node.Settings.NodeId.Value], 2 * Plenty));
        node.Resources.Watch(node.Resources.Snapshots);
    }

    private Task SetFreeAsync(HostCluster cluster, long free, params int[] nodes)
    {
        foreach (int node in nodes)
        {
            _free[node] = free;
            Resources(cluster, node).MeasureDisks();
        }

        return Task.Delay(TimeSpan.FromSeconds(3));
    }
}
