using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared.Virtual;
using RaftActors.Tests.Shared;
using static RaftActors.Hosting.Tests.Backup.BackedUpBank;

namespace RaftActors.Hosting.Tests.WorstDay;

/// <summary>An operator who does only what <c>raftactors status</c> says, while the nodes wait in <c>MigrateAsync</c>.</summary>
[Collection(VirtualTime.Name)]
public sealed class WaitingStartSpec
{
    private const string Customers = "SELECT group_concat(Customer, ' ') FROM Orders";

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_restarted_survivor_of_two_lost_disks_must_be_recovered_with_one_command(bool areOthersRunning)
    {
        await using Shop shop = await LoseTwoDisksAsync();
        await shop.BeginAsync(areOthersRunning ? [1, 2, 3] : [1]);
        Assert.False(shop.HasStarted(1));
        Assert.DoesNotMatch("build|deployment", (await shop.StatusAsync()).Output);

        await shop.FollowAsync("nodes 2 and 3.*no quorum.*nodes recover .*--id 2 --id 3.*May lose: acknowledged writes");

        await WaitAsync(10);
        Assert.Equal("anna", await shop.ReadAsync(Customers));
        Assert.All(await RaftStreams.Get(shop.Hosts.System(1)).GetStatusAsync(), status => Assert.True(status.IsReady, status.Name));
        Assert.Equal(5, await (await shop.Hosts.OpenAsync(1, "bob")).QueryAsync(new Balance()));
    }

    [Fact]
    public async Task A_survivor_that_still_runs_must_not_blame_the_build_of_nodes_that_wait()
    {
        await using Shop shop = await new Shop().StartAsync();
        await shop.Hosts.StopAsync(2, 3);
        Array.ForEach([2, 3], shop.Hosts.LoseDisk);

        await shop.BeginAsync(2, 3);

        Assert.DoesNotMatch("build|deployment", (await shop.StatusAsync()).Output);
        await shop.FollowAsync("has lost its data.*nodes recover");
        await shop.SqlAsync($"INSERT INTO Orders (Customer) VALUES ('anna')");
        Assert.Matches("(?s)node 1 is the only voter.*To add nodes 2 and 3 again", await shop.DiagnoseAsync());
        await shop.RejoinAsync(2, 3);

        await WaitAsync(60);
        Assert.Equal(("", "anna"), (await shop.DiagnoseAsync(), await shop.ReadAsync(Customers, 3)));
    }

    [Fact]
    public async Task One_lost_disk_must_need_no_command()
    {
        await using Shop shop = await new Shop().StartAsync();
        await shop.SqlAsync($"INSERT INTO Orders (Customer) VALUES ('anna')");
        await shop.Hosts.StopAsync(2);
        shop.Hosts.LoseDisk(2);

        await shop.BeginAsync(2);

        await WaitAsync(30);
        Assert.Equal(("", "anna"), (await shop.DiagnoseAsync(), await shop.ReadAsync(Customers, 2)));
    }

    [Fact]
    public async Task Without_healing_one_lost_disk_must_be_removed_and_added_again()
    {
        await using Shop shop = await new Shop { Heals = false }.StartAsync();
        await shop.Hosts.StopAsync(2);
        Assert.Matches("(?s)Node 2 does not answer. All streams still have a quorum.*Start node 2", await shop.DiagnoseAsync());
        shop.Hosts.LoseDisk(2);
        await shop.BeginAsync(2);

        await shop.FollowAsync("Node 2 has lost its data.*right volume.*members remove .*--id 2.*May lose: nothing");
        await shop.RejoinAsync(2);

        await WaitAsync(30);
        Assert.Equal("", await shop.DiagnoseAsync());
    }

    [Fact]
    public async Task Every_command_must_end_on_a_node_that_waits_and_never_just_ask_to_wait()
    {
        await using Shop shop = await LoseTwoDisksAsync();
        await shop.BeginAsync(1);
        (string node, string file) = ($"--node {shop.Hosts.Address(1)} --timeout 10", shop.Hosts.Folder.File("out"));
        string[] commands =
        [
            "nodes drain --id 2", "nodes replace --id 2 --with 4 --address localhost:1", "members remove --all-streams --id 2",
            $"backup --all-streams --out {file}.backup", $"sqlite export --stream shop --out {file}.db", "sql --stream shop SELECT(1)",
            "purge", "finalize", "snapshot --stream shop", "transfer --stream shop --to 2", "readonly off --stream shop",
            "skip --stream shop --index 3", "rebuild --stream shop", "snapshot --stream raft-locks",
        ];
        foreach (string command in commands)
        {
            (int code, string output) = await shop.ToolAsync($"{command} {node}");
            Assert.True(code is 0 or 1 or 2 or 7 && !output.Contains("Wait, or give", StringComparison.Ordinal), $"{command}: {output}");
        }

        Expect(await shop.ToolAsync($"nodes drain --id 2 {node}"), 1, "raftactors nodes recover --id 2 --id 3");
    }

    [Fact]
    public async Task Empty_disks_must_be_restored_with_the_setting()
    {
        await using Shop shop = await new Shop().StartAsync();
        await shop.SqlAsync($"INSERT INTO Orders (Customer) VALUES ('anna')");
        await WaitAsync(10);
        await shop.Hosts.StopAllAsync();
        Array.ForEach([1, 2, 3], shop.Hosts.LoseDisk);
        await shop.BeginAsync(1, 2);
        Assert.Matches("(?s)No node that answers has any data.*Start node 3", await shop.DiagnoseAsync());
        await shop.BeginAsync(3);

        string diagnosis = await shop.DiagnoseAsync();
        await shop.EndAsync(1, 2, 3);
        shop.RestoreUntil = diagnosis.Split("Raft__RestoreUntil=")[1].Split('\n')[0].Trim();
        await shop.StartAsync();

        Assert.Equal(("anna", ""), (await shop.ReadAsync(Customers), await shop.DiagnoseAsync()));
    }

    private static async Task<Shop> LoseTwoDisksAsync()
    {
        Shop shop = await new Shop().StartAsync();
        await shop.SqlAsync($"INSERT INTO Orders (Customer) VALUES ('anna')");
        await (await shop.Hosts.Catalog(1).CreateAsync("bob")).ProposeAsync(new Deposit(5));
        await WaitAsync(5);
        await shop.Hosts.StopAllAsync();
        Array.ForEach([2, 3], shop.Hosts.LoseDisk);
        return shop;
    }
}
