using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.Services;

/// <summary>Deployments that change the schema of a state on disk.</summary>
[Trait("Tier", "Quick")]
public sealed class StoreVersionSpec
{
    private static readonly ShopBuild Next = new(Version: 2);

    [Fact]
    public async Task Schema_must_stay_that_of_the_previous_build_until_the_deployment_is_finalized()
    {
        await using ShopCluster cluster = await ShopCluster.StartedAsync<Shop>(3);
        (int leader, int follower, int other) = await cluster.RolesAsync();
        await cluster.SellAsync(leader, 1);
        await cluster.RestartAsync(follower, Next);
        await cluster.SellAsync(follower, 1);
        await cluster.CompactAsync();
        string file = await StoreBackupSpec.BackUpAsync(cluster, follower, "during");

        await cluster.RestartAsync(follower, new ShopBuild());
        Assert.Equal(2, await cluster.SoldAsync(follower));
        await using (ShopCluster previous = await StoreBackupSpec.RestoreAsync(1, file))
        {
            Assert.Equal(2, await previous.SoldAsync(1));
        }

        foreach (int node in (int[])[follower, other, leader])
        {
            await cluster.RestartAsync(node, Next);
            await cluster.ElectAsync();
            await cluster.SellAsync(node, 1);
        }

        await FinalizeAsync(cluster);
        await cluster.Member(leader).UntilAsync(status => status.EffectiveVersion == 2);
        await cluster.SellAsync(leader, 1);
        foreach (int node in cluster.Running)
        {
            Assert.Equal(105, await Elections.RetryAsync(() => cluster.Shop(node).QueryAsync(new Tax())));
        }

        await cluster.RestartAsync(follower, new ShopBuild());
        StreamStatus tooLate = await cluster.Member(follower).UntilAsync(status => status.Health == StreamHealth.NeedsUpgrade);
        Assert.Contains("the state on disk needs a newer version", tooLate.HealthReason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Failed_migration_must_change_nothing_and_run_again_in_a_fixed_build()
    {
        await using ShopCluster cluster = await ShopCluster.StartedAsync<Shop>(1);
        await cluster.SellAsync(1, 1);
        await cluster.RestartAsync(1, Next with { FailsToMigrate = true });
        await cluster.SellAsync(1, 1);
        RepairAnswer refusal = await RaftStreams.Get(cluster.System(1)).FinalizeDeploymentAsync();
        StreamStatus failed = await cluster.Member(1).GetStatusAsync();
        Assert.Equal((RepairOutcome.Refused, StreamHealth.Degraded, true), (refusal.Outcome, failed.Health, failed.IsRollbackPossible));
        Assert.Contains("misspelled", failed.HealthReason, StringComparison.Ordinal);

        // The column cannot be added twice.
        await cluster.RestartAsync(1, Next);
        await FinalizeAsync(cluster);
        Assert.Equal(2, await Elections.RetryAsync(() => cluster.Shop(1).QueryAsync(new Tax())));
    }

    private static Task<RepairAnswer> FinalizeAsync(ShopCluster cluster) => Poll.UntilAsync(
        () => RaftStreams.Get(cluster.System(1)).FinalizeDeploymentAsync(), answer => answer.Outcome == RepairOutcome.Done);
}
