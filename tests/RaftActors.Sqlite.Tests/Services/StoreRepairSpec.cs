using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Sqlite.Tests.Services;

/// <summary>Skipping entries, divergence, rebuilds and forced recovery of a state on disk.</summary>
[Trait("Tier", "Quick")]
public sealed partial class StoreRepairSpec
{
    [Fact]
    public async Task Skip_must_undo_the_poison_and_keep_the_commands_of_its_batch()
    {
        await using ShopCluster cluster = await ShopCluster.StartedAsync<Shop>(1, "stop-on-exception = on");
        await cluster.SellAsync(1, 1);
        Propose(cluster, 1, new Sell(10), new Sell(100), new Sell(1000), new Poison());
        LogIndex entry = await FailedEntryAsync(cluster);

        // Nothing of the failed transaction is committed, so a restart meets the same entry.
        await cluster.RestartAsync(1);
        Assert.Equal(entry, await FailedEntryAsync(cluster));
        await Poll.UntilAsync(() => cluster.Member(1).SkipEntryAsync(entry, confirm: true), answer => answer.Outcome == RepairOutcome.Done);
        await cluster.Member(1).UntilAsync(status => status.IsReady);
        Assert.Equal(1111, await cluster.SoldAsync(1));

        await cluster.RestartAsync(1);
        Assert.Equal(1111, await cluster.SoldAsync(1));
    }

    [Fact]
    [Trait("Tier", "Full")]
    public async Task Skip_of_all_must_keep_nothing_of_its_trial()
    {
        await using ShopCluster cluster = await ShopCluster.StartedAsync<Shop>(3, "stop-on-exception = on");
        (int leader, int follower, int other) = await cluster.RolesAsync();

        // All are in the log before any is applied.
        await cluster.SellAsync(leader, 1);
        await cluster.StopAsync(other);
        await cluster.Member(leader).PauseReplicationAsync(new NodeId((uint)follower), TimeSpan.FromMinutes(1));
        LogIndex before = (await cluster.Member(leader).GetStatusAsync()).LastEntry.Index;
        Propose(cluster, leader, new Sell(10), new Poison(), new Sell(100), new Poison(), new Sell(1000));
        await cluster.Member(leader).UntilAsync(status => status.LastEntry.Index >= before + 5);
        await cluster.Member(leader).PauseReplicationAsync(new NodeId((uint)follower), TimeSpan.Zero);
        await cluster.StartAsync(other);

        string[] skip = ["skip", "--stream", ShopCluster.Stream, "--index", $"{await FailedEntryAsync(cluster)}", "--all"];
        ProcessResult preview = await Poll.UntilAsync(() => cluster.RunToolAsync(leader, skip), result => result.Is(1, "skip 2 entries"));
        string words = (string)JsonNode.Parse(preview.Output)!["confirm"]!;
        await Poll.UntilAsync(() => cluster.RunToolAsync(leader, [.. skip, "--confirm", words]), result => result.Code == 0);
        await cluster.ElectAsync();
        Assert.All(await Task.WhenAll(cluster.Running.Select(cluster.SoldAsync)), sold => Assert.Equal(1111, sold));
    }

    [Fact]
    [Trait("Tier", "Full")]
    public async Task Diverged_member_must_be_found_and_rebuilt_although_the_copy_outlasts_the_tool()
    {
        await using ShopCluster cluster = await ShopCluster.StartedAsync<SlowShop>(3, "state-check-interval = 100ms");
        (int leader, int odd, _) = await cluster.RolesAsync();
        await cluster.RestartAsync(odd, new ShopBuild(Skew: 1));
        await cluster.SellAsync(leader, 5);
        await cluster.Member(odd).UntilAsync(status => status.Health == StreamHealth.Diverged);

        // A restart applies nothing again, so it does not repair the state.
        await cluster.RestartAsync(odd, new ShopBuild());
        await cluster.Member(odd).UntilAsync(status => status is { Health: StreamHealth.Diverged, Leader.IsNone: false });
        cluster.Disk(leader).Hold();
        StreamId stream = cluster.Member(odd).Id;
        await Poll.UntilAsync(
            () => cluster.RunToolAsync(odd, "rebuild", "--stream", $"{stream}", "--timeout", "1"),
            result => result.Is(1, "continues") || result.Is(1, "already being rebuilt"));
        await Poll.UntilAsync(() => cluster.Disk(leader).Copies == 1);
        await cluster.SellAsync(leader, 10);
        cluster.Disk(leader).Release();

        await cluster.Member(odd).UntilAsync(status => status.IsReady);
        Assert.Equal(15, await cluster.SoldAsync(odd));
        Assert.Equal(HealthStatus.Healthy, await cluster.HealthAsync(odd, "ready"));
    }

    [Fact]
    [Trait("Tier", "Full")]
    public async Task Forced_recovery_must_keep_the_store_and_give_it_to_new_members()
    {
        await using ShopCluster cluster = await ShopCluster.StartedAsync<Shop>(3);
        (int leader, int survivor, int other) = await cluster.RolesAsync();
        long id = await cluster.Shop(survivor).ProposeOnceAsync("order-1", new Sell(1));
        await cluster.CompactAsync();
        await cluster.StopAsync(other);
        await cluster.StopAsync(leader);
        await cluster.RestartAsync(survivor);

        await Poll.UntilAsync(
            () => cluster.Member(survivor).ForceRecoveryAsync([new NodeId((uint)survivor)]), answer => answer is RecoveryForcedHere);
        await cluster.SellAsync(survivor, 10);
        await cluster.RestartAsync(survivor);
        await cluster.StartAsync(4);
        await cluster.Member(survivor).UntilAsync(status => status.IsReady);
        Assert.IsType<MembershipCommitted>(await cluster.Member(survivor).AddMemberAsync(cluster.Voter(4)));
        await cluster.SoldAsync(4);
        await cluster.RestartAsync(4);

        Assert.Equal(11, await cluster.SoldAsync(4));
        Assert.Equal(id, await cluster.Shop(4).ProposeOnceAsync("order-1", new Sell(1)));
        Assert.False(cluster.HasLogged("another history"));
    }

    private static void Propose(ShopCluster cluster, int node, params IShopCommand[] commands)
    {
        foreach (IShopCommand command in commands)
        {
            // Whether a command next to the poison is answered is left open.
            _ = cluster.Shop(node).ProposeAsync(command).ContinueWith(static answer => answer.Exception, TaskScheduler.Default);
        }
    }

    private static async Task<LogIndex> FailedEntryAsync(ShopCluster cluster)
    {
        StreamStatus[] all =
            await Task.WhenAll(cluster.Running.Select(node => cluster.Member(node).UntilAsync(s => s.Health == StreamHealth.Failed)));
        return new LogIndex(long.Parse(FailedEntry().Match(all[0].HealthReason!).Groups[1].Value, CultureInfo.InvariantCulture));
    }

    [GeneratedRegex(@"applying the entries (\d+) to \1 failed")]
    private static partial Regex FailedEntry();
}
