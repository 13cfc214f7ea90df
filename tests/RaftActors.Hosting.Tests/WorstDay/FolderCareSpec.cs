using System.Text.RegularExpressions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Coordination;
using RaftActors.Hosting.Tests.Backup;
using RaftActors.Tests.Shared;
using static RaftActors.Hosting.Tests.Backup.BackedUpBank;

namespace RaftActors.Hosting.Tests.WorstDay;

/// <summary>What the nodes do for their backup folder without an operator.</summary>
[Collection(VirtualTime.Name)]
public sealed class FolderCareSpec
{
    [Fact]
    public async Task An_empty_mount_point_at_a_start_must_degrade_and_leave_one_history()
    {
        await using BackedUpBank bank = await new BackedUpBank().StartAsync();
        await bank.DepositAsync(3);
        await bank.Hosts.StopAllAsync();
        Directory.Move(bank.Folder, $"{bank.Folder}.mount");
        Directory.CreateDirectory(bank.Folder);

        await bank.Hosts.StartAllAsync();
        await WaitAsync(20);
        (long balance, _) = await bank.DepositAsync(50);

        HealthReportEntry health = await bank.HealthAsync(1);
        Assert.Equal(HealthStatus.Degraded, health.Status);
        Assert.Contains("its mount may be missing", health.Description, StringComparison.Ordinal);
        Directory.Delete(bank.Folder);
        Directory.Move($"{bank.Folder}.mount", bank.Folder);
        await WaitAsync(30);
        Assert.Equal(HealthStatus.Healthy, (await bank.HealthAsync(1)).Status);
        Assert.Single((await bank.ListAsync()).DistinctBy(period => (string?)period["history"]));
        await bank.RestoreAsync();
        Assert.Equal(balance, await bank.BalanceAsync());
    }

    [Fact]
    public async Task A_folder_that_is_empty_on_purpose_must_be_used_after_what_health_says()
    {
        await using BackedUpBank bank = await new BackedUpBank().StartAsync();
        (long balance, _) = await bank.DepositAsync(30);
        await bank.Hosts.StopAllAsync();
        Array.ForEach(Directory.GetDirectories(bank.Folder), node => Directory.Delete(node, recursive: true));
        await bank.Hosts.StartAllAsync();
        await WaitAsync(20);

        File.Delete((await bank.HealthAsync(2)).Description!.Split("on purpose, delete ")[1].Split(" on one node")[0]);
        await WaitAsync(40);

        Assert.Equal(HealthStatus.Healthy, (await bank.HealthAsync(1)).Status);
        await bank.RestoreAsync();
        Assert.Equal(balance, await bank.BalanceAsync());
    }

    [Theory]
    [InlineData("*.backup.zst", 20)]
    [InlineData("*.raftlog", 2)]
    [InlineData("*.raftlog", int.MaxValue)]
    public async Task A_file_that_rots_must_be_reported_and_made_needless(string pattern, int fromEnd)
    {
        await using BackedUpBank bank = new(retention: "40min") { IsOn = pattern == "*.raftlog" };
        await bank.StartAsync();
        (long balance, _) = await bank.DepositAsync(100);
        await bank.Hosts.StopAllAsync();
        bank.IsOn = true;
        await bank.StartAsync();
        await WaitAsync(20);
        string path = pattern == "*.raftlog"
            ? await bank.RecentLogFileAsync()
            : bank.Files($"{RaftStreamOptions.IdOf(Main)}-{pattern}").Single();
        byte[] bytes = File.ReadAllBytes(path);
        bytes[Math.Max(30, bytes.Length - fromEnd)] ^= 1;
        File.WriteAllBytes(path, bytes);

        await WaitAsync(100);

        Assert.True(bank.Hosts.HasLogged($"has rotted: {path}"));
        int node = int.Parse(path.Split("node-")[^1].Split('-')[0], null);
        Assert.Contains($"{path} is ", (await bank.HealthAsync(node)).Description, StringComparison.Ordinal);
        File.Move(path, $"{path}.damaged");
        await WaitAsync(10);
        Assert.Equal(HealthStatus.Healthy, (await bank.HealthAsync(node)).Status);
        await bank.RestoreAsync();
        Assert.Equal(balance, await bank.BalanceAsync());
    }

