using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Hosting.Tests.Catalog;

/// <summary>A cluster with the catalog <c>accounts</c>.</summary>
internal static class Accounts
{
    /// <summary>Not started. Calls through a catalog are retried and applied once, so they do not mind an election.</summary>
    public static HostCluster Cluster(int nodes, Action<RaftCatalogOptions>? configure = null, string settings = "") =>
        new(nodes, builder => builder.Services.AddRaftCatalog<Account, Deposit>("accounts", configure))
        {
            Timeouts = nodes == 1 ? HostCluster.Steady : HostCluster.QuickElections,
            Settings = settings,
        };

    public static VirtualHosts VirtualCluster(int nodes, Action<RaftCatalogOptions>? configure) =>
        new(nodes, host => host.Services.AddRaftCatalog<Account, Deposit>("accounts", configure)) { Timeouts = HostCluster.QuickElections };

    public static async Task<VirtualHosts> StartVirtualAsync(int nodes, Action<RaftCatalogOptions>? configure = null)
    {
        VirtualHosts cluster = VirtualCluster(nodes, configure);
        await cluster.StartAllAsync();
        return cluster;
    }

    public static RaftCatalog<Deposit> Catalog(this HostCluster cluster, int node) =>
        cluster[node].GetRequiredService<RaftCatalog<Deposit>>();

    public static async Task<CatalogStream<Deposit>> OpenAsync(this HostCluster cluster, int node, string name) =>
        await cluster.Catalog(node).FindAsync(name) ?? throw new InvalidOperationException($"Node {node} does not find {name}.");

    public static async Task<long> BalanceAsync(this HostCluster cluster, int node, string name) =>
        await (await cluster.OpenAsync(node, name)).QueryAsync(new Balance());

    /// <summary>Creates the accounts a1 to aN, each with its number as its balance.</summary>
    public static Task FillAsync(this HostCluster cluster, int count) => Task.WhenAll(Enumerable.Range(1, count).Select(async n =>
        await (await cluster.Catalog(1).CreateAsync($"a{n}")).ProposeAsync(new Deposit(n))));

    /// <summary>The ids of the accounts that run on a node.</summary>
    public static StreamId[] Replicas(this HostCluster cluster, int node) =>
        [.. RaftStreams.Get(cluster.System(node)).Streams.Where(id => id != RaftStreamOptions.IdOf("accounts"))];

    public static Task<HealthReport> ReadinessAsync(this HostCluster cluster, int node) =>
        cluster[node].GetRequiredService<HealthCheckService>().CheckHealthAsync(check => check.Tags.Contains("ready"));

    public static Task ReadyAsync(this HostCluster cluster) => Task.WhenAll(cluster.Running.Select(node =>
        Poll.UntilAsync(async () => (await cluster.ReadinessAsync(node)).Status == HealthStatus.Healthy)));

    /// <summary>Waits until each stream has three ready voters on running nodes, and each node runs exactly what is placed on it.</summary>
    public static Task SettledAsync(this HostCluster cluster) => Poll.UntilAsync(
        async () =>
        {
            List<string> wrong = [];
            foreach (int node in cluster.Running)
            {
                IReadOnlyList<CatalogStream<Deposit>> all = await cluster.Catalog(node).ListAsync();
                CatalogStream<Deposit>[] own = [.. all.Where(s => s.Nodes.Contains(new NodeId((uint)node)))];
                wrong.AddRange(cluster.Replicas(node).Except(own.Select(s => s.Id)).Select(id => $"node {node} still runs {id}"));
                foreach (CatalogStream<Deposit> stream in own)
                {
                    StreamStatus? status = stream.Local is { } local ? await local.Stream.GetStatusAsync() : null;
                    if (stream.IsMoving || stream.Nodes.Count(n => cluster.Running.Contains((int)n.Value)) != 3
                        || status?.IsReady != true || !status.Membership.Voters.Order().SequenceEqual(stream.Nodes))
                    {
                        wrong.Add($"node {node}: {stream} has {status?.Membership}: {status?.HealthReason}");
                    }
                }
            }

            return wrong;
        },
        wrong => wrong.Count == 0);

    public static async Task<(int Code, string Output)> ToolAsync(this HostCluster cluster, string arguments)
    {
        string[] words = $"{arguments} --node {cluster.Address(1)} --system {HostCluster.SystemName}".Split(' ');
        if (cluster is VirtualHosts hosts)
        {
            return await hosts.RunToolAsync(words);
        }

        ProcessResult result = await Tool.RunAsync(words);
        return (result.Code, result.Text);
    }
}
