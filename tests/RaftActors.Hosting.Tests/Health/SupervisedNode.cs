using System.Globalization;
using Akka.Actor;
using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using RaftActors.Hosting.Tests.Operations;

namespace RaftActors.Hosting.Tests.Health;

/// <summary>A web application with a <see cref="FaultyCounter"/>, seen through its health endpoints.</summary>
internal sealed class SupervisedNode(WebApplication app, Faults faults) : IAsyncDisposable
{
    private readonly HttpClient _client = new() { BaseAddress = new Uri(app.Urls.First()) };
    private bool _isStopped;

    public Faults Faults => faults;

    public ActorSystem System { get; } = app.Services.GetRequiredService<ActorSystem>();

    public RaftStream Stream => System.GetRaftStream("counter");

    public static async Task<SupervisedNode> StartAsync(string folder, int id, int[] ports, string hocon = "")
    {
        Faults faults = new();
        WebApplicationBuilder builder = WebApplication.CreateBuilder();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Logging.ClearProviders();
        builder.Services.AddSingleton(faults).AddHealthChecks();
        builder.Services.AddAkka("supervised", akka => akka
            .WithRaft(node =>
            {
                node.NodeId = (uint)id;
                node.Nodes = ports.Index().ToDictionary(p => Text(p.Index + 1), p => $"127.0.0.1:{Text(p.Item)}");
                node.DataPath = DataOf(folder, id);
                node.Hocon = $"akka.loglevel = OFF\n{hocon}";
            })
            .WithRaftStream<FaultyCounter>("counter"));
        WebApplication app = builder.Build();
        app.MapRaftHealthChecks();
        try
        {
            await app.StartAsync();
        }
        catch
        {
            await app.DisposeAsync();
            throw;
        }

        return new SupervisedNode(app, faults);
    }

    public static string DataOf(string folder, int id) => Path.Combine(folder, Text(id));

    /// <summary>Adds through a session, which repeats the command across elections and applies it once.</summary>
    public async Task<long> AddAsync(long amount)
    {
        await ReadyAsync();
        await using RaftSession<Add, long> session = await System.GetRaftStream<Add, long>("counter").OpenSessionAsync(Sessions.Patient);
        return await session.ProposeAsync(new Add(amount), TimeSpan.FromMinutes(1));
    }

    /// <summary>Proposes a command that a fault will stop.</summary>
    public Task FailToAddAsync() =>
        Assert.ThrowsAnyAsync<RaftActorsException>(async () => await System.GetRaftStream<Add, long>("counter").ProposeAsync(new Add(0)));

    public Task ReadyAsync() => Wait.UntilAsync(async () => await ProbeAsync("ready") == "200 Healthy");

    /// <summary>Waits for a health, and returns what liveness and readiness answer then.</summary>
    public async Task<string> ProbesAtAsync(StreamHealth health, string reason = "")
    {
        string probes = "";
        await Wait.UntilAsync(
            async () =>
            {
                bool before = await HasAsync();
                probes = $"live {await ProbeAsync("live")}, ready {await ProbeAsync("ready")}";
                return before && await HasAsync();
            },
            $"{health}: {reason}");
        return probes;

        async Task<bool> HasAsync() => await Stream.GetStatusAsync() is var status && status.Health == health
            && (status.HealthReason ?? status.FailureReason ?? "").Contains(reason, StringComparison.Ordinal);
    }

    public async Task<string> ProbeAsync(string check)
    {
        using HttpResponseMessage answer = await _client.GetAsync($"/health/{check}");
        return $"{Text((int)answer.StatusCode)} {await answer.Content.ReadAsStringAsync()}";
    }

    public async ValueTask DisposeAsync()
    {
        if (!Interlocked.Exchange(ref _isStopped, true))
        {
            _client.Dispose();
            await app.StopAsync();
            await app.DisposeAsync();
        }
    }

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
}
