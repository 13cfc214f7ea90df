using Akka.Actor;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Catalog;

/// <summary>Catalogs on a single node: the API, and what it refuses.</summary>
[Trait("Tier", "Quick")]
[Collection(VirtualTime.Name)]
public sealed class CatalogSpec
{
    [Fact]
    public async Task Streams_must_be_distinct_whatever_their_names_and_survive_a_restart_from_a_snapshot()
    {
        Assert.Equal(RaftStreamOptions.IdOf("costarring"), RaftStreamOptions.IdOf("liquid"));
        await using VirtualHosts cluster = await Accounts.StartVirtualAsync(1);
        string[] names = ["costarring", "liquid", "Liquid", "accounts", "a/b {ü} \"😀\""];
        CatalogStream<Deposit>[] streams = await Task.WhenAll(names.Select(name => cluster.Catalog(1).CreateAsync(name)));
        await Task.WhenAll(streams.Select((stream, n) => stream.Local!.ProposeAsync(new Deposit(n + 1))));
        await Assert.ThrowsAsync<CommandRejectedException>(() => streams[0].ProposeAsync(new Deposit(-1)));
        await Assert.ThrowsAsync<ArgumentException>(() => streams[0].ProposeOnceAsync(string.Empty, new Deposit(1)));
        Assert.Equal(new Deposit(3), (await streams[2].Local!.SubscribeAsync().FirstAsync()).Command);

        await cluster.Catalog(1).DeleteAsync("liquid");
        CatalogStream<Deposit> again = await cluster.Catalog(1).CreateAsync("liquid");
        Assert.True(again.Id.Value > streams.Max(stream => stream.Id.Value));
        StreamNotFoundException gone = await Assert.ThrowsAsync<StreamNotFoundException>(() => streams[1].ProposeAsync(new Deposit(1)));
        Assert.Equal("Stream 'liquid' of catalog 'accounts' was deleted.", gone.Message);
        Assert.Null(streams[1].Local);

        await cluster.System(1).GetRaftStream("accounts").TakeSnapshotAsync();
        await cluster.StopAsync(1);
        await cluster.StartAsync(1);
        await cluster.ReadyAsync();
        Assert.Equal(5, cluster.Replicas(1).Length);
        Assert.Equal(new long[] { 1, 0, 3, 4, 5 }, await Task.WhenAll(names.Select(name => cluster.BalanceAsync(1, name))));
    }