    [Fact]
    public async Task A_backup_that_was_deleted_for_an_unannounced_successor_must_not_count_as_lost()
    {
        await using BackedUpBank bank = await new BackedUpBank(retention: "10s").StartAsync();
        await bank.DepositAsync(100);
        await WaitAsync(20);
        await bank.Hosts.StopAsync(2, 3);
        await WaitAsync(2);

        // What a leader leaves that dies between writing a whole backup and its next log file.
        string known = bank.Files($"{RaftStreamOptions.IdOf(Main)}-*.zst").MaxBy(path => path[^40..])!;
        string successor = $"{Path.GetFileName(known)[..^39]}{bank.Now:yyyyMMdd'T'HHmmssfff'Z'}-00000000.backup.zst";
        File.Copy(known, Path.Combine(Path.GetDirectoryName(known)!, successor));
        await WaitAsync(60);

        Assert.False(File.Exists(known));
        Assert.False(bank.Hosts.HasLogged("has lost files"));
    }

    [Fact]
    public async Task An_idle_cluster_with_leases_must_write_a_file_a_minute_and_stay_restorable()
    {
        await using Shop shop = await new Shop().StartAsync();
        await using RaftLock held = await RaftLocks.Get(shop.Hosts.System(1)).AcquireAsync("singleton");
        await WaitAsync(30);
        (int files, long renewals) = (CountFiles(), await LockEntriesAsync());

        await WaitAsync(300);

        Assert.InRange(await LockEntriesAsync() - renewals, 50, 1000);
        Assert.InRange(CountFiles() - files, 12, 18);
        Assert.Equal("", await shop.DiagnoseAsync());
        await shop.SqlAsync($"INSERT INTO Orders (Customer) VALUES ('anna')");
        await WaitAsync(8);
        Expect(await shop.Hosts.RunToolAsync("backup", "--verify", shop.Folder), 0, "are there and intact.\\s*$");

        int CountFiles() => Directory.GetFiles(shop.Folder, "*", SearchOption.AllDirectories).Length;

        async Task<long> LockEntriesAsync() => (await shop.Hosts.System(1).GetRaftStream("raft-locks").GetStatusAsync()).CommitIndex.Value;
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_rehearsal_beside_production_must_be_refused_with_a_time_that_gives_one_cluster(bool isBusy)
    {
        await using BackedUpBank production = await new BackedUpBank().StartAsync();
        (long balance, _) = await production.DepositAsync(3);
        await WaitAsync(30);
        Task load = production.DepositAsync(isBusy ? 900 : 0, "busy");
        await WaitAsync(20);
        await using BackedUpBank rehearsal = new();

        (int Code, string Output) refusal = await rehearsal.Hosts.RestoreAsync(1, "--from", production.Folder);

        Expect(refusal, 5, "still writes to this folder");
        string time = Regex.Match(refusal.Output, @"--until (\S+Z)", RegexOptions.None, TimeSpan.FromMinutes(1)).Groups[1].Value;
        foreach (int node in rehearsal.Hosts.Founders)
        {
            Expect(await rehearsal.Hosts.RestoreAsync(node, "--from", production.Folder, "--until", time, "--as", "rehearsal"), 0);
        }

        await rehearsal.Hosts.StartAllAsync();
        await WaitAsync(10);
        Assert.Equal(balance, await rehearsal.BalanceAsync());
        await load;
    }

    [Fact]
    public async Task Summaries_must_give_the_same_listing_and_expire_with_their_series()
    {
        await using BackedUpBank bank = await new BackedUpBank(1, retention: "160s").StartAsync();
        (long balance, string moment) = await bank.DepositAsync(500);
        await bank.DepositAsync(800);
        await WaitAsync(10);
        string[] summaries = bank.Files("headers.*");
        Assert.NotEmpty(summaries);
        await bank.KillAsync(losesDisks: true);
        string listing = string.Join<object>('\n', await bank.ListAsync());
        byte[] intact = File.ReadAllBytes(summaries[0]);
        File.WriteAllBytes(summaries[0], intact[..^9]);
        Assert.Equal(listing, string.Join<object>('\n', await bank.ListAsync()));
        File.WriteAllBytes(summaries[0], intact);

        await bank.RestoreAsync("--until", moment);

        Assert.Equal(balance, await bank.BalanceAsync());
        await bank.DepositAsync(1000);
        string[] later = [.. bank.Files("headers.*").Except(summaries)];
        await WaitAsync(400);
        Assert.NotEmpty(later);
        Assert.DoesNotContain(later, path => Directory.Exists(Path.GetDirectoryName(path)));
    }
}
