using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Hosting.Tests.Backup;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Internal.Operations.Continuous;
using RaftActors.Protocol;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Virtual;
using static RaftActors.Hosting.Tests.Backup.BackedUpBank;

namespace RaftActors.Hosting.Tests.WorstDay;

/// <summary>Nodes with backups return on earlier images of their disks. Each image has a balance of 2, and the backups have 5.</summary>
[Collection(VirtualTime.Name)]
public sealed class OldImageSpec
{
    private const string Alarm = "lacks entries that it had when it last wrote";

    [Theory]
    [InlineData(1, true)]
    [InlineData(3, true)]
    [InlineData(3, false)]
    public async Task A_cluster_on_old_images_must_not_serve_until_it_is_restored_as_the_status_says(int nodes, bool isShared)
    {
        await using BackedUpBank bank = await new BackedUpBank(nodes, isShared).StartAsync();
        await RewindAsync(bank, [.. bank.Hosts.Founders], pause: isShared ? 4 : 8);

        for (int start = 0; start < 2; start++)
        {
            await RestartAsync(bank);
            await AssertNobodyServesAsync(bank);
        }

        bank.RestoreFrom = bank.Folder;
        await RestoreAsync(bank);
        Assert.Equal(5, await bank.BalanceAsync());

        bank.Hosts.Log.Clear();
        await RestartAsync(bank);
        Assert.Equal(5, await bank.BalanceAsync());
        Assert.False(bank.Hosts.HasLogged(Alarm));
    }

