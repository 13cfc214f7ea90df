using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Diagnostics.HealthChecks;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OpenTelemetry.Metrics;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests;

/// <summary>Web servers of a replicated counter, written as the README says.</summary>
internal static class CounterApp
{
    /// <summary>Three nodes, none of them started.</summary>
    public static HostCluster Cluster(string settings = "") =>
        new(3, AddServices, akka => akka.WithRaftStream<Counter>("counter")) { Endpoints = Map, Settings = settings };

    /// <summary>Starts node 1 as the only member of a stream, and waits until it leads.</summary>
    public static Task<HostCluster> StartAloneAsync(string stream, Action<WebApplication>? map = null) =>
        StartAloneAsync<Counter>(stream, map);

    /// <inheritdoc cref="StartAloneAsync(string, Action{WebApplication})"/>
    public static async Task<HostCluster> StartAloneAsync<TMachine>(string stream, Action<WebApplication>? map = null)
        where TMachine : class
    {
        HostCluster cluster = new(1, host => host.Services.AddHealthChecks(), akka => akka.WithRaftStream<TMachine>(stream))
        {
            Endpoints = map,
        };
        await cluster.StartAsync(1);
        await cluster.Stream(1, stream).UntilAsync(status => status.IsReady);
        return cluster;
    }

    public static RaftStream Stream(this HostCluster cluster, int node, string name = "counter") =>
        cluster.System(node).GetRaftStream(name);

    public static RaftStream<Add, long> Counter(this HostCluster cluster, int node, string name = "counter") =>
        cluster.System(node).GetRaftStream<Add, long>(name);

    public static void AddPrometheus(IHostApplicationBuilder builder) =>
        builder.Services.AddOpenTelemetry().WithMetrics(metrics => metrics.AddMeter("RaftActors").AddPrometheusExporter());

    public static void MapPrometheus(WebApplication app) => app.MapPrometheusScrapingEndpoint("/metrics");

    private static void AddServices(IHostApplicationBuilder builder)
    {
        builder.Services.AddRaftStream<Add, long>("counter");
        builder.Services.AddHealthChecks();
        AddPrometheus(builder);
    }

    private static void Map(WebApplication app)
    {
        MapPrometheus(app);
        app.MapPost("/add/{amount}", (long amount, RaftStream<Add, long> counter) => counter.ProposeAsync(new Add(amount)));
        app.MapGet("/total", (RaftStream<Add, long> counter) => counter.QueryAsync<Total>("total"));
        app.MapHealthChecks("/ready", new HealthCheckOptions { Predicate = check => check.Tags.Contains("ready") });
        app.MapHealthChecks("/live", new HealthCheckOptions { Predicate = check => check.Tags.Contains("live") });
    }
}
