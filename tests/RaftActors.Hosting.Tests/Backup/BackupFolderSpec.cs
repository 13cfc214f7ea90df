using System.Text.Json.Nodes;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Coordination;
using RaftActors.Determinism;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Internal.Diagnostics.Resources;
using RaftActors.Internal.Operations.Backup;
using RaftActors.Internal.Operations.PointInTime;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Virtual;
using static RaftActors.Hosting.Tests.Backup.BackedUpBank;

namespace RaftActors.Hosting.Tests.Backup;

/// <summary>What the nodes write to a backup folder and delete from it, and what they do when it fails.</summary>
[Collection(VirtualTime.Name)]
public sealed class BackupFolderSpec
{
    [Fact]
    public async Task A_shared_folder_must_get_each_entry_once_in_private_files_that_never_change()
    {
        await using BackedUpBank bank = await new BackedUpBank().StartAsync();
        await bank.DepositAsync(100);
        Dictionary<string, byte[]> earlier = bank.Files("*.raftlog").ToDictionary(path => path, File.ReadAllBytes);
        await bank.DepositAsync(200);
        await WaitAsync(10);

        History history = Assert.Single((await FolderIndex.ReadAsync([bank.Folder], false, null, default)).Histories);
        StoredRun[] runs =
            [.. history.Nodes.SelectMany(node => node.Streams.Values).Where(s => s.Row!.Name == Main).SelectMany(stream => stream.Runs)];
        Assert.Equal(runs.Max(stored => stored.Run.Last), runs.Sum(stored => stored.Run.Last - stored.Run.After));
        Assert.InRange(runs.Sum(stored => stored.Run.Length), 1, runs.Sum(stored => stored.Run.Size) / 2);
        Assert.All(earlier, file => Assert.Equal(file.Value, File.ReadAllBytes(file.Key)));
        Assert.All(
            Directory.GetFileSystemEntries(bank.Folder, "*", SearchOption.AllDirectories).Append(bank.Folder),
            path => Assert.True(OperatingSystem.IsWindows() || (int)File.GetUnixFileMode(path) % 64 == 0, path));
    }

    [Fact]
    public async Task Idle_tenants_must_cost_one_small_file_a_minute_on_each_node()
    {
        await using BackedUpBank bank = await new BackedUpBank().StartAsync();
        await bank.Hosts.FillAsync(30);
        await WaitAsync(130);
        string[] before = bank.Files("*");

        await WaitAsync(300);

        string[] added = [.. bank.Files("*").Except(before)];
        Assert.InRange(added.Length, 12, 15);
        Assert.All(added, path => Assert.InRange(new FileInfo(path).Length, 1, 300));
    }

    [Theory]
    [InlineData("gone", "the folder is gone")]
    [InlineData("hung", "has not answered for")]
    [InlineData("failing", "could not be made durable")]
    public async Task A_short_outage_of_the_folder_must_degrade_health_and_leave_no_gap(string fault, string reason)
    {
        await using BackedUpBank bank = await new BackedUpBank().StartAsync();
        await bank.DepositAsync(50);
        Action repair = Break(bank, fault);

        (long balance, string moment) = await bank.DepositAsync(200);
        await bank.DepositAsync(100);

        HealthReportEntry health = await bank.HealthAsync(1);
        Assert.Equal(HealthStatus.Degraded, health.Status);
        Assert.Contains(reason, health.Description, StringComparison.Ordinal);
        Assert.InRange(bank.AgeOf(1).TotalSeconds, 20, 40);
        repair();
        await bank.Hosts.ReadyAsync();
        await WaitAsync(10);
        Assert.Equal(TimeSpan.Zero, bank.AgeOf(1));
        Expect(await bank.VerifyAsync(), 0);
        await bank.RestoreAsync("--until", moment);
        Assert.Equal(balance, await bank.BalanceAsync());
    }

