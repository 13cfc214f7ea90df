using Akka.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Persistence;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Deployments;

/// <summary>Deployments that add streams, by a team that replaces one node at a time and waits for its readiness.</summary>
[Collection(VirtualTime.Name)]
public sealed class NewStreamSpec : IAsyncLifetime
{
    private static readonly TimeSpan Long = TimeSpan.FromSeconds(25);

    private readonly VirtualHosts _cluster = new(3) { Timeouts = HostCluster.ProductDefaults };

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _cluster.DisposeAsync().AsTask();

    [Fact]
    public async Task Rollout_of_a_stream_a_catalog_and_a_journal_must_complete_also_after_a_rollback()
    {
        string[] old = ["stock"], next = ["stock", "orders", "accounts", "journal"];
        await Task.WhenAll(_cluster.Founders.Select(node => StartAsync(node, old)));
        await _cluster.ReadyAsync();

        // Node 4 is no voter. A StatefulSet begins with it.
        await DeployAsync(["journal"], 4);
        await DeployAsync(next, 1, 2);
        long began = TimeProvider.System.GetTimestamp();
        ProposalFailedException write = await Assert.ThrowsAsync<ProposalFailedException>(() => DepositAsync(1, "orders"));
        Exception read = await Assert.ThrowsAsync<QueryFailedException>(() => Stream(2, "orders").QueryAsync(new Balance()));
        Exception create = await Assert.ThrowsAsync<ProposalFailedException>(() => _cluster.Catalog(1).CreateAsync("ann"));
        Assert.InRange(TimeProvider.System.GetElapsedTime(began), TimeSpan.Zero, TimeSpan.FromSeconds(1));
        Assert.True(write.IsCertainlyNotApplied);
        Assert.All([write, read, create], e => Assert.Matches("does not exist yet.*node 3 has not answered", e.Message));
        Assert.Equal(HealthStatus.Degraded, (await _cluster.ReadinessAsync(1)).Status);
        Assert.Equal(1, await DepositAsync(1, "stock"));

        Task last = DeployAsync(next, 3);
        await Poll.UntilAsync(async () =>
        {
            HealthStatus[] others = [(await _cluster.ReadinessAsync(1)).Status, (await _cluster.ReadinessAsync(2)).Status];
            Assert.NotEqual(HealthStatus.Unhealthy, others.Max());
            return last.IsCompleted && others.Min() == HealthStatus.Healthy;
        });
        await last;
        await _cluster.ReadyAsync();
        Assert.Equal(1, await DepositAsync(1, "orders"));
        Assert.Equal(1, await (await _cluster.Catalog(2).CreateAsync("ann")).ProposeAsync(new Deposit(1)));

        await _cluster.StopAsync(4);
        await DeployAsync(old, 3, 2, 1);
        await DeployAsync(next, 1);
        write = await Assert.ThrowsAsync<ProposalFailedException>(() => DepositAsync(1, "orders"));
        Assert.Contains("too few nodes run a build that declares it", write.Message, StringComparison.Ordinal);
        await DeployAsync(next, 2, 3);
        await _cluster.ReadyAsync();
        Assert.Equal((2, 1), (await DepositAsync(3, "orders"), await _cluster.BalanceAsync(3, "ann")));
        Assert.False(_cluster.HasLogged("founded a new, empty stream"));
    }

    [Fact]
    public async Task Rollout_must_go_on_while_the_last_node_is_down()
    {
        await Task.WhenAll(_cluster.Founders.Select(node => StartAsync(node, ["stock"])));
        await _cluster.ReadyAsync();
        await _cluster.StopAsync(3);

        await DeployAsync(["stock", "orders"], 1, 2);

        Assert.Equal(1, await DepositAsync(2, "stock"));
        await Assert.ThrowsAsync<ProposalFailedException>(() => DepositAsync(2, "orders"));
    }

    [Fact]
    public async Task First_stream_of_a_running_application_must_be_rolled_out()
    {
        await Task.WhenAll(_cluster.Founders.Select(node => StartAsync(node, [])));

        await DeployAsync(["stock", "journal"], 1);
        await DeployAsync(["journal"], 4);
        await DeployAsync(["stock", "journal"], 2, 3);

        await _cluster.ReadyAsync();
        Assert.Equal(1, await DepositAsync(1, "stock"));
    }

    [Fact]
    public async Task Stream_that_was_renamed_must_stop_the_rollout_at_the_first_node()
    {
        await Task.WhenAll(_cluster.Founders.Select(node => StartAsync(node, ["stock", "orders"])));
        await _cluster.ReadyAsync();
        await _cluster.StopAsync(1);

        await StartAsync(1, ["stock", "order"]);

        await Task.Delay(Long);
        Assert.Equal(HealthStatus.Unhealthy, (await _cluster.ReadinessAsync(1)).Status);
        await _cluster.WarnedAsync("adds this stream and lacks stream orders");
    }

