using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting.Tests.Monitoring;
using RaftActors.Tests.Shared;
using Xunit.Abstractions;

namespace RaftActors.Hosting.Tests.Health;

/// <summary>Health over HTTP and in Prometheus, with real threads and real time.</summary>
[Trait("Tier", "Extended")]
public sealed class HungTenantsHealthSpec(ITestOutputHelper output)
{
    [Fact]
    public async Task Node_with_six_of_a_thousand_tenants_hung_must_be_degraded_and_answer_its_probes_in_time()
    {
        Obstacles obstacles = new();
        await using HostCluster cluster = new(1, host =>
        {
            CounterApp.AddPrometheus(host);
            host.Services.AddSingleton(obstacles).AddRaftCatalog<Course.InMemory, Walk>("hung");
        })
        {
            Timeouts = HostCluster.ProductDefaults,
            Endpoints = app =>
            {
                CounterApp.MapPrometheus(app);
                app.MapRaftHealthChecks();
            },
        };
        SupervisedNode node = await SupervisedNode.StartAsync(cluster, 1);
        RaftCatalog<Walk> catalog = cluster[1].GetRequiredService<RaftCatalog<Walk>>();
        List<CatalogStream<Walk>> tenants = [];
        foreach (int[] some in Enumerable.Range(0, 1000).Chunk(100))
        {
            tenants.AddRange(await Task.WhenAll(some.Select(n => catalog.CreateAsync($"t{n}"))));
        }

        await node.ReadyAsync();
        obstacles.Hang("swamp");
        tenants[^6..].ForEach(tenant => _ = tenant.ProposeAsync(new Walk("swamp")));
        await Poll.UntilAsync(async () => await node.ProbeAsync("ready") == "200 Degraded");
        await Poll.UntilAsync(async () => (await Sample.ScrapeAsync(cluster.Http(1)))
            .Count(s => s is { Name: "raftactors_health", Value: 1 } && s["raftactors_health"] == "stalled") >= 6);

        List<TimeSpan> times = [];
        for (int i = 0; i < 9; i++)
        {
            long began = Stopwatch.GetTimestamp();
            Assert.Equal("200 Degraded", await node.ProbeAsync("ready"));
            times.Add(Stopwatch.GetElapsedTime(began));
        }

        TimeSpan median = times.Order().ElementAt(times.Count / 2);
        output.WriteLine($"A probe takes {median.TotalMilliseconds:0} ms.");
        Assert.InRange(median, TimeSpan.Zero, TimeSpan.FromSeconds(1));
        Assert.Equal("200 Healthy", await node.ProbeAsync("live"));
        obstacles.Clear();
        await node.ReadyAsync();
    }
}
