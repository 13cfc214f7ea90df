using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Queries;

/// <summary>Slow and endless queries of a state in memory, with the default timeouts.</summary>
public abstract class SlowQueryCases : IAsyncLifetime
{
    private protected static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    private protected Reports Reports { get; } = new();

    private protected HostCluster Cluster { get; private set; } = null!;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        Reports.Dispose();
        await Cluster.DisposeAsync();
    }

    [Fact]
    public async Task Long_query_of_a_client_must_run_once_even_if_it_fails()
    {
        IActorRef client = await StartWithClientAsync();

        Assert.Equal(0, await EndAfterAsync(3, client.Ask<int>(new StreamQuery(new Report("first")))));
        Assert.Equal(0, await EndAfterAsync(11, client.QueryAsync(new Report("long"), Timeout.InfiniteTimeSpan)));
        await FailsAsync("has a bug", EndAfterAsync(3, client.QueryAsync(new Report("bad", Throws: true))));

        Assert.Equal(["first", "long", "bad"], Reports.Started);
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => client.QueryAsync(new Sold(), TimeSpan.Zero));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Report_must_cost_only_its_member(bool isOnLeader)
    {
        IActorRef client = await StartWithClientAsync();
        int leader = await LeaderAsync();
        int slow = isOnLeader ? leader : Next(leader);
        RaftStream<Sell> till = TillOf(slow), other = TillOf(Next(slow));
        await using RaftSession<Sell, object?> session = await other.OpenSessionAsync();
        int sold = await client.ProposeAsync(new Sell());

        Task<int> report = till.QueryAsync(new Report("year"), TimeSpan.FromMinutes(1));
        await StartedAsync("year");
        for (int second = 0; second < 10; second++)
        {
            Task<int> read = client.QueryAsync(new Sold());
            int[] results = await Task.WhenAll(
                client.ProposeAsync(new Sell()),
                session.ProposeAsync(new Sell()),
                other.ProposeAsync(new Sell()),
                TillOf(Next(Next(slow))).ProposeAsync(new Sell()));
            Assert.Equal(Enumerable.Range(sold + 1, results.Length), results.Order());
            Assert.InRange(await read, sold, sold += results.Length);
            Assert.Equal(++sold, await till.ProposeAsync(new Sell()));
            Assert.Equal(sold, await other.QueryAsync(new Sold()));
            await DelayAsync(1);
        }

        Assert.Equal(1, await EndAfterAsync(0, report));
        Assert.Equal(sold, await till.QueryAsync(new Sold()));
        Assert.Equal(isOnLeader, Cluster.HasLogged("writes are waiting, and a query (Report)"));
    }

    [Fact]
    public async Task Endless_query_must_hang_one_member_however_it_is_repeated()
    {
        IActorRef client = await StartWithClientAsync();
        TimeSpan timeout = TimeSpan.FromSeconds(3);
        Report endless = new("endless");
        await client.ProposeAsync(new Sell());

        Task<int> first = client.QueryAsync(endless, timeout), second = client.QueryAsync(endless, timeout);
        await Task.WhenAll(client.QueryAsync(new Sold()), client.ProposeAsync(new Sell()));
        await Assert.ThrowsAsync<QueryFailedException>(() => Task.WhenAll(first, second));
        _ = Assert.Single([first, second], query => query.Exception!.Message.Contains("timed out while it was running"));
        Task<int>[] again = [.. Cluster.Founders.Select(node => TillOf(node).QueryAsync(endless, timeout))];
        await Assert.ThrowsAsync<QueryFailedException>(() => Task.WhenAll([.. again, client.QueryAsync(endless, timeout)]));

        Assert.Equal(2, again.Count(query => query.Exception!.Message.Contains("the same query still blocks another member")));
        Assert.Single(Reports.Started);

        // Other arguments may be innocent, but the last member is not risked for them.
        await FailsAsync("while it was running", client.QueryAsync(new Report("other"), timeout));
        await Assert.ThrowsAsync<QueryFailedException>(() => client.QueryAsync(new Report("third"), timeout));
        Assert.Equal(["endless", "other"], Reports.Started);
        Assert.Equal(3, await client.ProposeAsync(new Sell()));
        Assert.Equal(3, await client.QueryAsync(new Sold()));
    }

    [Fact]
    public async Task Query_must_not_start_when_its_caller_has_gone()
    {
        IActorRef client = await StartWithClientAsync(nodes: 1);
        RaftStream<Sell> till = TillOf(1);
        await client.QueryAsync(new Sold());
        Task<int> before = till.QueryAsync(new Sold()), blocker = till.QueryAsync(new Report("blocker"), Minute);
        await Task.WhenAll(before, StartedAsync("blocker"));

        TimeSpan soon = TimeSpan.FromMilliseconds(100);
        using CancellationTokenSource gone = new(soon);
        await Task.WhenAll(
            Assert.ThrowsAnyAsync<OperationCanceledException>(() => till.QueryAsync(new Report("a"), cancellationToken: gone.Token)),
            Assert.ThrowsAnyAsync<OperationCanceledException>(() => client.QueryAsync(new Report("b"), cancellationToken: gone.Token)),
            Assert.ThrowsAsync<QueryFailedException>(() => till.QueryAsync(new Report("c"), soon)),
            Assert.ThrowsAsync<QueryFailedException>(() => client.QueryAsync(new Report("d"), soon)));
        await EndAfterAsync(0.3, blocker);

        await client.QueryAsync(new Sold());
        Assert.Equal(["blocker"], Reports.Started);
    }

    [Fact]
    public async Task Catalog_must_run_a_query_once_and_serve_all_nodes_meanwhile()
    {
        Cluster = NewCluster(4, host => host.Services.AddSingleton(Reports).AddRaftCatalog<Till, Sell>("tills"), null);
        await Cluster.StartAllAsync();
        await CatalogOf(1).CreateAsync("a");
        CatalogStream<Sell>[] tills = await Task.WhenAll(Cluster.Founders.Select(node => CatalogOf(node).GetAsync("a")));
        await Poll.UntilAsync(() => tills.Count(till => till.Local is not null) == 3);
        await tills[0].ProposeAsync(new Sell());
        RaftStream leader = await Elections.LeaderAsync([.. tills.Select(till => till.Local?.Stream).OfType<RaftStream>()]);

        foreach (CatalogStream<Sell> asked in new[] { tills[leader.NodeId.Value - 1], tills.Single(till => till.Local is null) })
        {
            Reports.Started.Clear();
            Task<int> report = asked.QueryAsync(new Report("year"), Minute);
            await StartedAsync("year");
            await Task.WhenAll(tills.SelectMany(till => new[] { till.ProposeAsync(new Sell()), till.QueryAsync(new Sold()) }));
            await EndAfterAsync(10, report);
            Assert.Single(Reports.Started);
        }

        Assert.Equal(9, await tills[0].QueryAsync(new Sold()));

        RaftCatalog<Sell> CatalogOf(int node) => Cluster[node].GetRequiredService<RaftCatalog<Sell>>();
    }

    private protected static Task DelayAsync(double seconds) => Task.Delay(TimeSpan.FromSeconds(seconds));

    private protected abstract HostCluster NewCluster(
        int nodes, Action<IHostApplicationBuilder> services, Action<AkkaConfigurationBuilder>? streams);

    private protected RaftStream<Sell> TillOf(int node) => Cluster[node].GetRequiredService<RaftStream<Sell>>();

    private protected Task StartedAsync(string report) => Poll.UntilAsync(() => Reports.Started.Contains(report));

    private protected async Task<int> LeaderAsync() =>
        (int)(await Elections.LeaderAsync([.. Cluster.Founders.Select(node => TillOf(node).Stream)])).NodeId.Value;

    private protected async Task<IActorRef> StartWithClientAsync(int nodes = 3)
    {
        Cluster = NewCluster(
            nodes, host => host.Services.AddSingleton(Reports).AddRaftStream<Sell>("till"), akka => akka.WithRaftStream<Till>("till"));
        await Cluster.StartAllAsync();
        await LeaderAsync();
        int outsider = Cluster.NewOutsider();
        IServiceProvider client = await Cluster.StartHostAsync(outsider, null, (akka, _) => akka
            .AddHocon(
                $"akka.actor.provider = remote\nakka.remote.dot-netty.tcp {{ hostname = 127.0.0.1, port = {Cluster.Port(outsider)} }}",
                HoconAddMode.Prepend)
            .WithRaftClient<Sell>("till", options => options.Members = [.. Cluster.Founders.Select(Cluster.Address)]));
        return client.GetRequiredService<ActorRegistry>().Get<Sell>();
    }

    private protected async Task<int> EndAfterAsync(double seconds, Task<int> report)
    {
        await DelayAsync(seconds);
        Reports.EndRunning();
        return await report;
    }

    private static int Next(int node) => (node % 3) + 1;

    private static async Task FailsAsync(string reason, Task query) =>
        Assert.Contains(reason, (await Assert.ThrowsAsync<QueryFailedException>(() => query)).Message);
}