    [Fact]
    public async Task A_single_node_must_name_the_remedies_refuse_stale_reads_and_remember_without_the_folder()
    {
        await using BackedUpBank bank = await new BackedUpBank(1).StartAsync();
        await RewindAsync(bank, [1]);
        await RestartAsync(bank);
        await bank.Hosts.StopAllAsync();
        Directory.Move(bank.Folder, $"{bank.Folder}.mount");

        await RestartAsync(bank);

        await AssertNobodyServesAsync(bank);
        Assert.Matches("old copy of its disk.*Raft:RestoreUntil.*Raft:AcceptLossUntil", (await bank.HealthAsync(1)).Description);
        ReadAnswer stale = await MemberOf(bank, 1).QueryAsync(default, ReadConsistency.Stale);
        Assert.Contains("old copy of its disk", Assert.IsType<ReadFailed>(stale).Reason, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task A_loss_must_be_accepted_on_purpose_and_only_once(int nodes)
    {
        await using BackedUpBank bank = await new BackedUpBank(nodes).StartAsync();
        await RewindAsync(bank, [.. bank.Hosts.Founders]);
        await RestartAsync(bank);

        bank.AcceptLossUntil = await AdviceAsync(bank, "AcceptLossUntil");
        await RestartAsync(bank);
        Assert.Equal(2, await bank.BalanceAsync());
        Assert.True(Epochs.IsAfterGap((await MemberOf(bank, 1).GetStatusAsync()).LastEntry.Index));
        await RestartAsync(bank);
        Assert.Equal(2, await bank.BalanceAsync());

        await RewindAsync(bank, [.. bank.Hosts.Founders]);
        await RestartAsync(bank);
        await AssertNobodyServesAsync(bank);
        await RestoreAsync(bank);
        Assert.Equal(7, await bank.BalanceAsync());
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(3, true)]
    [InlineData(3, false)]
    public async Task Disks_from_before_a_restore_must_not_serve_after_it(int nodes, bool isShared)
    {
        await using BackedUpBank bank = await new BackedUpBank(nodes, isShared).StartAsync();
        _ = await RestoreAndRewindAsync(bank);

        for (int start = 0; start < 2; start++)
        {
            await RestartAsync(bank);
            await AssertNobodyServesAsync(bank);
        }

        bank.RestoreFrom = bank.Folder;
        await RestoreAsync(bank);
        Assert.Equal(5, await bank.BalanceAsync());
    }

    [Fact]
    public async Task A_restore_that_is_undone_on_purpose_must_make_its_own_disks_the_old_ones()
    {
        await using BackedUpBank bank = await new BackedUpBank().StartAsync();
        Dictionary<int, MemoryDisk> restored = await RestoreAndRewindAsync(bank);
        await RestartAsync(bank);

        bank.AcceptLossUntil = await AdviceAsync(bank, "AcceptLossUntil");
        await RestartAsync(bank);
        Assert.Equal(12, (await bank.DepositAsync(10)).Balance);
        bank.AcceptLossUntil = null;
        await RestartAsync(bank);
        Assert.Equal(12, await bank.BalanceAsync());

        await bank.Hosts.StopAllAsync();
        Array.ForEach([.. restored], disk => bank.Hosts.Mount(disk.Key, disk.Value));
        await RestartAsync(bank);
        await AssertNobodyServesAsync(bank);
    }

    [Fact]
    public async Task A_node_that_was_down_while_a_restore_was_undone_must_catch_up_and_back_up_again()
    {
        await using BackedUpBank bank = await new BackedUpBank().StartAsync();
        _ = await RestoreAndRewindAsync(bank);
        bank.AcceptLossUntil = Text(DateTimeOffset.UtcNow);
        await Task.WhenAll(bank.Hosts.StartAsync(1), bank.Hosts.StartAsync(2));
        await WaitAsync(20);

        bank.AcceptLossUntil = null;
        await bank.Hosts.StartAsync(3);
        await WaitAsync(120);

        Assert.Equal(2, await bank.BalanceAsync());
        Assert.Equal(HealthStatus.Healthy, (await bank.HealthAsync(3)).Status);
    }

    [Fact]
    public async Task A_majority_on_disks_from_before_a_restore_must_be_told_to_use_the_current_ones()
    {
        await using BackedUpBank bank = await new BackedUpBank().StartAsync();
        Dictionary<int, MemoryDisk> restored = await RestoreAndRewindAsync(bank);
        bank.Hosts.Mount(3, restored[3]);

        await RestartAsync(bank);
        await Assert.ThrowsAnyAsync<RaftActorsException>(bank.BalanceAsync);
        Expect(await StatusAsync(bank), 10, "the data of nodes 1 and 2 is from before a restore");

        await bank.Hosts.StopAllAsync();
        Array.ForEach([1, 2], node => bank.Hosts.Mount(node, restored[node]));
        await bank.StartAsync();
        Assert.Equal(5, await bank.BalanceAsync());
    }

    [Fact]
    public async Task A_stream_that_was_added_after_a_restore_must_not_be_founded_on_a_disk_from_before_it()
    {
        await using BackedUpBank bank = await new BackedUpBank(1).StartAsync();
        bank.Streams = [Main, "added"];
        _ = await RestoreAndRewindAsync(bank);

        await RestartAsync(bank);

        RaftStream added = bank.Hosts.System(1).GetRaftStream("added");
        Assert.Equal(EntryId.Zero, (await added.GetStatusAsync()).LastEntry);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task No_leader_must_be_elected_while_the_other_holder_of_a_write_is_down(bool isShared)
    {
        await using BackedUpBank bank = await new BackedUpBank(3, isShared).StartAsync();
        await bank.DepositAsync(2);
        await WaitAsync(10);
        await bank.Hosts.StopAsync(3);
        await WaitAsync(10);
        MemoryDisk image = bank.Hosts.ImageOf(2);
        await bank.DepositAsync(3);
        await WaitAsync(8);
        await bank.KillAsync(losesDisks: false);
        bank.Hosts.Mount(2, image);

        await Task.WhenAll(bank.Hosts.StartAsync(2), bank.Hosts.StartAsync(3));
        await WaitAsync(60);
        await AssertNobodyServesAsync(bank);
        Assert.Matches("(?s)Problem: .*Start node 1", (await StatusAsync(bank)).Output);

        await bank.Hosts.StartAsync(1);
        await bank.Hosts.ReadyAsync();
        Assert.Equal(5, await bank.BalanceAsync());
    }

    [Fact]
    public async Task One_node_of_a_healthy_cluster_must_catch_up_and_vote_again_without_an_operator()
    {
        await using BackedUpBank bank = await new BackedUpBank().StartAsync();
        await bank.DepositAsync(2);
        await WaitAsync(10);
        StreamStatus before = await MemberOf(bank, 1).GetStatusAsync();
        int leader = (int)before.Leader.Value;
        int old = (leader % 3) + 1;
        MemoryDisk image = bank.Hosts.ImageOf(old);
        await bank.DepositAsync(3);
        await bank.DepositAsync(tenant: "ann");
        await WaitAsync(10);
        await bank.Hosts.StopAsync(old);
        bank.Hosts.Mount(old, image);

        await bank.Hosts.StartAsync(old);
        await bank.Hosts.ReadyAsync();
        await WaitAsync(60);

        Assert.True(bank.Hosts.HasLogged(Alarm));
        Assert.Equal(before.Term, (await MemberOf(bank, old).GetStatusAsync()).Term);
        Assert.DoesNotContain("Problem:", (await StatusAsync(bank)).Output, StringComparison.Ordinal);
        Assert.Null(DiskRecord.ReadKept(RaftStreams.Get(bank.Hosts.System(old)).Environment.StateDirectory));
        await bank.Hosts.StopAsync(leader);
        Assert.Equal(6, (await bank.DepositAsync()).Balance);
        Assert.Equal(2, (await bank.DepositAsync(tenant: "ann")).Balance);
        Assert.Single((await bank.ListAsync()).DistinctBy(period => (string?)period["history"]));
    }

    [Fact]
    public async Task A_stream_that_the_image_lacks_must_not_be_founded_again()
    {
        await using BackedUpBank bank = new(1) { Streams = ["first"] };
        await bank.Hosts.StartAllAsync();
        await WaitAsync(10);
        MemoryDisk image = bank.Hosts.ImageOf(1);
        bank.Streams = [Main, "first"];
        await RestartAsync(bank);
        await bank.DepositAsync(5);
        await bank.Hosts.StopAllAsync();
        bank.Hosts.Mount(1, image);

        await RestartAsync(bank);

        Assert.Equal(EntryId.Zero, (await MemberOf(bank, 1).GetStatusAsync()).LastEntry);
        await RestoreAsync(bank);
        Assert.Equal(5, await bank.BalanceAsync());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_tenant_that_the_image_of_its_only_node_lacks_must_not_be_founded_again(bool hasBackups)
    {
        await using BackedUpBank bank = new() { IsOn = hasBackups };
        bank.AddCatalog = services => services.AddRaftCatalog<Account, Deposit>("accounts", catalog => catalog.Replicas = 1);
        await bank.StartAsync();
        await WaitAsync(10);
        Dictionary<int, MemoryDisk> images = bank.Hosts.Founders.ToDictionary(node => node, bank.Hosts.ImageOf);
        await bank.DepositAsync(5, "ann");
        await WaitAsync(10);
        int holder = bank.Hosts.Founders.Single(node => RaftStreams.Get(bank.Hosts.System(node)).All.Any(s => !s.Definition.IsDeclared));
        await bank.Hosts.StopAsync(holder);
        bank.Hosts.Mount(holder, images[holder]);

        await bank.Hosts.StartAsync(holder);
        await WaitAsync(70);

        await Assert.ThrowsAnyAsync<RaftActorsException>(bank.TenantsAsync);
        Assert.Contains("No node that answers has a copy of accounts/ann", (await StatusAsync(bank)).Output, StringComparison.Ordinal);
        if (hasBackups)
        {
            await bank.RestoreAsync();
            Assert.Equal("ann=5", await bank.TenantsAsync());
        }
    }

    [Fact]
    public async Task A_tenant_with_less_data_must_not_serve_and_be_restored_beside_later_writes_of_other_streams()
    {
        await using BackedUpBank bank = await new BackedUpBank(1).StartAsync();
        await bank.DepositAsync(2, "ann");
        await WaitAsync(10);
        MemoryDisk image = bank.Hosts.ImageOf(1);
        await bank.DepositAsync(3, "ann");
        await WaitAsync(4);
        await bank.KillAsync(losesDisks: false);
        bank.Hosts.Mount(1, image);

        await RestartAsync(bank);
        await Assert.ThrowsAnyAsync<RaftActorsException>(bank.TenantsAsync);
        await bank.DepositAsync();

        await WaitAsync(1);
        await RestoreAsync(bank);
        Assert.Equal(("ann=5", 1), (await bank.TenantsAsync(), await bank.BalanceAsync()));
    }

    [Fact]
    public async Task A_folder_that_returns_after_the_start_must_stop_the_node_for_good()
    {
        await using BackedUpBank bank = await new BackedUpBank(1).StartAsync();
        await RewindAsync(bank, [1]);
        Directory.Move(bank.Folder, $"{bank.Folder}.mount");
        await RestartAsync(bank);
        Assert.Equal(12, (await bank.DepositAsync(10)).Balance);

        Directory.Move($"{bank.Folder}.mount", bank.Folder);
        await WaitAsync(20);
        await AssertNobodyServesAsync(bank);
        await RestartAsync(bank);
        await AssertNobodyServesAsync(bank);

        await RestoreAsync(bank);
        Assert.Equal(5, await bank.BalanceAsync());
    }

    [Fact]
    public async Task Kills_a_healed_disk_and_a_forced_recovery_must_raise_no_alarm()
    {
        await using BackedUpBank bank = await new BackedUpBank().StartAsync();
        await bank.DepositAsync(50);
        await bank.DepositAsync(tenant: "ann");
        await bank.KillAsync(losesDisks: false);
        await bank.StartAsync();

        await bank.Hosts.StopAsync(3);
        bank.Hosts.LoseDisk(3);
        await bank.Hosts.StartAsync(3);
        await bank.Hosts.ReadyAsync();
        await RestartAsync(bank);

        await bank.Hosts.StopAsync(1);
        await WaitAsync(10);
        await bank.DepositAsync(5);
        await bank.Hosts.StopAllAsync();
        await bank.Hosts.StartAsync(1);
        await WaitAsync(20);
        Assert.IsType<RecoveryForcedHere>(await MemberOf(bank, 1).ForceRecoveryAsync([new NodeId(1)], []));
        await bank.Hosts.StopAsync(1);
        await bank.Hosts.StartAsync(1);

        Assert.Equal(50, await bank.BalanceAsync());
        Assert.False(bank.Hosts.HasLogged(Alarm));
    }

    [Fact]
    public async Task A_stream_whose_data_was_deleted_on_purpose_must_be_founded_again()
    {
        await using BackedUpBank bank = await new BackedUpBank(1).StartAsync();
        await bank.DepositAsync(2);
        await WaitAsync(10);
        RaftStreams node = RaftStreams.Get(bank.Hosts.System(1));
        StreamId main = MemberOf(bank, 1).Id;
        await node.StopStreamAsync(main);
        await node.DeleteDataAsync(main, node.NodeId);
        await bank.KillAsync(losesDisks: false);

        await bank.StartAsync();

        Assert.Equal(0, await bank.BalanceAsync());
    }

    [Fact]
    public void The_record_that_0_8_0_keeps_must_be_read()
    {
        using TemporaryFolder state = new();
        File.WriteAllText(
            state.File("old-disk"),
            """
            {"started":1,"time":2,
             "streams":{"7":{"incarnation":3,"generation":4,"term":5,"index":6,"committed":8,"is_tenant":true}},"behind":[7]}
            """);

        DiskRecord kept = DiskRecord.ReadKept(state.Path)!;

        Assert.Equal((1, 2, 7u), (kept.Started, kept.Time, Assert.Single(kept.Behind)));
        Assert.Equal(new DiskRecord.Row(3, 4, 5, 6, 8, IsTenant: true), kept.Streams[7]);
    }

    private static RaftStream MemberOf(BackedUpBank bank, int node) =>
        RaftStreams.Get(bank.Hosts.System(node)).All.Single(stream => stream.Definition.Name == Main);

    /// <summary>Deposits 2, takes the images, deposits 3, kills all nodes after the pause, and mounts the images.</summary>
    private static async Task RewindAsync(BackedUpBank bank, int[] nodes, double pause = 4)
    {
        await bank.DepositAsync(2);
        await WaitAsync(10);
        Dictionary<int, MemoryDisk> images = nodes.ToDictionary(node => node, bank.Hosts.ImageOf);
        await bank.DepositAsync(3);
        await WaitAsync(pause);
        await bank.KillAsync(losesDisks: false);
        Array.ForEach(nodes, node => bank.Hosts.Mount(node, images[node]));
    }

    /// <summary>Deposits 2, restores that onto new disks, deposits 3, and mounts the former disks. Returns the restored ones.</summary>
    private static async Task<Dictionary<int, MemoryDisk>> RestoreAndRewindAsync(BackedUpBank bank)
    {
        await bank.DepositAsync(2);
        await WaitAsync(10);
        Dictionary<int, MemoryDisk> former = bank.Hosts.Founders.ToDictionary(node => node, bank.Hosts.ImageOf);
        await bank.RestoreAsync();
        await bank.DepositAsync(3);
        await WaitAsync(10);
        await bank.Hosts.StopAllAsync();
        Dictionary<int, MemoryDisk> restored = bank.Hosts.Founders.ToDictionary(node => node, bank.Hosts.ImageOf);
        Array.ForEach([.. former], disk => bank.Hosts.Mount(disk.Key, disk.Value));
        return restored;
    }

    /// <summary>Waits for longer than a node would take to write to the folder.</summary>
    private static async Task RestartAsync(BackedUpBank bank)
    {
        await bank.Hosts.StopAllAsync();
        await bank.Hosts.StartAllAsync();
        await WaitAsync(70);
    }

    /// <summary>Follows the status. A node moves only a write-ahead log aside by itself, which <see cref="OldDataSpec"/> has.</summary>
    private static async Task RestoreAsync(BackedUpBank bank)
    {
        bank.RestoreUntil = await AdviceAsync(bank, "RestoreUntil");
        await bank.Hosts.StopAllAsync();
        Array.ForEach([.. bank.Hosts.Founders], bank.Hosts.LoseDisk);
        await RestartAsync(bank);
    }

    private static async Task AssertNobodyServesAsync(BackedUpBank bank)
    {
        foreach (int node in bank.Hosts.Running)
        {
            Assert.True((await MemberOf(bank, node).GetStatusAsync()).Leader.IsNone);
            Assert.Equal(HealthStatus.Unhealthy, (await bank.HealthAsync(node)).Status);
        }

        await Assert.ThrowsAnyAsync<RaftActorsException>(bank.BalanceAsync);
    }

    private static Task<(int Code, string Output)> StatusAsync(BackedUpBank bank) =>
        bank.Hosts.RunToolAsync("status", "--nodes", string.Join(',', bank.Hosts.Founders.Select(bank.Hosts.Address)));

    /// <summary>The value that <c>raftactors status</c> proposes for an option.</summary>
    private static async Task<string> AdviceAsync(BackedUpBank bank, string option)
    {
        string output = (await StatusAsync(bank)).Output;
        Assert.True(output.Contains("started with less data than the backups have", StringComparison.Ordinal), output);
        return output.Split($"Raft__{option}=")[1].Split('\n', ' ')[0].Trim();
    }
}