    [Fact]
    public async Task Nodes_whose_peers_are_silent_must_stay_unready()
    {
        await Task.WhenAll(StartAsync(1, ["stock"]), StartAsync(2, ["stock"]));

        await Task.Delay(3 * Long);

        Assert.Equal(HealthStatus.Unhealthy, (await _cluster.ReadinessAsync(1)).Status);
    }

    [Fact]
    public async Task Peer_that_dies_before_it_starts_its_streams_must_not_make_a_node_without_a_quorum_ready()
    {
        await Task.WhenAll(_cluster.Founders.Select(node => StartAsync(node, ["stock"])));
        await _cluster.ReadyAsync();
        await _cluster.StopAsync(2, 3);
        await Poll.UntilAsync(() => _cluster.ReadinessAsync(1), report => report.Status == HealthStatus.Unhealthy);

        await StartAsync(2, []);
        await Task.Delay(TimeSpan.FromSeconds(7));
        await _cluster.StopAsync(2);

        await Task.Delay(Long);
        Assert.Equal(HealthStatus.Unhealthy, (await _cluster.ReadinessAsync(1)).Status);
    }

    [Fact]
    public async Task Node_that_joins_must_stay_unready_until_it_is_added_to_every_stream()
    {
        await Task.WhenAll(_cluster.Founders.Select(node => StartAsync(node, ["stock", "orders"])));
        await _cluster.ReadyAsync();
        await StartAsync(4, ["stock", "orders"], joins: true);

        string add = $"members add --node {_cluster.Address(1)} --system {HostCluster.SystemName} --stream stock";
        (int code, string output) = await _cluster.RunToolAsync($"{add} --id 4 --address {_cluster.Address(4)}".Split(' '));
        Assert.True(code == 0, output);

        await Task.Delay(3 * Long);
        HealthReportEntry ready = (await _cluster.ReadinessAsync(4)).Entries["raft-ready"];
        Assert.Equal(HealthStatus.Unhealthy, ready.Status);
        Assert.Contains("waits to be added", ready.Description, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Node_that_is_no_voter_and_misnames_the_journal_must_stay_unready()
    {
        await Task.WhenAll(_cluster.Founders.Select(node => StartAsync(node, ["journal"])));
        await _cluster.ReadyAsync();

        await StartAsync(4, ["journal"], journal: "events");

        for (int probe = 0; probe < 5; probe++)
        {
            Assert.Equal(HealthStatus.Unhealthy, (await _cluster.ReadinessAsync(4)).Status);
            await Task.Delay(TimeSpan.FromSeconds(10));
        }
    }

    [Fact]
    public async Task Founding_without_a_node_must_warn()
    {
        await Task.WhenAll(StartAsync(1, ["stock"], waitsForAll: false), StartAsync(2, ["stock"], waitsForAll: false));

        await _cluster.WarnedAsync("founded a new, empty stream without nodes 3");
    }

    private RaftStream<Deposit> Stream(int node, string name) => _cluster.System(node).GetRaftStream<Deposit>(name);

    private Task<long> DepositAsync(int node, string name) => Stream(node, name).ProposeAsync(new Deposit(1));

    private async Task DeployAsync(string[] build, params int[] nodes)
    {
        foreach (int node in nodes)
        {
            await _cluster.StopAsync([.. _cluster.Running.Where(running => running == node)]);
            await StartAsync(node, build);
            await Poll.UntilAsync(() => _cluster.ReadinessAsync(node), report => report.Status != HealthStatus.Unhealthy);
        }
    }

    private Task<IServiceProvider> StartAsync(
        int node, string[] build, bool waitsForAll = true, bool joins = false, string? journal = null) => _cluster.StartHostAsync(
        node,
        builder =>
        {
            builder.Configuration.AddInMemoryCollection(
            [
                new("Raft:NodeId", $"{node}"),
                new("Raft:DataPath", _cluster.DataOf(node)),
                new("Raft:WaitForAllFounders", $"{waitsForAll}"),
                new("Raft:Join", $"{joins}"),
                .. _cluster.Founders.Where(_ => !joins).Union([node])
                    .Select(n => new KeyValuePair<string, string?>($"Raft:Nodes:{n}", _cluster.Address(n))),
            ]);
            builder.Services.AddHealthChecks();
            if (build.Contains("accounts"))
            {
                builder.Services.AddRaftCatalog<Account, Deposit>("accounts");
            }
        },
        (akka, configuration) =>
        {
            akka.WithRaft(configuration.GetSection("Raft"));
            foreach (string name in build.Except(["accounts", "journal"]))
            {
                akka.WithRaftStream<Account>(name);
            }

            if (build.Contains("journal"))
            {
                akka.WithRaftPersistence(options =>
                {
                    options.Voters = node == 4 ? [.. _cluster.Founders.Select(_cluster.Address)] : [];
                    options.Stream = journal ?? options.Stream;
                });
            }
        });
}
