using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Internal.Operations.PointInTime;
using RaftActors.Tests.Shared;
using static RaftActors.Hosting.Tests.Backup.BackedUpBank;

namespace RaftActors.Hosting.Tests.Backup;

/// <summary>The ways in which a backup folder could lose a state without anybody noticing.</summary>
[Collection(VirtualTime.Name)]
public sealed class LostBackupSpec
{
    [Fact]
    public async Task Tenants_that_cannot_start_for_longer_than_the_retention_must_keep_their_backups()
    {
        await using BackedUpBank bank = await new BackedUpBank(retention: "20s").StartAsync();
        await bank.DepositAsync(30, "anna");
        StreamId anna = (await bank.Hosts.OpenAsync(1, "anna")).Id;
        await WaitAsync(10);
        Action<IServiceCollection> working = bank.AddCatalog;
        bank.AddCatalog = services => services.AddSingleton(new StrongBox<int>()).AddRaftCatalog<Unstartable, Deposit>("accounts");

        for (int start = 0; start < 2; start++)
        {
            await bank.Hosts.StopAllAsync();
            await bank.Hosts.StartAllAsync();
            await WaitAsync(100);
        }

        Expect(await bank.VerifyAsync(), 0);

        // No row of a running member names these files.
        await bank.KillAsync(losesDisks: true);
        string[] wholes = bank.Files($"{anna}-*.zst");
        Array.ForEach(wholes, path => File.Move(path, $"{path}.away"));
        Expect(await bank.VerifyAsync(), 1, "accounts/anna has no newest state");
        Array.ForEach(wholes, path => File.Move($"{path}.away", path));
        bank.AddCatalog = working;
        await bank.RestoreAsync();
        Assert.Equal("anna=30", await bank.TenantsAsync());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_restore_must_be_refused_if_an_earlier_file_had_a_stream_s_last_entries(bool isDeleted)
    {
        await using BackedUpBank bank = await new BackedUpBank(1).StartAsync();
        await bank.DepositAsync(2);
        await WaitAsync(5);
        await bank.DepositAsync(2);
        await WaitAsync(5);
        (_, string later) = await bank.DepositAsync(100, "busy");
        await bank.DepositAsync(900, "busy");
        await bank.KillAsync(losesDisks: true);
        History history = Assert.Single((await FolderIndex.ReadAsync([bank.Folder], false, null, default)).Histories);
        string file = history.Timelines.Single(stream => stream.Label == Main).Segments[^1].Slices[^1].Stored.Path;

        File.WriteAllBytes(file, []);
        if (isDeleted)
        {
            File.Delete(file);
        }

        string warning = $"{Path.GetFileName(file)} is {(isDeleted ? "missing" : "truncated")}";
        Expect(await bank.TryRestoreAsync(), 2, warning, "gap at .* in main", "Choose another time");
        Expect(await bank.TryRestoreAsync("--until", later), 2, warning, "gap at .* in main");
    }

    [Fact]
    public async Task The_times_of_a_node_that_has_caught_up_late_must_not_hide_those_of_the_others()
    {
        await using BackedUpBank bank = await new BackedUpBank(isShared: false, snapshotEvery: 10_000).StartAsync();
        await bank.DepositAsync(3);
        int leader = (int)(await bank.Hosts.System(1).GetRaftStream(Main).GetStatusAsync()).Leader.Value;
        await bank.Hosts.StopAsync(leader);
        (long balance, string moment) = await bank.DepositAsync(4);
        await bank.DepositAsync(200);
        await bank.Hosts.StartAsync(leader);
        await WaitAsync(20);

        await bank.RestoreAsync("--until", moment);

        Assert.Equal(balance, await bank.BalanceAsync());
    }

    [Fact]
    public async Task A_damaged_whole_backup_must_not_replace_the_files_before_it()
    {
        await using BackedUpBank bank = await new BackedUpBank(retention: "60s").StartAsync();
        (long balance, _) = await bank.DepositAsync(200);
        await WaitAsync(20);
        string newest = bank.Files($"{RaftStreamOptions.IdOf(Main)}-*").MaxBy(path => path[^40..])!;
        byte[] bytes = File.ReadAllBytes(newest);
        bytes[^20] ^= 1;

        // Without a quorum, the node that stays cannot replace the file.
        await bank.Hosts.StopAsync(2, 3);
        await WaitAsync(5);
        File.WriteAllBytes(newest, bytes);
        await WaitAsync(200);
        Array.ForEach([2, 3], bank.Hosts.LoseDisk);

        Assert.Contains("The restore does without it", await bank.RestoreAsync(), StringComparison.Ordinal);
        Assert.Equal(balance, await bank.BalanceAsync());
    }

    [Fact]
    public async Task Deleting_the_folder_of_a_stopped_node_must_cause_new_whole_backups()
    {
        await using BackedUpBank bank = await new BackedUpBank().StartAsync();
        (long balance, _) = await bank.DepositAsync(30);
        await WaitAsync(10);
        int leader = (int)(await bank.Hosts.System(1).GetRaftStream(Main).GetStatusAsync()).Leader.Value;
        await bank.Hosts.StopAsync(leader);
        await WaitAsync(10);

        Directory.Delete(Directory.GetDirectories(bank.Folder, $"node-{leader}-*").Single(), recursive: true);
        await WaitAsync(30);

        Assert.True(bank.Hosts.HasLogged("has lost files"));
        bank.Hosts.LoseDisk(leader);
        await bank.RestoreAsync();
        Assert.Equal(balance, await bank.BalanceAsync());
    }

    [Fact]
    public async Task A_node_that_restarts_without_its_mount_must_not_back_up_to_its_own_disk()
    {
        await using BackedUpBank bank = await new BackedUpBank(1).StartAsync();
        await bank.DepositAsync(3);
        await bank.Hosts.StopAllAsync();
        Directory.Move(bank.Folder, $"{bank.Folder}.away");

        await bank.Hosts.StartAllAsync();
        await WaitAsync(20);

        HealthReportEntry health = await bank.HealthAsync(1);
        Assert.Equal(HealthStatus.Degraded, health.Status);
        Assert.Contains("the folder is gone", health.Description, StringComparison.Ordinal);
        Assert.False(Directory.Exists(bank.Folder));
        Directory.Move($"{bank.Folder}.away", bank.Folder);
        await bank.Hosts.ReadyAsync();
    }

    [Fact]
    public async Task A_restore_from_the_folder_above_those_of_the_nodes_must_hold_each_one_s_retention()
    {
        await using BackedUpBank bank = await new BackedUpBank(isShared: false).StartAsync();
        await bank.DepositAsync(80);

        await using FolderRestore restore = await FolderRestore.OpenAsync([bank.Folder], new(), bank.Now, null, default);

        Assert.Equal(["1", "2", "3"], bank.Files("*.hold").Select(path => new FileInfo(path).Directory!.Name).Order());
    }

    /// <summary>Only the first instance, from which the catalog learns its build, can be created.</summary>
    private sealed class Unstartable : IStateMachine<Deposit>, IApply<Deposit, long>, IAnswer<Balance, long>, ISnapshotOf<long>
    {
        public Unstartable(StrongBox<int> instances) => ArgumentOutOfRangeException.ThrowIfGreaterThan(++instances.Value, 1);

        public long Apply(Deposit command) => 0;

        public long Answer(Balance query) => 0;

        public long Save() => 0;

        public void Load(long state)
        {
        }
    }
}
