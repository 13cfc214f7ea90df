using Akka.Actor;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Health;

/// <summary>A web application with a <see cref="FaultyCounter"/>, seen through its health endpoints.</summary>
internal sealed class SupervisedNode(HostCluster cluster, int id)
{
    public Faults Faults => cluster[id].GetRequiredService<Faults>();

    public ActorSystem System => cluster.System(id);

    public RaftStream Stream => cluster.Stream(id);

    /// <summary>Such nodes on real files, none of them started. A sole voter needs no election, so it gets steady timeouts.</summary>
    public static HostCluster Cluster(int size) =>
        new(size, host => host.Services.AddSingleton<Faults>().AddHealthChecks(), akka => akka.WithRaftStream<FaultyCounter>("counter"))
        {
            Endpoints = app => app.MapRaftHealthChecks(),
            Timeouts = size == 1 ? HostCluster.Steady : HostCluster.ProductDefaults,
        };

    public static async Task<SupervisedNode> StartAsync(HostCluster cluster, int id)
    {
        await cluster.StartAsync(id);
        return new SupervisedNode(cluster, id);
    }

    /// <summary>Adds through a session, which repeats the command across elections and applies it once.</summary>
    public async Task<long> AddAsync(long amount)
    {
        await ReadyAsync();
        await using RaftSession<Add, long> session = await Elections.RetryAsync(() => cluster.Counter(id).OpenSessionAsync());
        return await session.ProposeAsync(new Add(amount), Poll.Limit);
    }

    /// <summary>Proposes a command that a fault will stop.</summary>
    public Task FailToAddAsync() => Assert.ThrowsAnyAsync<RaftActorsException>(() => cluster.Counter(id).ProposeAsync(new Add(0)));

    public Task ReadyAsync() => Poll.UntilAsync(async () => await ProbeAsync("ready") == "200 Healthy");

    /// <summary>Waits for a health, and returns what liveness and readiness answer then.</summary>
    public async Task<string> ProbesAtAsync(StreamHealth health, string reason = "")
    {
        string probes = "";
        await Poll.UntilAsync(
            async () =>
            {
                bool before = await HasAsync();
                probes = $"live {await ProbeAsync("live")}, ready {await ProbeAsync("ready")}";
                return before && await HasAsync();
            },
            what: $"{health}: {reason}");
        return probes;

        async Task<bool> HasAsync() => await Stream.GetStatusAsync() is var status && status.Health == health
            && (status.HealthReason ?? status.FailureReason ?? "").Contains(reason, StringComparison.Ordinal);
    }

    public async Task<string> ProbeAsync(string check)
    {
        using HttpResponseMessage answer = await cluster.Http(id).GetAsync($"/health/{check}");
        return $"{(int)answer.StatusCode} {await answer.Content.ReadAsStringAsync()}";
    }
}
