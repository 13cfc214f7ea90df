using System.Net;
using System.Net.Http.Json;
using Akka.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests;

/// <summary>An ASP.NET Core application with a replicated counter, on three nodes and over a restart.</summary>
[Trait("Tier", "Quick")]
public sealed class HostingSpec
{
    [Fact]
    public async Task Three_web_servers_must_share_a_counter_and_keep_it_when_they_are_stopped_and_started()
    {
        await using HostCluster cluster = CounterApp.Cluster();
        await cluster.StartAllAsync();
        await ReadyAsync(cluster);
        Assert.Equal(2, await AddAsync(cluster.Http(1), 2));
        Assert.Equal(5, await AddAsync(cluster.Http(2), 3));
        Assert.Equal(new Total(5), await cluster.Http(3).GetFromJsonAsync<Total>("/total"));
        Assert.Equal(HttpStatusCode.OK, (await cluster.Http(1).GetAsync("/live")).StatusCode);
        await cluster.StopAllAsync();

        // What was acknowledged is on the disks of two of the three, anyone who comes back.
        await Task.WhenAll(cluster.StartAsync(1), cluster.StartAsync(3));
        await ReadyAsync(cluster);
        Assert.Equal(6, await AddAsync(cluster.Http(1), 1));
    }

    [Fact]
    public async Task Program_of_the_manual_must_start_a_stream_and_inject_it()
    {
        await using InProcessCluster node = new(1);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new()
        {
            Args = ["Raft:NodeId=1", $"Raft:Nodes:1={node.Address(1)}", $"Raft:DataPath={node.DataOf(1)}", $"Raft:Hocon={node.Timeouts}"],
        });

        builder.Services.AddAkka("counters", akka => akka
            .WithRaft(builder.Configuration.GetSection("Raft"))
            .WithRaftStream<Counter>("counter"));
        builder.Services.AddRaftStream<Add, long>("counter");

        using IHost host = builder.Build();
        await host.StartAsync();
        Assert.Equal(2, await host.Services.GetRequiredService<RaftStream<Add, long>>().ProposeAsync(new Add(2)));
        await host.StopAsync();
    }

    [Fact]
    public async Task Node_without_a_majority_must_be_alive_and_not_ready()
    {
        await using HostCluster cluster = CounterApp.Cluster();
        await cluster.StartAsync(1);
        Assert.Equal(HttpStatusCode.OK, (await cluster.Http(1).GetAsync("/live")).StatusCode);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await cluster.Http(1).GetAsync("/ready")).StatusCode);
    }

    [Fact]
    public async Task Host_that_stops_must_hand_its_leadership_over()
    {
        // Nobody would be elected within the time that a client waits, unless the leader asks somebody.
        await using HostCluster cluster = CounterApp.Cluster("""
            raft-actors.stream-defaults { election-timeout-min = 25s, election-timeout-max = 30s, client-timeout = 10s, stop-timeout = 3s }
            """);
        await cluster.StartAllAsync();
        await cluster.Stream(3).CampaignAsync();
        Assert.Equal(Role.Leader, (await cluster.Stream(3).GetStatusAsync()).Role);
        await ReadyAsync(cluster);
        await cluster.StopAsync(3);

        Assert.Equal(1, await AddAsync(cluster.Http(1), 1));
    }

    [Fact]
    public void Options_that_make_no_sense_must_be_named()
    {
        Assert.Contains("'Nodes': must name all nodes", Refused([]), StringComparison.Ordinal);
        Assert.Contains(Environment.CurrentDirectory, Refused([]), StringComparison.Ordinal);
        Assert.Contains("--Raft:NodeId 7", Refused(new() { ["Nodes:7"] = "a:1" }), StringComparison.Ordinal);
        Assert.Contains("must be one of Nodes (1, 2)", Refused(new() { ["NodeId"] = "3", ["Nodes:1"] = "a:1", ["Nodes:2"] = "b:1" }), StringComparison.Ordinal);
        Assert.Contains("'Nodes:1' is 'localhost': must be host:port", Refused(new() { ["NodeId"] = "1", ["Nodes:1"] = "localhost" }), StringComparison.Ordinal);
        Assert.Contains("DataPaht", Refused(new() { ["NodeId"] = "1", ["Nodes:1"] = "a:1", ["DataPaht"] = "x" }), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Nodes_that_are_started_in_one_folder_must_have_data_of_their_own(uint id)
    {
        AkkaConfigurationBuilder node = new(new ServiceCollection(), "test");
        node.WithRaft(options => (options.NodeId, options.Nodes) = (id, new() { ["1"] = "a:1", ["2"] = "b:1" }));

        Assert.Equal(Path.Combine("data", $"{id}", "log"), node.Configuration.Value.GetString("raft-actors.journal.wal.directory"));
    }

    [Fact]
    public void Number_of_a_stream_must_follow_from_its_name_for_ever() => Assert.Equal(new StreamId(0x9cacde23), RaftStreamOptions.IdOf("counter"));

    private static string Refused(Dictionary<string, string?> options)
    {
        IConfiguration section = new ConfigurationBuilder().AddInMemoryCollection(options).Build();
        return Assert.Throws<RaftConfigurationException>(() => new AkkaConfigurationBuilder(new ServiceCollection(), "test").WithRaft(section)).Message;
    }

    private static async Task<long> AddAsync(HttpClient node, long amount)
    {
        HttpResponseMessage answer = await node.PostAsync($"/add/{amount}", null);
        Assert.Equal(HttpStatusCode.OK, answer.StatusCode);
        return await answer.Content.ReadFromJsonAsync<long>();
    }

    private static async Task ReadyAsync(HostCluster cluster)
    {
        await cluster.ElectAsync();
        await Task.WhenAll(cluster.Running.Select(node =>
            Poll.UntilAsync(async () => (await cluster.Http(node).GetAsync("/ready")).IsSuccessStatusCode)));
    }
}
