using System.Net;
using System.Net.Http.Json;
using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests;

/// <summary>An ASP.NET Core application with a replicated counter, on three nodes and over a restart.</summary>
public sealed class HostingSpec : IDisposable
{
    private readonly TemporaryFolder _data = new();
    private readonly int[] _ports = [FreePort.Next(), FreePort.Next(), FreePort.Next()];

    public void Dispose() => _data.Dispose();

    [Fact]
    public async Task Three_web_servers_must_share_a_counter_and_keep_it_when_they_are_stopped_and_started()
    {
        await using (CounterApp one = await StartAsync(1, CounterApp.Steady))
        await using (CounterApp two = await StartAsync(2, CounterApp.Steady))
        await using (CounterApp three = await StartAsync(3, CounterApp.Steady))
        {
            await one.ElectAsync();
            await Task.WhenAll(one.ReadyAsync(), two.ReadyAsync(), three.ReadyAsync());
            Assert.Equal(2, await AddAsync(one, 2));
            Assert.Equal(5, await AddAsync(two, 3));
            Assert.Equal(new Total(5), await three.Client.GetFromJsonAsync<Total>("/total"));
            Assert.Equal(HttpStatusCode.OK, (await one.Client.GetAsync("/live")).StatusCode);
        }

        // What was acknowledged is on the disks of two of the three, anyone who comes back.
        await using CounterApp again = await StartAsync(1, CounterApp.Steady);
        await using CounterApp other = await StartAsync(3, CounterApp.Steady);
        await again.ElectAsync();
        await again.ReadyAsync();
        Assert.Equal(6, await AddAsync(again, 1));
    }

    [Fact]
    public async Task Node_without_a_majority_must_be_alive_and_not_ready()
    {
        await using CounterApp alone = await StartAsync(1);
        Assert.Equal(HttpStatusCode.OK, (await alone.Client.GetAsync("/live")).StatusCode);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await alone.Client.GetAsync("/ready")).StatusCode);
    }

    [Fact]
    public async Task Host_that_stops_must_hand_its_leadership_over()
    {
        // Nobody would be elected within the time that a client waits, unless the leader asks somebody.
        const string Patient = "raft-actors.stream-defaults { election-timeout-min = 15s, election-timeout-max = 30s }";
        const string Hasty = "\nraft-actors.stream-defaults.stop-timeout = 200ms";
        await using CounterApp one = await StartAsync(1, Patient + Hasty);
        await using CounterApp two = await StartAsync(2, Patient + Hasty);
        CounterApp three = await StartAsync(3, Patient);
        await three.ElectAsync();
        Assert.Equal(Role.Leader, (await three.Stream.GetStatusAsync()).Role);
        await Task.WhenAll(one.ReadyAsync(), two.ReadyAsync(), three.ReadyAsync());
        await three.DisposeAsync();

        Assert.Equal(1, await AddAsync(one, 1));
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

    private static async Task<long> AddAsync(CounterApp app, long amount)
    {
        HttpResponseMessage answer = await app.Client.PostAsync($"/add/{amount}", null);
        Assert.Equal(HttpStatusCode.OK, answer.StatusCode);
        return await answer.Content.ReadFromJsonAsync<long>();
    }

    private Task<CounterApp> StartAsync(int node, string more = "") => CounterApp.StartAsync(node, _ports, _data.Path, more);
}
