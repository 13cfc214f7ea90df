using System.Globalization;
using Akka.Actor;
using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Diagnostics.HealthChecks;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OpenTelemetry.Metrics;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests;

/// <summary>One web server of a replicated counter, written as the README says.</summary>
internal sealed class CounterApp : IAsyncDisposable
{
    /// <summary>The leader stays when the process pauses, and does not wait for a successor when all nodes stop.</summary>
    public const string Steady =
        "raft-actors.stream-defaults { election-timeout-min = 5s, election-timeout-max = 10s, stop-timeout = 200ms }";

    private readonly WebApplication _app;

    private CounterApp(WebApplication app) => _app = app;

    public HttpClient Client { get; private set; } = null!;

    public RaftStream Stream => _app.Services.GetRequiredService<ActorSystem>().GetRaftStream("counter");

    public RaftStream<Add, long> Counter => _app.Services.GetRequiredService<RaftStream<Add, long>>();

    public IServiceProvider Services => _app.Services;

    public static async Task<CounterApp> StartAsync(int node, int[] ports, string data, string more = "")
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Logging.ClearProviders();
        builder.Configuration.AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["Raft:NodeId"] = node.ToString(CultureInfo.InvariantCulture),
            ["Raft:Nodes:1"] = $"127.0.0.1:{ports[0]}",
            ["Raft:Nodes:2"] = $"127.0.0.1:{ports[1]}",
            ["Raft:Nodes:3"] = $"127.0.0.1:{ports[2]}",
            ["Raft:DataPath"] = Path.Combine(data, node.ToString(CultureInfo.InvariantCulture)),
            ["Raft:Hocon"] = more,
        });

        builder.Services.AddAkka("counters", akka => akka
            .WithRaft(builder.Configuration.GetSection("Raft"))
            .WithRaftStream<Counter>("counter"));
        builder.Services.AddRaftStream<Add, long>("counter");
        builder.Services.AddHealthChecks();
        builder.Services.AddOpenTelemetry().WithMetrics(metrics => metrics.AddMeter("RaftActors").AddPrometheusExporter());

        WebApplication app = builder.Build();
        app.MapPrometheusScrapingEndpoint("/metrics");
        app.MapPost("/add/{amount}", (long amount, RaftStream<Add, long> counter) => counter.ProposeAsync(new Add(amount)));
        app.MapGet("/total", (RaftStream<Add, long> counter) => counter.QueryAsync<Total>("total"));
        app.MapHealthChecks("/ready", new HealthCheckOptions { Predicate = check => check.Tags.Contains("ready") });
        app.MapHealthChecks("/live", new HealthCheckOptions { Predicate = check => check.Tags.Contains("live") });
        try
        {
            await app.StartAsync();
        }
        catch
        {
            await app.DisposeAsync();
            throw;
        }

        return new CounterApp(app) { Client = new HttpClient { BaseAddress = new Uri(app.Urls.First()) } };
    }

    public Task ReadyAsync() =>
        Poll.UntilAsync(async () => (await Client.GetAsync("/ready")).IsSuccessStatusCode, TimeSpan.FromSeconds(60));

    /// <summary>Campaigns without waiting for the election timeout, until some member leads.</summary>
    public Task ElectAsync() => Poll.UntilAsync(
        async () =>
        {
            await Stream.TriggerElectionAsync();
            return !(await Stream.GetStatusAsync()).Leader.IsNone;
        },
        TimeSpan.FromSeconds(60));

    public async ValueTask DisposeAsync()
    {
        Client.Dispose();
        await _app.StopAsync();
        await _app.DisposeAsync();
    }
}
