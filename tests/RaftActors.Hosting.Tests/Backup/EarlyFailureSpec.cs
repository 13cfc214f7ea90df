using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Internal.Operations.PointInTime;
using RaftActors.Tests.Shared;
using static RaftActors.Hosting.Tests.Backup.BackedUpBank;

namespace RaftActors.Hosting.Tests.Backup;

/// <summary>The folder of a node that dies within seconds of its first backup must not look like that of another cluster.</summary>
[Collection(VirtualTime.Name)]
public sealed class EarlyFailureSpec
{
    [Theory]
    [InlineData(0, true)]
    [InlineData(1.2, true)]
    [InlineData(2.5, true)]
    [InlineData(1.2, false)]
    public async Task Nodes_that_die_just_after_their_first_files_must_continue_their_folders(double seconds, bool isShared)
    {
        await using BackedUpBank bank = await new BackedUpBank(isShared: isShared).StartAsync();
        await bank.DepositAsync(1, "anna");
        await Poll.UntilAsync(() => Directory.Exists(bank.Folder) && bank.Files("*.raftlog").Length >= 3);
        await WaitAsync(seconds);
        await bank.KillAsync(losesDisks: false);
        await WaitAsync(5);
        await bank.StartAsync();
        await bank.DepositAsync(5);
        await WaitAsync(15);

        Assert.Equal(3, Directory.GetDirectories(bank.Folder, "node-*", SearchOption.AllDirectories).Length);
        await AssertOneClusterAsync(bank);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_only_folder_with_entries_must_be_recognized_although_its_node_has_lost_its_disk(bool allDie)
    {
        await using BackedUpBank bank = await new BackedUpBank { AddCatalog = _ => { } }.StartAsync();
        int leader = (int)(await bank.Hosts.Stream(1, Main).GetStatusAsync()).Leader.Value;
        await Poll.UntilAsync(async () => (await bank.Hosts.Stream(leader, Main).GetStatusAsync()).BackedUpIndex > 0);
        if (allDie)
        {
            await bank.KillAsync(losesDisks: false);
            bank.Hosts.LoseDisk(leader);
            await WaitAsync(5);
            await bank.Hosts.StartAllAsync();
        }
        else
        {
            await bank.Hosts.StopAsync(leader);
            bank.Hosts.LoseDisk(leader);
            await bank.Hosts.StartAsync(leader);
        }

        await bank.Hosts.ReadyAsync();
        await bank.DepositAsync(5);
        await WaitAsync(15);

        await AssertOneClusterAsync(bank);
    }

    [Fact]
    public async Task A_purge_must_not_name_the_folder_of_a_lost_disk_that_has_saved_nothing()
    {
        await using BackedUpBank bank = await new BackedUpBank(isShared: false) { AddCatalog = _ => { } }.StartAsync();
        int follower = (await bank.Hosts.Stream(1, Main).GetStatusAsync()).Role == Role.Leader ? 2 : 1;
        await Poll.UntilAsync(() => Directory.Exists(bank.Folder) && bank.Files("*.raftlog").Length >= 3);
        await bank.KillAsync(losesDisks: false);
        bank.Hosts.LoseDisk(follower);
        await bank.StartAsync();
        await bank.DepositAsync(5);
        await WaitAsync(15);

        await AssertOneClusterAsync(bank);
    }

    /// <summary>A restore must find one history, and a purge no backups that never expire.</summary>
    private static async Task AssertOneClusterAsync(BackedUpBank bank)
    {
        Assert.Single((await FolderIndex.ReadAsync([bank.Folder], false, null, CancellationToken.None)).Histories);
        (_, string output) = await bank.Hosts.RunToolAsync(
            "purge", "--node", bank.Hosts.Address(1), "--system", HostCluster.SystemName, "--confirm", "purge deleted data");
        Assert.Contains("the backup folder", output, StringComparison.Ordinal);
        Assert.DoesNotContain("another cluster", output, StringComparison.Ordinal);
    }
}