    [Fact]
    public async Task A_long_outage_must_release_the_log_and_leave_a_gap_that_a_restore_refuses()
    {
        await using BackedUpBank bank = await new BackedUpBank().StartAsync();
        await bank.DepositAsync(30);
        await WaitAsync(10);
        Action repair = Break(bank, "gone");
        (_, string lost) = await bank.DepositAsync(50);
        Assert.IsType<CommittedEntryFound>(await bank.Hosts.System(1).GetRaftStream(Main).ReadCommittedAsync(new(40)));
        await WaitAsync(16 * 60);
        await bank.DepositAsync(50);
        Assert.IsType<CommittedEntryUnavailable>(await bank.Hosts.System(1).GetRaftStream(Main).ReadCommittedAsync(new(40)));

        // The restart drops what the nodes have in memory.
        await bank.Hosts.StopAllAsync();
        repair();
        await bank.StartAsync();
        await bank.Hosts.WarnedAsync("the backup folder has a gap");
        await WaitAsync(20);
        (long balance, _) = await bank.DepositAsync(3);
        await WaitAsync(10);

        JsonNode[] periods = await bank.ListAsync();
        Assert.Equal(["restorable", "gap", "restorable"], periods.Select(period => (string?)period["outcome"]));
        Assert.Equal(Main, (string?)Assert.Single(periods[1]["gaps"]!.AsArray()));
        (string before, string after) = ((string)periods[0]["until"]!, (string)periods[2]["from"]!);
        Expect(await bank.TryRestoreAsync("--until", lost), 2, $"gap at .* in main.* restored are {before} and {after}", "despite 1 gap");
        bank.IsOn = false;
        await bank.RestoreAsync("--until", before);
        Assert.Equal(30, await bank.BalanceAsync());
        await bank.RestoreAsync("--until", after);
        Assert.Equal(balance - 3, await bank.BalanceAsync());
        await bank.RestoreAsync("--until", lost, "--confirm", "restore despite 1 gap");
        Assert.Equal(30, await bank.BalanceAsync());
    }

    [Fact]
    public async Task A_node_whose_disk_space_is_low_must_not_hold_its_log_for_the_folder()
    {
        await using BackedUpBank bank = await new BackedUpBank().StartAsync();
        await bank.DepositAsync(30);
        await WaitAsync(10);
        _ = Break(bank, "gone");
        Volume low = new("journal", "disk", null, _ => new(512 << 20, 10L << 30));
        RaftStreams.Get(bank.Hosts.System(1)).Environment.Resources.Watch(low);

        await bank.DepositAsync(60);

        Assert.IsType<CommittedEntryUnavailable>(await bank.Hosts.System(1).GetRaftStream(Main).ReadCommittedAsync(new(40)));
        Assert.IsType<CommittedEntryFound>(await bank.Hosts.System(2).GetRaftStream(Main).ReadCommittedAsync(new(40)));
    }

    [Fact]
    public async Task A_purge_soon_after_a_crash_must_not_wait_for_the_backup_of_the_locks()
    {
        await using BackedUpBank bank = await new BackedUpBank(isShared: false) { HasLocks = true }.StartAsync();
        await UseLocksAsync(1);
        await WaitAsync(15);
        await UseLocksAsync(30);
        await WaitAsync(1);
        await bank.KillAsync(losesDisks: false);
        await bank.StartAsync();

        Expect(await bank.Hosts.RunToolAsync("purge", "--node", bank.Hosts.Address(1), "--confirm", "purge deleted data"), 0, "Purged 3");

        async Task UseLocksAsync(int count)
        {
            for (int i = 0; i < count; i++)
            {
                await (await RaftLocks.Get(bank.Hosts.System(1)).AcquireAsync($"report {i}")).DisposeAsync();
            }
        }
    }

    [Fact]
    public async Task A_purge_must_leave_no_gap()
    {
        await using BackedUpBank bank = await new BackedUpBank().StartAsync();
        (long balance, string moment) = await bank.DepositAsync(50);
        await bank.DepositAsync();

        Expect(await bank.Hosts.RunToolAsync("purge", "--node", bank.Hosts.Address(1), "--confirm", "purge deleted data"), 0, "Purged 3");
        await WaitAsync(10);

        Assert.Equal("restorable", (string?)Assert.Single(await bank.ListAsync())["outcome"]);
        await bank.RestoreAsync("--until", moment);
        Assert.Equal(balance, await bank.BalanceAsync());
    }

    [Fact]
    public async Task A_folder_that_was_emptied_must_get_new_whole_backups()
    {
        await using BackedUpBank bank = await new BackedUpBank().StartAsync();
        await bank.DepositAsync(2, "idle");
        (long balance, _) = await bank.DepositAsync(30);
        await WaitAsync(10);

        Array.ForEach(Directory.GetDirectories(bank.Folder), node => Directory.Delete(node, recursive: true));
        await WaitAsync(30);

        Assert.True(bank.Hosts.HasLogged("has lost files"));
        Expect(await bank.VerifyAsync(), 0);
        await bank.RestoreAsync();
        Assert.Equal((balance, "idle=2"), (await bank.BalanceAsync(), await bank.TenantsAsync()));
    }

