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

    [Fact]
    public async Task Tenant_that_is_founded_while_a_node_is_down_must_get_its_first_command_in_the_finalized_form()
    {
        bool isUpgraded = false;
        await using VirtualHosts cluster = new(3, builder =>
        {
            _ = isUpgraded && builder.Configuration["Raft:NodeId"] == "2"
                ? builder.Services.AddRaftCatalog<NewTill, INewTillCommand>("tills")
                : builder.Services.AddRaftCatalog<OldTill, ITillCommand>("tills");
        });
        await cluster.StartAllAsync();
        await cluster.ReadyAsync();
        isUpgraded = true;
        await cluster.StopAsync(2);
        await cluster.StartAsync(2);
        await cluster.ReadyAsync();
        await cluster.StopAsync(3);
        RaftCatalog<INewTillCommand> tills = cluster[2].GetRequiredService<RaftCatalog<INewTillCommand>>();

        // The catalog chooses each tenant's first leader, so some of these have one of the previous build.
        foreach (string name in (string[])["a", "b", "c", "d", "e", "f"])
        {
            CatalogStream<INewTillCommand> till = await tills.CreateAsync(name, [new(1), new(2), new(3)]);
            Assert.Equal(7, await till.ProposeAsync(new PayIn(7)));
        }

        await Poll.UntilAsync(
            () => RaftStreams.Get(cluster.System(1)).GetStatusAsync(), all => all.All(status => status.AppliedIndex == status.CommitIndex));
    }

    public interface ITillCommand;

    public interface INewTillCommand;

    public sealed record Pay(int Amount) : ITillCommand, ICommand<int>;

    [FormerName("Pay")]
    public sealed record PayIn(int Amount) : INewTillCommand, ICommand<int>;

    public sealed class OldTill : IStateMachine<ITillCommand>, IApply<Pay, int>
    {
        public int Apply(Pay command) => command.Amount;
    }

    public sealed class NewTill : IStateMachine<INewTillCommand>, IApply<PayIn, int>
    {
        public int Apply(PayIn command) => command.Amount;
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
