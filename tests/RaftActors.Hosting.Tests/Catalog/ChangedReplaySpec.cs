using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Catalog;

/// <summary>A rollout that waits for readiness, of a build that gives the old entries of one idle tenant other results.</summary>
[Collection(VirtualTime.Name)]
public sealed class ChangedReplaySpec
{
    private const int Tenants = 6;

    private readonly Dictionary<int, (long Cap, int Revision)> _deployed = [];

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public async Task Rollout_must_stop_at_the_first_node_with_that_tenant_until_it_is_rolled_back_or_accepted(int nodes)
    {
        await using VirtualHosts cluster = Cluster(nodes);
        await cluster.StartAllAsync();
        await cluster.FillAsync(Tenants);
        await cluster.ReadyAsync();
        int first = (int)(await cluster.OpenAsync(1, $"a{Tenants}")).Nodes[0].Value;
        await Task.Delay(TimeSpan.FromSeconds(3));

        await DeployAsync(cluster, first, Tenants - 1);
        for (int probe = 0; probe < 100; probe++)
        {
            Assert.Equal(HealthStatus.Unhealthy, (await cluster.ReadinessAsync(first)).Status);
            await Task.Delay(TimeSpan.FromMilliseconds(probe * 3));
        }

        string reason = (await cluster.ReadinessAsync(first)).Entries["raft-ready"].Description!;
        Assert.Contains($"accounts/a{Tenants}: replaying the log has not led to the state", reason, StringComparison.Ordinal);
        await DeployAsync(cluster, first, Tenants);
        await cluster.ReadyAsync();
        Assert.Equal(Tenants, await cluster.BalanceAsync(first, $"a{Tenants}"));

        foreach (int node in Enumerable.Range(1, nodes))
        {
            await DeployAsync(cluster, node, Tenants - 1, revision: 1);
            await cluster.ReadyAsync();
        }

        Assert.Equal(Tenants - 1, await cluster.BalanceAsync(first, $"a{Tenants}"));
    }

    [Fact]
    public async Task Build_that_was_outvoted_for_entries_after_the_checkpoint_must_not_be_ready_at_its_second_start()
    {
        await using VirtualHosts cluster = Cluster(3);
        await cluster.StartAllAsync();
        await cluster.ReadyAsync();
        await cluster.FillAsync(1);
        await cluster.StopAsync(3);
        await (await cluster.OpenAsync(1, "a1")).ProposeAsync(new Deposit(Tenants));

        for (int start = 0; start < 2; start++)
        {
            await DeployAsync(cluster, 3, Tenants - 1);
            await Task.Delay(TimeSpan.FromSeconds(10));
            HealthReportEntry ready = (await cluster.ReadinessAsync(3)).Entries["raft-ready"];
            Assert.Equal(HealthStatus.Unhealthy, ready.Status);
            Assert.Contains("from the majority's", ready.Description, StringComparison.Ordinal);
        }

        await DeployAsync(cluster, 3, Tenants);
        await cluster.ReadyAsync();
    }

    private VirtualHosts Cluster(int nodes) =>
        new(nodes, builder =>
        {
            int node = int.Parse(builder.Configuration["Raft:NodeId"]!, CultureInfo.InvariantCulture);
            (long cap, int revision) = _deployed.GetValueOrDefault(node, (Tenants, 0));
            builder.Configuration["Raft:Hocon"] += $"\nraft-actors.stream-defaults.history-revision = {revision}";
            builder.Services.AddSingleton(new Limit(cap));
            if (cap == Tenants)
            {
                builder.Services.AddRaftCatalog<CappedAccount, Deposit>("accounts");
            }
            else
            {
                builder.Services.AddRaftCatalog<Edited.CappedAccount, Deposit>("accounts");
            }
        })
        {
            Timeouts = HostCluster.QuickElections,
        };

    private async Task DeployAsync(VirtualHosts cluster, int node, long cap, int revision = 0)
    {
        _deployed[node] = (cap, revision);
        await cluster.StopAsync([.. cluster.Running.Intersect([node])]);
        await cluster.StartAsync(node);
    }

    public sealed record Limit(long Cap);

    public class CappedAccount(Limit limit)
        : IStateMachine<Deposit>, IApply<Deposit, long>, IAnswer<Balance, long>, ISnapshotOf<long>
    {
        private long _balance;

        public long Apply(Deposit command) => _balance += Math.Min(command.Amount, limit.Cap);

        public long Answer(Balance query) => _balance;

        public long Save() => _balance;

        public void Load(long state) => _balance = state;
    }

    /// <summary>The same class in another build.</summary>
    public static class Edited
    {
        public sealed class CappedAccount(Limit limit) : ChangedReplaySpec.CappedAccount(limit);
    }
}