    [Fact]
    public async Task Verifying_must_find_each_file_that_is_missing_cut_or_damaged_and_pass_over_strays()
    {
        await using BackedUpBank bank = await new BackedUpBank(retention: "60s").StartAsync();
        await bank.DepositAsync(400);
        await bank.Hosts.StopAllAsync();
        string[] files = bank.Files("*");
        Assert.Contains(files, path => path.EndsWith(".backup.zst", StringComparison.Ordinal));
        foreach (string folder in Directory.GetDirectories(bank.Folder, "*", SearchOption.AllDirectories).Append(bank.Folder))
        {
            File.WriteAllText(Path.Combine(folder, "0001 (copy).raftlog"), "stray");
        }

        Expect(await bank.VerifyAsync(), 0);

        // Nothing refers to the last file of a node.
        string[] last = [.. files.Where(f => f.EndsWith(".raftlog", StringComparison.Ordinal)).GroupBy(NodeOf, (_, own) => own.Max()!)];
        foreach (string path in files)
        {
            byte[] intact = File.ReadAllBytes(path), flipped = [.. intact];
            flipped[^20] ^= 1;
            foreach (byte[] broken in new[] { intact[..^1], [], flipped })
            {
                File.WriteAllBytes(path, broken);
                Expect(await bank.VerifyAsync(), 1, $"{Path.GetFileName(path)} is (truncated|damaged)");
            }

            File.Delete(path);
            if (!last.Contains(path))
            {
                Expect(await bank.VerifyAsync(), 1, $"{Path.GetFileName(path)} is missing");
            }

            File.WriteAllBytes(path, intact);
        }

        static string? NodeOf(string file) => Path.GetDirectoryName(Path.GetDirectoryName(file));
    }

