using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Operations.PointInTime;
using RaftActors.Protocol;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Virtual;
using static RaftActors.Hosting.Tests.Backup.BackedUpBank;

namespace RaftActors.Hosting.Tests.Backup;

/// <summary>Restores from a backup folder, with the real tool.</summary>
[Collection(VirtualTime.Name)]
public sealed class PointInTimeSpec
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_restore_must_have_the_state_and_the_tenants_of_its_moment_through_elections_and_restarts(bool isShared)
    {
        await using BackedUpBank bank = await new BackedUpBank(4, isShared).StartAsync();
        await bank.DepositAsync(30, "kept");
        await bank.DepositAsync(2, "gone");
        foreach (int node in bank.Hosts.Founders)
        {
            await bank.DepositAsync(15);
            await bank.Hosts.StopAsync(node);
            await bank.DepositAsync(15);
            await bank.Hosts.StartAsync(node);
            await bank.Hosts.ReadyAsync();
        }

        await bank.DepositAsync(3, "deleted");
        await bank.Hosts.Catalog(1).DeleteAsync("gone");
        (long balance, string moment) = await bank.DepositAsync();
        await bank.Hosts.Catalog(1).DeleteAsync("deleted");
        await bank.DepositAsync(1, "later");
        await bank.DepositAsync(1, "kept");
        await bank.DepositAsync(5);
        await WaitAsync(10);
        Expect(await bank.VerifyAsync(), 0, "All files are there");
        Assert.Equal("restorable", (string?)Assert.Single(await bank.ListAsync())["outcome"]);

        string said = await bank.RestoreAsync("--until", moment);

        Assert.Matches("Restoring 4 streams of history node-.* Nothing that was committed later.*\\s+Precision", said);
        Assert.Equal((balance, "deleted=3 kept=30"), (await bank.BalanceAsync(), await bank.TenantsAsync()));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_loss_of_all_disks_under_load_must_cost_at_most_ten_seconds(bool isShared)
    {
        await using BackedUpBank bank = await new BackedUpBank(3, isShared).StartAsync();
        await bank.DepositAsync(1, "idle");
        await WaitAsync(200);
        (long before, _) = await bank.DepositAsync(50);
        await bank.DepositAsync(80);

        Assert.Contains("to the newest state", await bank.RestoreAsync(), StringComparison.Ordinal);

        Assert.InRange(await bank.BalanceAsync(), before, before + 80);
        Assert.Equal("idle=1", await bank.TenantsAsync());
    }

    [Fact]
    public async Task A_stream_whose_state_machine_stops_before_its_first_backup_must_have_its_writes_saved()
    {
        await using BackedUpBank bank = await new BackedUpBank(settings: "stop-on-exception = on").StartAsync();
        (long balance, _) = await bank.DepositAsync(3);
        Assert.False(Directory.Exists(bank.Folder) && bank.Files("*.raftlog").Length > 0, "The first backup has come too early.");
        await Assert.ThrowsAnyAsync<RaftActorsException>(() => bank.ProposeAsync(long.MaxValue));
        await WaitAsync(10);
        Assert.Equal(StreamHealth.Failed, (await bank.Hosts.Stream(1, Main).GetStatusAsync()).Health);

        // No stopped member can confirm that nothing else was acknowledged.
        Expect(await bank.TryRestoreAsync(), 2, "have a gap at .* in main");
        await bank.RestoreAsync("--confirm", "restore despite 1 gap");

        Assert.Equal(balance, await bank.BalanceAsync());
    }

    [Fact]
    public async Task A_cluster_that_stops_in_order_must_leave_every_write_in_the_folder()
    {
        await using BackedUpBank bank = await new BackedUpBank().StartAsync();
        (long balance, _) = await bank.DepositAsync(45);
        await bank.Hosts.StopAllAsync();
        Array.ForEach([.. bank.Hosts.Founders], bank.Hosts.LoseDisk);

        await bank.RestoreAsync();

        Assert.Equal(balance, await bank.BalanceAsync());
    }

    [Fact]
    public async Task Backups_that_are_turned_on_later_must_begin_with_one_whole_backup_and_refuse_earlier_moments()
    {
        await using BackedUpBank bank = new() { IsOn = false };
        await bank.StartAsync();
        (_, string early) = await bank.DepositAsync(50);
        bank.IsOn = true;
        foreach (int node in bank.Hosts.Founders)
        {
            await bank.Hosts.StopAsync(node);
            await bank.Hosts.StartAsync(node);
            await bank.Hosts.ReadyAsync();
        }

        await WaitAsync(20);
        (long balance, string moment) = await bank.DepositAsync(30);
        await bank.DepositAsync(100);

        Assert.Single(bank.Files($"{RaftStreamOptions.IdOf(Main)}-*.backup.zst"));
        Expect(await bank.TryRestoreAsync("--until", early), 5, "The nearest time that can be restored is 20");
        await bank.RestoreAsync("--until", moment);
        Assert.Equal(balance, await bank.BalanceAsync());
    }

    [Fact]
    public async Task Time_that_a_refusal_names_must_work_although_tenants_reach_the_folder_after_their_catalog()
    {
        await using BackedUpBank bank = new() { IsOn = false };
        await bank.StartAsync();
        await bank.Hosts.FillAsync(12);
        (_, string early) = await bank.DepositAsync(30);
        await bank.Hosts.StopAllAsync();
        bank.IsOn = true;
        await bank.StartAsync();
        await bank.DepositAsync(200);

        (int Code, string Output) refusal = await bank.TryRestoreAsync("--until", early);

        await bank.RestoreAsync("--until", Regex.Match(refusal.Output, @"can be restored is (\S+Z)").Groups[1].Value);
        Assert.Equal(12, (await bank.Hosts.Catalog(1).ListAsync()).Count);
    }

    [Fact]
    public async Task Time_that_a_refusal_names_must_not_be_held_back_by_the_gap_of_a_deleted_tenant()
    {
        await using BackedUpBank bank = new() { IsOn = false };
        await bank.StartAsync();
        await bank.DepositAsync(50, "gone");
        StreamId gone = (await bank.Hosts.OpenAsync(1, "gone")).Id;
        await bank.Hosts.StopAllAsync();
        bank.IsOn = true;
        await bank.StartAsync();
        await WaitAsync(30);
        await bank.Hosts.Catalog(1).DeleteAsync("gone");
        (long balance, _) = await bank.DepositAsync(30);
        await WaitAsync(10);
        string future = Text(bank.Now.AddHours(1));
        await bank.KillAsync(losesDisks: true);
        File.Delete(Assert.Single(bank.Files($"{gone}-*.backup.zst")));

        (int Code, string Output) refusal = await bank.TryRestoreAsync("--until", future);

        Expect(refusal, 5, "The nearest time that can be restored is");
        Assert.Equal("restorable", (string?)(await bank.ListAsync())[^1]["outcome"]);
        await bank.RestoreAsync("--until", Regex.Match(refusal.Output, @"can be restored is (\S+Z)").Groups[1].Value);
        Assert.Equal((balance, ""), (await bank.BalanceAsync(), await bank.TenantsAsync()));
    }

    [Fact]
    public async Task The_listing_must_show_the_wrong_command_and_one_stream_must_be_restored_up_to_the_entry_before_it()
    {
        await using BackedUpBank bank = await new BackedUpBank().StartAsync();
        await bank.DepositAsync(2, "other");
        await bank.DepositAsync(4, "anna");
        await (await bank.Hosts.OpenAsync(1, "anna")).ProposeAsync(new Deposit(666));
        (_, string moment) = await bank.DepositAsync(3, "anna");
        await WaitAsync(10);

        (int Code, string Output) listed = await bank.Hosts.RunToolAsync("backup", "--list", bank.Folder, "--around", moment, "--table");

        Expect(listed, 0, "accounts/other +\\d+ +\\S*Deposit");
        long wrong = long.Parse(Regex.Match(listed.Output, "accounts/anna +(\\d+) .*666").Groups[1].Value, null);
        Expect(await bank.TryRestoreAsync("--stream", "accounts/anna", "--until-index", "999"), 5, "can be restored are 1 to \\d+");
        Expect(await bank.TryRestoreAsync("--stream", "nobody"), 5, "has the streams .*accounts/anna");
        await bank.RestoreAsync("--stream", "accounts/anna", "--until-index", $"{wrong - 1}");
        Assert.Equal((0, "anna=4"), (await bank.BalanceAsync(), await bank.TenantsAsync()));
    }

    [Fact]
    public async Task A_follower_that_returns_must_not_speak_for_the_stream_before_it_has_the_entries()
    {
        await using BackedUpBank bank = await new BackedUpBank(snapshotEvery: 1000).StartAsync();
        await bank.DepositAsync(3);
        RaftStream[] members = [.. bank.Hosts.Founders.Select(node => bank.Hosts.System(node).GetRaftStream(Main))];
        int away = (await members[2].GetStatusAsync()).Role == Role.Leader ? 2 : 3;
        (Machine machine, BackupTail tail) = (bank.Hosts.MachineOf(away), members[away - 1].Link.BackupTail!);
        machine.IsPartitioned = true;
        await bank.DepositAsync(50);
        LogIndex committed = (await members[0].GetStatusAsync()).CommitIndex;

        machine.Network.Reset(machine);
        (machine.LinkDelay, machine.IsPartitioned) = (TimeSpan.FromSeconds(0.1), false);

        // With a term, its next row would say that nothing else has been committed.
        while (tail.Position!.Value.Term == Term.Zero)
        {
            await WaitAsync(0.005);
        }

        Assert.InRange(tail.Marked.Value, committed.Value, long.MaxValue);
    }

    [Fact]
    public async Task A_follower_whose_actors_are_held_up_must_not_say_that_nothing_was_committed()
    {
        await using BackedUpBank bank = await new BackedUpBank(isShared: false).StartAsync();
        await WaitAsync(10);
        await bank.DepositAsync(3);
        StreamStatus before = await bank.Hosts.System(3).GetRaftStream(Main).GetStatusAsync();
        Machine follower = bank.Hosts.MachineOf(before.Role == Role.Leader ? 2 : 3);

        follower.IsFrozen = true;
        await bank.DepositAsync();
        long depositedAt = bank.Now.ToUnixTimeMilliseconds();
        await WaitAsync(10);

        Timeline main = Assert.Single((await FolderIndex.ReadAsync([bank.Folder], false, null, default)).Histories)
            .Timelines.Single(stream => stream.Label == Main);
        follower.IsFrozen = false;
        Assert.InRange(main.ConfirmedAt(before.CommitIndex.Value), 1, depositedAt);
    }

    [Fact]
    public async Task The_generation_before_a_forced_recovery_must_not_count_as_complete_after_it()
    {
        await using BackedUpBank bank = await new BackedUpBank().StartAsync();
        await bank.DepositAsync(30);
        await WaitAsync(10);
        await bank.Hosts.StopAsync(2, 3);
        await WaitAsync(10);
        string[] recover = await bank.PreviewRecoveryAsync();
        DateTimeOffset recoveredAfter = bank.Now;
        Expect(await bank.Hosts.RunToolAsync(recover), 0);
        (_, string moment) = await bank.DepositAsync(3);
        await WaitAsync(20);

        // The new generation has no whole backup of that moment yet.
        (int code, string output) = await bank.TryRestoreAsync("--stream", Main, "--until", moment);

        Expect((code, output), 0);
        DateTimeOffset completeUntil = DateTimeOffset.Parse(Regex.Match(output, "\"taken_at\":\"(.+?)\"").Groups[1].Value, null);
        Assert.InRange(completeUntil, DateTimeOffset.MinValue, recoveredAfter);
    }

    [Fact]
    public async Task A_command_that_has_thrown_must_stay_out_although_its_decision_is_after_the_cut()
    {
        await using BackedUpBank bank = await new BackedUpBank().StartAsync();
        (long balance, string moment) = await bank.DepositAsync(3);
        await Assert.ThrowsAnyAsync<RaftActorsException>(() => bank.ProposeAsync(long.MaxValue));
        await bank.DepositAsync(3);
        await WaitAsync(10);
        (_, string listed) = await bank.Hosts.RunToolAsync("backup", "--list", bank.Folder, "--around", moment, "--table");
        long index = long.Parse(Regex.Match(listed, @"main +(\d+) +\(skipped\)").Groups[1].Value, null);

        await bank.RestoreAsync("--stream", Main, "--until-index", $"{index}");

        Assert.Equal(balance + 1, (await bank.DepositAsync()).Balance);

        // The next index belongs to the history that was lost.
        RaftStream<Deposit> stream = bank.Hosts[1].GetRequiredService<RaftStream<Deposit>>();
        Assert.NotNull(Assert.IsType<CommittedEntryUnavailable>(await stream.Stream.ReadCommittedAsync(new LogIndex(index + 1))).GapEnd);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Clusters_that_are_restored_from_one_moment_into_one_folder_must_never_mix(bool isShared)
    {
        await using BackedUpBank bank = await new BackedUpBank(3, isShared).StartAsync();
        (long common, string fork) = await bank.DepositAsync(5);
        (long first, string ofFirst) = await bank.DepositAsync(30);
        await WaitAsync(70);
        await bank.RestoreAsync("--until", fork);
        await bank.ProposeAsync(1000);
        await WaitAsync(30);
        (_, string ofSecond) = await bank.DepositAsync();
        await WaitAsync(70);

        // The same identities as the second.
        await bank.RestoreAsync("--until", fork);
        await bank.ProposeAsync(2000);
        await WaitAsync(30);

        JsonNode[] periods = await bank.ListAsync();
        Assert.Equal(3, periods.Select(period => (string?)period["history"]).Distinct().Count());
        Expect(await bank.VerifyAsync(), 0);
        Expect(await bank.TryRestoreAsync("--stream", Main, "--until-index", "3"), 5, "several clusters. Choose one with --history");
        bank.IsOn = false;
        await bank.RestoreAsync();
        Assert.Equal(common + 2000, await bank.BalanceAsync());
        await bank.RestoreAsync("--until", ofSecond);
        Assert.Equal(common + 1001, await bank.BalanceAsync());
        await bank.RestoreAsync("--until", ofFirst);
        Assert.Equal(first, await bank.BalanceAsync());
    }

    [Fact]
    public async Task The_newest_state_must_not_silently_be_that_of_a_cluster_which_has_started_empty_after_the_loss()
    {
        await using BackedUpBank bank = await new BackedUpBank().StartAsync();
        (long balance, _) = await bank.DepositAsync(5);
        await WaitAsync(10);
        await bank.KillAsync(losesDisks: true);

        // Only nodes that do not see the backups start empty.
        bank.IsOn = false;
        await bank.StartAsync();
        await bank.Hosts.StopAllAsync();
        bank.IsOn = true;
        await bank.StartAsync();
        await WaitAsync(10);
        string wanted = (string)(await bank.ListAsync())[0]["history"]!;

        Expect(await bank.TryRestoreAsync(), 5, "several clusters. Choose one with --history", wanted);
        await bank.RestoreAsync("--history", wanted);

        Assert.Equal(balance, await bank.BalanceAsync());
    }

    [Fact]
    public async Task A_cluster_that_starts_from_old_copies_of_its_disks_must_begin_another_history()
    {
        await using BackedUpBank bank = await new BackedUpBank(1).StartAsync();
        (long common, _) = await bank.DepositAsync(3);
        await WaitAsync(5);
        MemoryDisk old = bank.Hosts.ImageOf(1);
        (long lost, string ofLost) = await bank.DepositAsync(8);
        await WaitAsync(5);
        await bank.KillAsync(losesDisks: false);
        bank.Hosts.Mount(1, old);
        bank.AcceptLossUntil = Text(DateTimeOffset.UtcNow);
        await bank.StartAsync();
        await bank.ProposeAsync(1000);
        (_, string moment) = await bank.DepositAsync();
        await bank.DepositAsync(60);

        bank.IsOn = false;
        await bank.RestoreAsync("--until", moment);
        Assert.Equal(common + 1001, await bank.BalanceAsync());
        await bank.RestoreAsync("--until", ofLost);
        Assert.Equal(lost, await bank.BalanceAsync());
    }

    [Fact]
    public async Task Wrong_requests_must_be_refused_with_what_would_work()
    {
        await using BackedUpBank bank = await new BackedUpBank().StartAsync();
        await bank.DepositAsync(60);
        string future = Text(bank.Now.AddHours(1));

        Expect(await bank.TryRestoreAsync("--until", "2027-01-02", "14:03"), 2, "has no time zone. Write for example .*14:02:59 UTC");
        Expect(await bank.TryRestoreAsync("--until", future), 5, "end before .* The nearest time that can be restored is");
        Expect(await bank.TryRestoreAsync("--until", "2 seconds ago"), 3, "the same moment for all 3 nodes. Write --until 20");
        Expect(await bank.TryRestoreAsync("--until-index", "3"), 2, "needs --stream");
        Expect(await bank.Hosts.RestoreAsync(1, "--from", bank.Files("*.raftlog")[0], "--until", future), 2, "needs a backup folder");
        Expect(await bank.Hosts.RestoreAsync(1, "--from", Directory.CreateDirectory($"{bank.Folder}2").FullName), 5, "holds no backups");
        Assert.Empty(bank.Files("*.hold"));
    }
}