    [Fact]
    public async Task Limits_must_be_refused_with_a_reason_and_leave_the_catalog_working()
    {
        await using VirtualHosts cluster = await Accounts.StartVirtualAsync(1, options => options.MaxStreams = 1);
        RaftCatalog<Deposit> catalog = cluster.Catalog(1);
        foreach (string name in new[] { string.Empty, " ", new string('x', 201), "a\nb", "a\ud800" })
        {
            await Assert.ThrowsAsync<ArgumentException>(() => catalog.CreateAsync(name));
        }

        await RefusedAsync("the nodes that take streams are [1]", catalog.CreateAsync("elsewhere", [new NodeId(2)]));
        await catalog.CreateAsync(new string('x', 200));
        await RefusedAsync("raise MaxStreams", catalog.CreateAsync("second"));
        await RefusedAsync("There is no node 9", catalog.DrainAsync(new NodeId(9)));
        await RefusedAsync("0 nodes would remain for 3 replicas", catalog.DrainAsync(new NodeId(1)));

        // Neither a remote client nor a confused application can write to the catalog's own stream.
        RaftStream own = cluster.System(1).GetRaftStream("accounts");
        object answer = await own.Ref.Ask<object>(new Propose("""{"do":"drain","node":1}"""u8.ToArray()), Poll.Limit);
        Assert.Contains("is a catalog", Assert.IsType<ProposalRefused>(answer).Reason, StringComparison.Ordinal);
        await Assert.ThrowsAnyAsync<RaftActorsException>(() => own.Typed<Deposit>(cluster.System(1)).ProposeAsync(new Deposit(1)));

        Assert.True(await catalog.DeleteAsync(new string('x', 200)));
        Assert.Equal(2, await (await catalog.CreateAsync("second")).ProposeAsync(new Deposit(2)));

        static async Task RefusedAsync(string reason, Task call) =>
            Assert.Contains(reason, (await Assert.ThrowsAsync<CommandRejectedException>(() => call)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Failed_stream_must_only_degrade_its_node_until_it_is_deleted()
    {
        await using VirtualHosts cluster = await Accounts.StartVirtualAsync(1, catalog => catalog.Settings = "stop-on-exception = on");
        await cluster.FillAsync(2);
        RaftStream<Deposit> first = (await cluster.OpenAsync(1, "a1")).Local!;

        await Assert.ThrowsAsync<ProposalFailedException>(() => first.ProposeAsync(new Deposit(long.MaxValue)));

        await Poll.UntilAsync(() => cluster.ReadinessAsync(1), report => report.Status == HealthStatus.Degraded);
        Assert.Equal(2, await cluster.BalanceAsync(1, "a2"));
        Assert.True(await cluster.Catalog(1).DeleteAsync("a1"));
        await cluster.ReadyAsync();
    }

    [Fact]
    public async Task Node_without_a_quorum_must_not_say_that_a_stream_does_not_exist()
    {
        await using VirtualHosts cluster = await Accounts.StartVirtualAsync(3);
        await cluster.ReadyAsync();
        await cluster.StopAsync(2);
        await cluster.StopAsync(3);

        await Assert.ThrowsAsync<TimeoutException>(() => cluster.Catalog(1).FindAsync("ann"));
    }

    [Fact]
    public async Task Call_without_a_quorum_must_time_out_and_say_why()
    {
        await using VirtualHosts cluster = Accounts.VirtualCluster(3, options => options.Timeout = TimeSpan.FromMilliseconds(100));
        await cluster.StartAsync(1);

        TimeoutException late = await Assert.ThrowsAsync<TimeoutException>(() => cluster.Catalog(1).CreateAsync("ann"));

        Assert.Contains("could not create stream 'ann' within 0.1 s: no leader is known", late.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("declared", "Setting 'Id of stream counter' is '1005': catalog accounts assigns the ids 1000 to 16778215")]
    [InlineData("overlapping", "Give the newer catalog another FirstId")]
    [InlineData("settings", "no-such-key")]
    [InlineData("replicas", "Setting 'Replicas of catalog accounts' is '0'")]
    public async Task Mistakes_must_stop_the_start(string mistake, string message)
    {
        await using VirtualHosts cluster = new(
            1,
            builder => builder.Services
                .AddRaftCatalog<Account, Deposit>("accounts", options =>
                {
                    options.FirstId = 1000;
                    options.Settings = mistake == "settings" ? "no-such-key = 1" : null;
                    options.Replicas = mistake == "replicas" ? 0 : 3;
                })
                .AddRaftCatalog<Account, Deposit>("others", options => options.FirstId = mistake == "overlapping" ? 2000 : null),
            akka => akka.WithRaftStream<Counter>("counter", options => options.Id = mistake == "declared" ? 1005u : 5));

        RaftConfigurationException refusal = await Assert.ThrowsAsync<RaftConfigurationException>(cluster.StartAllAsync);

        Assert.Contains(message, refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Changed_first_id_must_start_no_stream_until_it_is_changed_back()
    {
        uint? firstId = null;
        await using VirtualHosts cluster = await Accounts.StartVirtualAsync(1, options => options.FirstId = firstId);
        await cluster.FillAsync(1);
        await cluster.StopAsync(1);

        firstId = 1000;
        await cluster.StartAsync(1);
        await cluster.WarnedAsync("FirstId cannot be changed");
        Assert.Empty(cluster.Replicas(1));
        await cluster.StopAsync(1);

        firstId = null;
        await cluster.StartAsync(1);
        Assert.Equal(1, await cluster.BalanceAsync(1, "a1"));
    }
}
