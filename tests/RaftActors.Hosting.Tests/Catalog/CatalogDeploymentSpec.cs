using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Catalog;

/// <summary>A deployment on four nodes whose catalog keeps three replicas.</summary>
[Collection(VirtualTime.Name)]
public sealed class CatalogDeploymentSpec
{
    private const string Held = "finalize = manual on node 4: run 'raftactors finalize'";

    private readonly int[] _versions = [1, 1, 1, 1, 1];

    [Fact]
    public async Task Tenants_must_keep_their_version_until_all_nodes_are_deployed_and_the_operator_finalizes()
    {
        await using VirtualHosts cluster = new(4, builder =>
        {
            int node = int.Parse(builder.Configuration["Raft:NodeId"]!, CultureInfo.InvariantCulture);
            builder.Configuration["Raft:Finalize"] = node == 4 ? "Manual" : "Automatic";
            builder.Services.AddSingleton(new Deployed(_versions[node])).AddRaftCatalog<VersionedAccount, Deposit>("accounts");
        })
        {
            Timeouts = HostCluster.QuickElections,
        };
        await cluster.StartAllAsync();
        await cluster.ReadyAsync();
        Assert.Equal(1, await CreateAsync("first"));

        await DeployAsync(2, 1, 2, 3);
        Assert.Equal(1, await CreateAsync("second"));
        (int code, string output) = await cluster.ToolAsync("finalize");
        Assert.Equal(1, code);
        Assert.Contains("version 2 on nodes 1, 2, 3 and version 1 on node 4", output, StringComparison.Ordinal);

        await DeployAsync(2, 4);
        await Poll.UntilAsync(
            () => RaftStreams.Get(cluster.System(1)).GetStatusAsync(),
            all => all.All(status => status is { IsRollbackPossible: true, FinalizationWaitsFor: Held }));
        Assert.Equal(1, await CreateAsync("third"));
        (code, output) = await cluster.ToolAsync("finalize");
        Assert.True(code == 0, output);
        Assert.Equal(2, await (await cluster.OpenAsync(4, "first")).ProposeAsync(new Deposit(1)));
        Assert.Equal(2, await CreateAsync("fourth"));
        Assert.DoesNotContain(await RaftStreams.Get(cluster.System(4)).GetStatusAsync(), status => status.IsRollbackPossible);

        _versions[3] = 1;
        await cluster.StopAsync(3);
        await cluster.StartAsync(3);
        await Poll.UntilAsync(
            async () => (await cluster.ReadinessAsync(3)).Entries["raft-ready"],
            check => check.Status == HealthStatus.Unhealthy && check.Description!.Contains("has finalized", StringComparison.Ordinal));

        async Task<long> CreateAsync(string name) =>
            await (await cluster.Catalog(1).CreateAsync(name, [new(1), new(2), new(3)])).ProposeAsync(new Deposit(1));

        async Task DeployAsync(int version, params int[] nodes)
        {
            foreach (int node in nodes)
            {
                _versions[node] = version;
                await cluster.StopAsync(node);
                await cluster.StartAsync(node);
                await cluster.ReadyAsync();
            }
        }
    }

    public sealed record Deployed(int Version);

    /// <summary>Answers with the version under which it applies a command.</summary>
    public sealed class VersionedAccount(Deployed deployed) : IStateMachine<Deposit>, IApply<Deposit, long>
    {
        private int _effective;

        public int StateMachineVersion => deployed.Version;

        public void OnVersionRaised(int previous, int current) => _effective = current;

        public long Apply(Deposit command) => _effective;
    }
}
