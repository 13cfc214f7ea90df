using RaftActors.Internal.Operations.BackupFolder;
using RaftActors.Internal.Operations.PointInTime;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Virtual;
using static RaftActors.Hosting.Tests.Backup.BackedUpBank;

namespace RaftActors.Hosting.Tests.Backup;

/// <summary>A stream that has a state and no backup yet is a gap, and a stream that does not exist yet is none.</summary>
[Collection(VirtualTime.Name)]
public sealed class UnsavedStreamSpec
{
    [Fact]
    public async Task A_stream_that_is_stopped_when_backups_are_turned_on_must_be_reported_as_a_gap()
    {
        await using BackedUpBank bank = new(settings: "stop-on-exception = on");
        await bank.RunWithoutBackupsAsync(50);
        await Assert.ThrowsAnyAsync<RaftActorsException>(() => bank.ProposeAsync(long.MaxValue));
        await bank.Hosts.StopAllAsync();
        await bank.Hosts.StartAllAsync();
        await WaitAsync(30);
        Assert.Equal(StreamHealth.Failed, (await bank.Hosts.Stream(1, Main).GetStatusAsync()).Health);

        Expect(await bank.TryRestoreAsync(), 2, $"a gap .* in {Main}: no whole backup");
    }

    [Theory]
    [InlineData(5)]
    [InlineData(50)]
    public async Task A_stream_that_has_no_leader_when_backups_are_turned_on_must_be_a_gap_until_it_has_one(int deposits)
    {
        await using BackedUpBank bank = new();
        await bank.RunWithoutBackupsAsync(deposits);
        await bank.Hosts.StopAllAsync();
        await bank.Hosts.StartAsync(1);
        bank.Streams = [];
        await bank.Hosts.StartAsync(2);
        await bank.Hosts.StartAsync(3);
        await WaitAsync(40);
        (_, string leaderless) = await bank.DepositAsync(3, "a");
        await WaitAsync(10);
        await bank.Hosts.StopAllAsync();
        bank.Streams = [Main];
        await bank.StartAsync();
        (long balance, string moment) = await bank.DepositAsync(200);
        await bank.DepositAsync(100);

        Expect(await bank.TryRestoreAsync("--until", leaderless), 2, $"a gap .* in {Main}: no whole backup");
        await bank.RestoreAsync("--until", moment);
        Assert.Equal(balance, await bank.BalanceAsync());
    }

    [Theory]
    [InlineData(5)]
    [InlineData(50)]
    public async Task A_stream_must_be_a_gap_while_backups_are_on_only_for_nodes_that_do_not_run_it(int deposits)
    {
        await using BackedUpBank bank = new();
        await bank.RunWithoutBackupsAsync(deposits);
        await bank.Hosts.StopAsync(1);
        bank.Streams = [];
        await bank.Hosts.StartAsync(1);
        await WaitAsync(40);
        (_, string early) = await bank.DepositAsync(3, "a");
        await WaitAsync(10);
        await bank.Hosts.StopAsync(2, 3);
        bank.Streams = [Main];
        await Task.WhenAll(bank.Hosts.StartAsync(2), bank.Hosts.StartAsync(3));
        await WaitAsync(20);

        Expect(await bank.TryRestoreAsync("--until", early), 2, $"a gap .* in {Main}: no whole backup");
    }

    [Fact]
    public async Task A_restored_node_that_waits_for_the_others_must_not_count_as_another_cluster()
    {
        await using BackedUpBank bank = await new BackedUpBank().StartAsync();
        (long balance, _) = await bank.DepositAsync(50);
        await bank.Hosts.StopAllAsync();
        Array.ForEach([.. bank.Hosts.Founders], bank.Hosts.LoseDisk);
        foreach (int node in bank.Hosts.Founders.Take(2))
        {
            Expect(await bank.Hosts.RestoreAsync(node, "--from", bank.Folder), 0);
            await bank.Hosts.StartAsync(node);
            await WaitAsync(40);
        }

        Assert.Equal(balance, await bank.BalanceAsync());
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task A_stream_that_a_deployment_has_added_must_not_be_a_gap_before_then_in_the_folder_of_any_node(int node)
    {
        await using BackedUpBank bank = await new BackedUpBank(isShared: false).StartAsync();
        (long balance, string early) = await bank.DepositAsync(200);
        await bank.Hosts.StopAllAsync();
        bank.Streams = [Main, "added"];
        await bank.StartAsync();
        await bank.DepositAsync(200);
        await bank.KillAsync(losesDisks: true);
        foreach (int other in bank.Hosts.Founders.Except([node]))
        {
            Directory.Delete(Path.Combine(bank.Folder, $"{other}"), recursive: true);
        }

        bank.Streams = [Main];
        await bank.RestoreAsync("--until", early);

        Assert.Equal(balance, await bank.BalanceAsync());
    }

    [Fact]
    public async Task The_gap_of_a_stream_without_a_quorum_must_stay_after_its_forced_recovery()
    {
        await using BackedUpBank bank = new();
        await bank.RunWithoutBackupsAsync(50);
        await bank.Hosts.StopAllAsync();
        await bank.Hosts.StartAsync(1);
        bank.Streams = [];
        await bank.Hosts.StartAsync(2);
        await WaitAsync(40);
        (_, string leaderless) = await bank.DepositAsync(3, "a");
        await WaitAsync(20);
        Expect(await bank.Hosts.RunToolAsync(await bank.PreviewRecoveryAsync()), 0);
        await bank.DepositAsync(200);

        Expect(await bank.TryRestoreAsync("--until", leaderless), 2, $"a gap .* in {Main}: no whole backup");
    }

    [Fact]
    public void A_placeholder_must_not_extend_the_time_that_the_entries_of_another_node_can_restore()
    {
        StreamFiles waiting = new(new NodeFiles("node-2-b"), default);
        waiting.AddRow(new StreamRow { Key = default, Chain = Chain.None }, 3_600_000);

        Timeline timeline = new([SavedAt(1_000), waiting], []);

        Assert.Equal(1_000 + Timeline.MaxSilence, Assert.Single(timeline.Restorable).Until);
    }

    [Fact]
    public void Saved_entries_must_still_count_when_their_node_lists_the_stream_again_with_a_placeholder()
    {
        StreamFiles files = SavedAt(1_000);
        files.AddRow(new StreamRow { Key = default, Chain = Chain.None }, 2_000);

        Timeline timeline = new([files], []);

        Assert.False(timeline.IsPlaceholder);
        Assert.True(timeline.HasNewestEntries);
    }

    /// <summary>The files of a leader that has saved all five entries of a stream at this time.</summary>
    private static StreamFiles SavedAt(long time)
    {
        StreamFiles files = new(new NodeFiles("node-1-a"), default);
        files.Runs.Add(new StoredRun("0000.raftlog", 0, new StreamRow.Run(0, 5, time, time, 0, 1, 1, 0)));
        files.AddRow(new StreamRow { Key = default, Chain = new(0, 5, new(0, time, 0, 0, null), 1), Term = 1 }, time);
        return files;
    }
}
