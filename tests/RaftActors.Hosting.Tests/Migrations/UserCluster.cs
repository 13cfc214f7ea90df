using System.Globalization;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Migrations;

/// <summary>Hosts with the default timeouts in virtual time, which an operator deploys node by node.</summary>
internal sealed class UserCluster : IAsyncDisposable
{
    public static readonly string[] Streams = [DiskUsers.Name, MemoryUsers.Name];

    private readonly Dictionary<int, Release> _releases = [];

    private UserCluster(int nodes, string finalize, Action<IServiceCollection>? services, Action<AkkaConfigurationBuilder>? streams) =>
        Hosts = new VirtualHosts(
            nodes,
            builder =>
            {
                builder.Configuration["Raft:Finalize"] = finalize;
                int node = int.Parse(builder.Configuration["Raft:NodeId"]!, CultureInfo.InvariantCulture);
                builder.Services.AddSingleton(_releases.GetValueOrDefault(node, new Release(1))).AddHealthChecks();
                services?.Invoke(builder.Services);
            },
            streams)
        {
            Timeouts = "",
        };

    public VirtualHosts Hosts { get; }

    /// <summary>Both <see cref="Streams"/>, each with the users a and b.</summary>
    public static async Task<UserCluster> OfStreamsAsync(string finalize = "Automatic")
    {
        UserCluster cluster = await StartAsync(
            3, finalize, null, akka => akka.WithRaftStream<DiskUsers>(DiskUsers.Name).WithRaftStream<MemoryUsers>(MemoryUsers.Name));
        foreach (string stream in Streams)
        {
            await cluster.WriteAsync(stream, new AddUser("a"));
            await cluster.WriteAsync(stream, new AddUser("b"));
        }

        return cluster;
    }

    public static async Task<UserCluster> StartAsync(
        int nodes, string finalize, Action<IServiceCollection>? services, Action<AkkaConfigurationBuilder>? streams)
    {
        UserCluster cluster = new(nodes, finalize, services, streams);
        await cluster.Hosts.StartAllAsync();
        await cluster.Hosts.ReadyAsync();
        return cluster;
    }

    public static Task PassAsync(double seconds) => Task.Delay(TimeSpan.FromSeconds(seconds));

    public RaftStream Member(int node, string stream) => Hosts.System(node).GetRaftStream(stream);

    public RaftStream<IUserCommand> Users(int node, string stream) => Hosts.System(node).GetRaftStream<IUserCommand>(stream);

    public Task WriteAsync(string stream, IUserCommand command) =>
        Users(Hosts.Running.First(), stream).WriteAsync<IUserCommand, object?>(command);

    public async Task<HealthReportEntry> HealthAsync(int node) => (await Hosts.ReadinessAsync(node)).Entries["raft-ready"];

    /// <summary>Waits for readiness after each node; by default it replaces all.</summary>
    public async Task DeployAsync(Release release, params int[] nodes)
    {
        foreach (int node in nodes.Length > 0 ? nodes : [.. Hosts.Running])
        {
            _releases[node] = release;
            await Hosts.StopAsync(node);
            await Hosts.StartAsync(node);
            await Poll.UntilAsync(() => HealthAsync(node), health => health.Status != HealthStatus.Unhealthy);
        }
    }

    /// <summary>Waits until every node is degraded, and gives this reason.</summary>
    public Task DegradedAsync(string reason) => Task.WhenAll(Hosts.Running.Select(node => Poll.UntilAsync(
        async () => await HealthAsync(node) is var health ? (health.Status, health.Description) : default,
        health => health.Status == HealthStatus.Degraded && health.Description!.Contains(reason, StringComparison.Ordinal))));

    /// <summary>Waits until every member has this version, and checks its state.</summary>
    public async Task MustHaveAsync(string stream, int version, string names)
    {
        foreach (int node in Hosts.Running)
        {
            await Poll.UntilAsync(
                () => Member(node, stream).GetStatusAsync(), status => status.EffectiveVersion == version, TimeSpan.FromMinutes(4));
            Assert.Equal(names, await Elections.RetryAsync(() => Users(node, stream).QueryAsync(new UserNames())));
        }
    }

    public ValueTask DisposeAsync() => Hosts.DisposeAsync();
}
