using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Health;

/// <summary>Hosts of a <see cref="Course"/> with default settings, seen through their health checks.</summary>
internal sealed class ProgressCluster(VirtualHosts hosts, Obstacles obstacles) : IAsyncDisposable
{
    public const string Name = "course";

    public VirtualHosts Hosts => hosts;

    public Obstacles Obstacles => obstacles;

    public int Leader => hosts.Running.First(node => this[node].Stream.LeadingTerm != Term.Zero);

    public RaftStream<Walk> this[int node] => hosts[node].GetRequiredService<RaftStream<Walk>>();

    public static async Task<ProgressCluster> StartAsync<TMachine>(int nodes, Action<IServiceCollection>? more = null)
        where TMachine : Course
    {
        Obstacles obstacles = new();
        VirtualHosts hosts = new(
            nodes,
            host =>
            {
                host.Services.AddSingleton(obstacles).AddRaftStream<Walk>(Name).AddHealthChecks();
                more?.Invoke(host.Services);
            },
            akka => akka.WithRaftStream<TMachine>(Name))
        {
            Timeouts = HostCluster.ProductDefaults,
        };
        await hosts.StartAllAsync();
        ProgressCluster cluster = new(hosts, obstacles);
        await Poll.UntilAsync(
            () => Task.WhenAll(hosts.Running.Select(node => cluster.CheckAsync(node, "ready"))),
            all => all.All(node => node.Status == HealthStatus.Healthy));
        await cluster[1].ProposeAsync(new Walk());
        return cluster;
    }

    /// <summary>Makes a call every second, whatever becomes of the earlier ones.</summary>
    public static async Task RepeatAsync(int seconds, Func<Task> call)
    {
        for (int i = 0; i < seconds; i++)
        {
            _ = call();
            await EventLoop.DelayAsync(1);
        }
    }

    public async Task ExpectAsync(int node, HealthStatus ready, string reason = "", HealthStatus live = HealthStatus.Healthy)
    {
        (HealthStatus status, string why) = await CheckAsync(node, "ready");
        Assert.True(status == ready && why.Contains(reason, StringComparison.Ordinal), $"Node {node} is {status}: {why}");
        Assert.Equal(live, (await CheckAsync(node, "live")).Status);
    }

    public Task ExpectAllAsync(HealthStatus ready, string reason = "") =>
        Task.WhenAll(hosts.Running.Select(node => ExpectAsync(node, ready, reason)));

    /// <summary>Clears the obstacles. All nodes must then become healthy with neither traffic nor checks.</summary>
    public async Task RecoverAsync(int seconds = 8)
    {
        obstacles.Clear();
        await EventLoop.DelayAsync(seconds);
        await ExpectAllAsync(HealthStatus.Healthy);
    }

    public ValueTask DisposeAsync()
    {
        obstacles.Clear();
        return hosts.DisposeAsync();
    }

    public async Task<(HealthStatus Status, string Why)> CheckAsync(int node, string tag)
    {
        HealthReport report = await hosts[node].GetRequiredService<HealthCheckService>().CheckHealthAsync(c => c.Tags.Contains(tag));
        return (report.Status, string.Join("; ", report.Entries.Values.Select(entry => entry.Description)));
    }
}
