using RaftActors.Hosting.Tests.Backup;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Virtual;
using static RaftActors.Hosting.Tests.Backup.BackedUpBank;

namespace RaftActors.Hosting.Tests.WorstDay;

/// <summary>Each node's disk was replaced in turn, and then all three start on their former disks.</summary>
[Collection(VirtualTime.Name)]
public sealed class OldDisksSpec
{
    [Fact]
    public async Task No_node_must_be_told_to_empty_its_disk_and_the_newer_backups_must_be_restored()
    {
        await using BackedUpBank bank = await new BackedUpBank().StartAsync();
        Dictionary<int, MemoryDisk> former = [];
        foreach (int node in bank.Hosts.Founders)
        {
            await bank.DepositAsync(3);
            former[node] = bank.Hosts.MachineOf(node).Disk;
            await bank.Hosts.StopAsync(node);
            bank.Hosts.LoseDisk(node);
            await bank.Hosts.StartAsync(node);
            await bank.Hosts.ReadyAsync();
            await WaitAsync(10);
        }

        await bank.DepositAsync(3);
        await bank.Hosts.StopAllAsync();
        Array.ForEach([.. former], disk => bank.Hosts.Mount(disk.Key, disk.Value));
        await bank.Hosts.StartAllAsync();
        await WaitAsync(30);

        (int Code, string Output) status =
            await bank.Hosts.RunToolAsync("status", "--nodes", string.Join(',', bank.Hosts.Founders.Select(bank.Hosts.Address)));
        Expect(status, 10, "Problem: .*disk that has been replaced", "The backups are newer");
        Assert.DoesNotMatch("members remove|[Ee]mpty its|on an empty one", status.Output);

        await bank.Hosts.StopAllAsync();
        bank.RestoreUntil = status.Output.Split("Raft__RestoreUntil=")[1].Split('\n')[0].Trim();
        Array.ForEach([.. former.Keys], bank.Hosts.LoseDisk);
        await bank.StartAsync();
        Assert.Equal(12, await bank.BalanceAsync());
    }
}
