using RaftActors.FaultInjection.Tests.Upgrades;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;
using static RaftActors.FaultInjection.Tests.Wallets.WalletNodes;

namespace RaftActors.FaultInjection.Tests.Wallets;

/// <summary><c>WithRaftCluster</c> under faults of real processes. The failover benchmark has the times.</summary>
public sealed class WalletFaultsSpec(ITestOutputHelper output)
{
    private const string Founding = "forming a new cluster";

    [Fact]
    public async Task A_restarted_node_must_not_wait_for_the_leases_of_its_predecessor_or_for_the_resolver()
    {
        using WalletNodes nodes = new(output)
        {
            Hocon = "akka.coordination.lease.raft.heartbeat-timeout = 200s, akka.cluster.split-brain-resolver.stable-after = 1h",
        };
        await nodes.StartAsync(Voters);
        await nodes.DepositAsync(1, mayFail: true);
        int oldest = nodes.Oldest();

        await nodes.KillAsync(oldest);
        await nodes.StartAsync(oldest);

        await nodes.DepositAsync(oldest, mayFail: true);
        Assert.Equal((1, 0), (nodes.CountLogged(Founding), nodes.CountLogged("has stopped renewing")));
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task No_request_must_fail_in_a_pause_a_rolling_restart_or_the_death_of_the_oldest_node()
    {
        using WalletNodes nodes = new(output) { Hocon = "akka.cluster.sharding.rebalance-interval = 1h" };
        await nodes.StartAsync(Voters);
        await nodes.DepositAsync(1);
        int shardStarts = nodes.CountLogged("Acquiring lease");

        nodes[nodes.Oldest()].Signal("STOP");
        await Task.Delay(TimeSpan.FromSeconds(5));
        nodes[nodes.Oldest()].Signal("CONT");
        await Task.Delay(TimeSpan.FromSeconds(10));
        await nodes.DepositAsync(nodes.Oldest());
        Assert.NotEqual(0, shardStarts);
        Assert.Equal((shardStarts, 0), (nodes.CountLogged("Acquiring lease"), nodes.CountLogged("as [Down]")));

        await nodes.RollAsync();

        int oldest = nodes.Oldest();
        await nodes.KillAsync(oldest);
        await nodes.DepositAsync((oldest % 3) + 1);
        Assert.Equal(1, nodes.CountLogged(Founding));
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Two_of_three_killed_voters_must_rejoin_a_surviving_node_and_found_a_cluster_when_none_survives()
    {
        using WalletNodes nodes = new(output);
        await nodes.StartAsync(1, 2, 3, 4);
        await nodes.DepositAsync(4);

        await nodes.KillAsync(Voters);
        await nodes.StartAsync(2, 3);
        await nodes.DepositAsync(4, mayFail: true);

        int foundings = nodes.CountLogged(Founding);
        await nodes.KillAsync(2, 3, 4);
        await nodes.StartAsync(2, 3);
        await nodes.DepositAsync(3);
        Assert.Equal((1, 2), (foundings, nodes.CountLogged(Founding)));
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task An_empty_disk_must_heal_and_prove_nothing_about_the_leases_of_its_predecessor()
    {
        using WalletNodes nodes = new(output) { Hocon = "raft-actors.stream-defaults.heal-empty-disks = on" };
        await nodes.StartAsync(Voters);
        await nodes.DepositAsync(1);
        int emptied = nodes.Oldest();

        await nodes.KillAsync(emptied);
        Directory.Delete(nodes.DataOf(emptied), recursive: true);
        await nodes.StartAsync(emptied);
        await nodes.DepositAsync(emptied);
        Assert.Equal((1, 1), (nodes.CountLogged(Founding), nodes.CountLogged("has stopped renewing")));

        // From here on, the quorum needs its vote.
        await nodes.KillAsync(nodes.Oldest());
        await nodes.DepositAsync(emptied);
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task A_voter_that_has_replaced_another_must_count_although_no_other_node_lists_it()
    {
        using WalletNodes nodes = new(output);
        await nodes.StartAsync(Voters);
        await nodes.DepositAsync(1);
        await nodes.KillAsync(3);
        nodes.Start(4, nodes.Application(4, nodes.Program, [.. nodes.RaftArguments(4, [1, 2, 3, 4]), "--Raft:Join=true"]));
        await nodes.GetAsync(4, "/health/live");
        string[] replace = ["nodes", "replace", "--node", nodes.AddressOf(1), "--id", "3", "--with", "4", "--address", nodes.AddressOf(4)];
        string tool = Path.Combine(EarlierVersion.OutputOf("RaftActors.Node"), "RaftActors.Node.dll");
        (await TestProgram.Dotnet(tool, replace).RunAsync()).MustBe(0);
        await nodes.DepositAsync(4, mayFail: true);

        await nodes.KillAsync(1, 2);
        await nodes.StartAsync(1);

        await nodes.DepositAsync(1, mayFail: true);
        await nodes.DepositAsync(4);
        Assert.Equal(1, nodes.CountLogged(Founding));
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task The_tutorial_of_the_latest_release_must_roll_to_this_one_and_back_in_one_cluster()
    {
        // A finalized upgrade could not be rolled back.
        using WalletNodes nodes = new(output) { Hocon = "raft-actors.finalize = manual" };
        (string today, string earlier) = (nodes.Program, await EarlierVersion.Latest.BuildAsync(Project));
        nodes.Program = earlier;
        await nodes.StartAsync(Voters);
        foreach (int node in Voters)
        {
            await nodes.DepositAsync(node, mayFail: true);
        }

        foreach (string program in (string[])[today, earlier])
        {
            nodes.Program = program;
            await nodes.RollAsync(mayFail: true);
        }

        Assert.Equal((1, 0), (nodes.CountLogged(Founding), nodes.CountLogged("downs itself")));
    }
}
