using Dapper;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.Services;

/// <summary>A migration that stays in one SQL statement, with real threads, files and time.</summary>
[Trait("Tier", "Extended")]
public sealed class LongMigrationSpec
{
    [Fact]
    public async Task Endless_statement_must_let_all_members_answer_reads_and_be_interrupted_by_a_rollback()
    {
        await using ShopCluster cluster = ShopCluster.Of<EndlessShop>(3, "election-timeout-min = 1s, election-timeout-max = 2s");
        await cluster.StartAllAsync();
        await cluster.SellAsync(1, 7);
        foreach (int node in cluster.Running.ToArray())
        {
            await cluster.RestartAsync(node, new ShopBuild(Version: 2));
            await cluster.SoldAsync(node);
        }

        await Poll.UntilAsync(
            () => RaftStreams.Get(cluster.System(1)).FinalizeDeploymentAsync(TimeSpan.FromSeconds(3)),
            answer => answer.Reason.Contains("has been migrating", StringComparison.Ordinal));

        foreach (int node in cluster.Running)
        {
            Assert.All(await Task.WhenAll(Enumerable.Range(0, 200).Select(_ => cluster.SoldAsync(node))), sold => Assert.Equal(7, sold));
            StreamStatus status = await cluster.Member(node).GetStatusAsync();
            Assert.Equal((StreamHealth.Degraded, 1), (status.Health, status.EffectiveVersion));
            Assert.Contains("has been running for", status.HealthReason, StringComparison.Ordinal);
        }

        await cluster.RestartAsync(3, new ShopBuild());

        await cluster.SellAsync(1, 1);
        foreach (int node in cluster.Running)
        {
            Assert.Equal(8, await cluster.SoldAsync(node));
        }
    }

    internal sealed class EndlessShop(ShopBuild build) : Shop(build)
    {
        public override void OnVersionRaised(int previous, int current)
        {
            base.OnVersionRaised(previous, current);
            if (current == 2)
            {
                Connection.Execute("""
                    UPDATE sales SET amount = 0;
                    UPDATE sales SET tax = (WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n);
                    """);
            }
        }
    }
}