    [Fact]
    public async Task A_restore_must_do_without_damaged_files_as_long_as_others_have_the_same()
    {
        await using BackedUpBank bank = await new BackedUpBank(isShared: false, retention: "60s").StartAsync();
        (long balance, _) = await bank.DepositAsync(400);
        await WaitAsync(8);
        await bank.KillAsync(losesDisks: true);
        IEnumerable<string> logs = bank.Files("*.raftlog").Where(path => !path.Contains("node-3-", StringComparison.Ordinal));
        foreach (string path in bank.Files("*.zst").Concat(logs))
        {
            byte[] bytes = File.ReadAllBytes(path);
            bytes[^8] ^= 1;
            File.WriteAllBytes(path, bytes);
        }

        Assert.Contains("The restore does without it", await bank.RestoreAsync(), StringComparison.Ordinal);

        Assert.Equal(balance, await bank.BalanceAsync());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Retention_must_keep_every_promised_moment_and_foreign_files_and_delete_the_rest(bool isShared)
    {
        await using BackedUpBank bank = await new BackedUpBank(4, isShared, "2min").StartAsync();
        await bank.DepositAsync(2, "idle");
        await bank.DepositAsync(2, "erased");
        StreamId erased = (await bank.Hosts.OpenAsync(1, "erased")).Id;
        await WaitAsync(45);
        await bank.Hosts.Catalog(1).DeleteAsync("erased");
        string[] early = bank.Files("*.raftlog");
        Assert.NotEmpty(bank.Files($"{erased}-*"));
        string[] strays = [Path.Combine(bank.Folder, "notes.txt"), Path.Combine(Path.GetDirectoryName(early[0])!, "0400.raftlog")];
        Array.ForEach(strays, path => File.WriteAllText(path, "not ours"));
        (int Code, string Output) purge = await bank.Hosts.ToolAsync("purge");
        Expect(purge, 1, $"backups\\S*: its files keep the data until {bank.Now.AddSeconds(307):yyyy-MM-dd HH}:\\d\\d UTC");

        List<(long Balance, string Time)> moments = [];
        for (DateTimeOffset end = bank.Now.AddSeconds(310); bank.Now < end; await WaitAsync(4.9))
        {
            moments.Add(await bank.DepositAsync());
        }

        Assert.All(early, path => Assert.False(File.Exists(path), path));
        Assert.Empty(bank.Files($"{erased}-*"));
        Assert.All(strays, path => Assert.True(File.Exists(path), path));
        File.Delete(strays[1]);
        Expect(await bank.VerifyAsync(), 0);
        (long balance, string oldest) = moments.First(moment => string.CompareOrdinal(moment.Time, Text(bank.Now.AddMinutes(-2))) >= 0);
        await bank.RestoreAsync("--until", oldest);
        Assert.Equal((balance, "idle=2"), (await bank.BalanceAsync(), await bank.TenantsAsync()));

        // The restored cluster leaves its ancestor's files alone, and says so.
        string[] ancestor = bank.Files("*.zst");
        await WaitAsync(400);
        Assert.All(ancestor.Where(path => new FileInfo(path).Directory!.Parent!.Name == Path.GetFileName(NodeFolderOf(early[0]))), path =>
            Assert.True(File.Exists(path), path));
        Expect(await bank.Hosts.ToolAsync("purge"), 1, "an earlier or another cluster, which never expire");

        static string NodeFolderOf(string file) => Path.GetDirectoryName(Path.GetDirectoryName(file))!;
    }

    [Fact]
    public async Task Retention_must_wait_for_a_restore_that_is_reading()
    {
        await using BackedUpBank bank = await new BackedUpBank(retention: "20s").StartAsync();
        await bank.DepositAsync(300);
        string[] needed = bank.Files($"{RaftStreamOptions.IdOf(Main)}-*.zst");
        RestoreTarget target = new() { Until = bank.Now.AddSeconds(-15).ToUnixTimeMilliseconds() };

        await using (FolderRestore restore = await FolderRestore.OpenAsync([bank.Folder], target, bank.Now, null, default))
        {
            await bank.DepositAsync(600);
            Assert.Null(restore.WhyGaps);
            Assert.Equal(restore.Plan.Streams, (await RestorePlan.VerifyAsync([.. restore.Plan.Inputs], null, default)).Streams);
        }

        await bank.DepositAsync(100);
        Assert.NotEmpty(needed);
        Assert.DoesNotContain(needed, path => File.Exists(path));
    }

    [Fact]
    public async Task Retention_must_delete_nothing_while_nothing_can_be_added()
    {
        await using BackedUpBank bank = await new BackedUpBank(retention: "20s").StartAsync();
        await bank.DepositAsync(300);
        _ = Break(bank, "failing");
        await WaitAsync(10);
        string[] files = bank.Files("*.raftlog");

        await WaitAsync(60);

        Assert.Empty(files.Except(bank.Files("*.raftlog")));
    }

    [Fact]
    public async Task A_replaced_node_s_files_must_serve_restores_and_then_expire()
    {
        await using BackedUpBank bank = await new BackedUpBank(retention: "2min").StartAsync();
        await bank.DepositAsync(2, "anna");
        await bank.DepositAsync(100);
        await bank.Hosts.StopAsync(3);
        await bank.Hosts.StartAsync(4, join: true);
        Expect(await bank.Hosts.ToolAsync($"nodes replace --id 3 --with 4 --address {bank.Hosts.Address(4)}"), 0);
        (long balance, _) = await bank.DepositAsync(100);
        Assert.Equal("restorable", (string?)Assert.Single(await bank.ListAsync())["outcome"]);

        for (int i = 0; i < 40; i++)
        {
            (balance, _) = await bank.DepositAsync();
            await bank.DepositAsync(1, "anna");
            await WaitAsync(10);
        }

        Assert.DoesNotContain(bank.Files("*.raftlog"), path => path.Contains("node-3-", StringComparison.Ordinal));
        Expect(await bank.VerifyAsync(), 0);
        bank.Hosts.LoseDisk(3);
        await bank.RestoreAsync();
        Assert.Equal((balance, "anna=42"), (await bank.BalanceAsync(), await bank.TenantsAsync()));
    }

    /// <summary>Returns the repair.</summary>
    private static Action Break(BackedUpBank bank, string fault)
    {
        if (fault == "gone")
        {
            Directory.Move(bank.Folder, $"{bank.Folder}.away");
            return () => Directory.Move($"{bank.Folder}.away", bank.Folder);
        }

        bool isBroken = true;
        _ = new Drive(bank.Folder)
        {
            WhileSyncing = () =>
            {
                while (isBroken && fault == "hung")
                {
                    Thread.Sleep(100);
                }

                return !isBroken;
            },
        };
        return () => isBroken = false;
    }
}
