using System.Collections.Concurrent;
using System.Globalization;
using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Hosting;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Sqlite.Tests.Services;

/// <summary>Hosts with a <see cref="Shop"/>, or a catalog of them, whose logs keep almost nothing behind a snapshot.</summary>
internal sealed class ShopCluster : HostCluster
{
    public const string Stream = "shop";
    public const string Catalog = "shops";

    private readonly Deployment _deployment;

    private ShopCluster(
        int founders, string settings, Deployment deployment, Action<IServiceCollection>? add, Action<AkkaConfigurationBuilder>? streams)
        : base(
            founders,
            builder =>
            {
                int node = int.Parse(builder.Configuration["Raft:NodeId"]!, CultureInfo.InvariantCulture);
                builder.Services.AddSingleton(deployment.Builds.GetValueOrDefault(node, new ShopBuild()));
                builder.Services.AddSingleton(deployment.DiskOf(node)).AddHealthChecks();
                add?.Invoke(builder.Services);
            },
            akka =>
            {
                akka.AddStartup((system, _) => deployment.Prepare?.Invoke(system) ?? Task.CompletedTask);
                streams?.Invoke(akka);
            })
    {
        _deployment = deployment;
        Settings = $$"""
            raft-actors.finalize = manual
            raft-actors.stream-defaults { snapshot-reserved-entries = 1, snapshot-retry-interval = 100ms }
            raft-actors.stream-defaults { {{settings}} }
            """;
    }

    /// <summary>What each node runs from its next start on.</summary>
    public ConcurrentDictionary<int, ShopBuild> Builds => _deployment.Builds;

    /// <summary>Runs on each node before its streams start.</summary>
    public Func<ActorSystem, Task>? Prepare
    {
        get => _deployment.Prepare;
        set => _deployment.Prepare = value;
    }

    /// <param name="founders">The number of nodes.</param>
    /// <param name="settings">Overrides of <c>stream-defaults</c>.</param>
    public static ShopCluster Of<TShop>(int founders, string settings = "")
        where TShop : class => new(founders, settings, new Deployment(), null, akka => akka.WithRaftStream<TShop>(Stream));

    /// <summary>Calls through a catalog are retried and applied once, so they do not mind an election.</summary>
    public static ShopCluster OfTenants(int founders) => OfTenants<Shop>(founders);

    public static ShopCluster OfTenants<TShop>(int founders)
        where TShop : Shop =>
        new(founders, "", new Deployment(), services => services.AddRaftCatalog<TShop, IShopCommand>(Catalog), null)
        {
            Timeouts = $"{QuickElections}\nraft-actors.stream-defaults {{ client-timeout = 30s, stop-timeout = 200ms }}",
        };

    public static async Task<ShopCluster> StartedAsync<TShop>(int founders, string settings = "")
        where TShop : class
    {
        ShopCluster cluster = Of<TShop>(founders, settings);
        await cluster.StartAllAsync();
        await cluster.ElectAsync();
        return cluster;
    }

    public SlowDisk Disk(int node) => _deployment.DiskOf(node);

    public RaftStream Member(int node) => System(node).GetRaftStream(Stream);

    public RaftStream<IShopCommand> Shop(int node) => System(node).GetRaftStream<IShopCommand>(Stream);

    public async Task<int> LeaderAsync() => (int)(await Elections.LeaderAsync([.. Running.Select(Member)])).NodeId.Value;

    /// <summary>The leader of three nodes, and its followers.</summary>
    public async Task<(int Leader, int Follower, int Other)> RolesAsync()
    {
        int leader = await LeaderAsync();
        return (leader, (leader % 3) + 1, ((leader + 1) % 3) + 1);
    }

    public Task SellAsync(int node, long amount, string note = "") => Shop(node).WriteAsync<IShopCommand, object?>(new Sell(amount, note));

    public Task<long> SoldAsync(int node) => Elections.RetryAsync(() => Shop(node).QueryAsync(new Sold()));

    public async Task RestartAsync(int node, ShopBuild? build = null)
    {
        await StopAsync(node);
        Builds[node] = build ?? Builds.GetValueOrDefault(node, new ShopBuild());
        await StartAsync(node);
    }

    /// <summary>Afterwards, no running member's log starts at the first entry.</summary>
    public async Task CompactAsync()
    {
        foreach (int node in Running)
        {
            await SoldAsync(node);
            Assert.IsType<SnapshotCompleted>(await Member(node).TakeSnapshotAsync());
        }
    }

    /// <summary>The node's state folders, one for each stream.</summary>
    public string[] StatesOf(int node) =>
        Path.Combine(DataOf(node), "state") is var states && Directory.Exists(states) ? Directory.GetDirectories(states) : [];

    public Task CopiesAreDeletedAsync() => Poll.UntilAsync(() => Running
        .Select(node => Path.Combine(DataOf(node), "snapshots"))
        .All(folder => !Directory.Exists(folder) || !Directory.EnumerateFiles(folder, "*.snap", SearchOption.AllDirectories).Any()));

    /// <param name="node">The node.</param>
    /// <param name="tag"><c>live</c> or <c>ready</c>.</param>
    public async Task<HealthStatus> HealthAsync(int node, string tag) =>
        (await this[node].GetRequiredService<HealthCheckService>().CheckHealthAsync(check => check.Tags.Contains(tag))).Status;

    public TestProcess StartTool(int node, params string[] arguments) =>
        Tool.Start([.. arguments, "--node", Address(node), "--system", SystemName]);

    public async Task<ProcessResult> RunToolAsync(int node, params string[] arguments)
    {
        using TestProcess tool = StartTool(node, arguments);
        return await tool.WaitAsync();
    }

    private sealed class Deployment
    {
        private readonly ConcurrentDictionary<int, SlowDisk> _disks = new();

        public ConcurrentDictionary<int, ShopBuild> Builds { get; } = new();

        public Func<ActorSystem, Task>? Prepare { get; set; }

        public SlowDisk DiskOf(int node) => _disks.GetOrAdd(node, static _ => new SlowDisk());
    }
}
