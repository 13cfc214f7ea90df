using RaftActors.Hosting.Dashboard;
using RaftActors.Hosting.Tests.Backup;
using RaftActors.Hosting.Tests.Monitoring;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Virtual;
using static RaftActors.Hosting.Tests.Backup.BackedUpBank;

namespace RaftActors.Hosting.Tests.WorstDay;

/// <summary>What the status, the dashboard and the lags say about node 3, while nodes 1 and 2 have all the data.</summary>
[Collection(VirtualTime.Name)]
public sealed class OneBadNodeSpec
{
    [Theory]
    [InlineData(false, "has lost its data", "LostData")]
    [InlineData(true, "separate histories", "SeparateHistory")]
    public async Task A_node_without_the_current_data_must_be_shown_as_such(bool hasOldDisk, string problem, string state)
    {
        await using BackedUpBank bank = await new BackedUpBank { Heals = false }.StartAsync();
        await bank.DepositAsync(2);
        await WaitAsync(10);
        MemoryDisk old = bank.Hosts.ImageOf(3);
        await bank.RestoreAsync();
        await bank.DepositAsync(3);
        await WaitAsync(10);
        string[] status = ["status", "--nodes", string.Join(',', bank.Hosts.Founders.Select(bank.Hosts.Address))];
        Expect(await bank.Hosts.RunToolAsync(status), 0);

        await bank.Hosts.StopAsync(3);
        bank.Hosts.LoseDisk(3);
        if (hasOldDisk)
        {
            bank.Hosts.Mount(3, old);
        }

        await bank.Hosts.StartAsync(3);
        await WaitAsync(30);

        (int Code, string Output) all = await bank.Hosts.RunToolAsync(status);
        Expect(all, 10, $"Problem: .*{problem}");
        Expect(await bank.Hosts.RunToolAsync([.. status, "--stream", Main]), 10, $"Problem: .*{problem}", "Next: +raftactors status");
        Assert.DoesNotMatch("RestoreUntil|restore --from|AcceptLoss", all.Output);
        foreach (int node in (int[])[1, 3])
        {
            ClusterView page = await OwnDashboard.ReadAsync(bank.Hosts.System(node));
            Assert.Equal((state, false), page.Nodes.Where(n => n.Id == 3).Select(n => (n.State, n.Up)).Single());
            Assert.All(page.Nodes.Where(n => n.Id != 3), n => Assert.Equal("Up", n.State));
            Assert.All(page.Streams, stream => Assert.InRange(stream.Lag ?? 0, 0, 100));
        }
    }

    [Fact]
    public async Task A_majority_that_accepts_connections_must_not_be_fenced()
    {
        await using BackedUpBank bank = await new BackedUpBank().StartAsync();
        await bank.DepositAsync(2);
        Array.ForEach([1, 2], node => bank.Hosts.MachineOf(node).IsFrozen = true);
        await WaitAsync(10);

        (int Code, string Output) recover =
            await bank.Hosts.RunToolAsync("nodes", "recover", "--node", bank.Hosts.Address(3), "--id", "1", "--id", "2");
        (int Code, string Output) drain = await bank.Hosts.RunToolAsync("nodes", "drain", "--node", bank.Hosts.Address(3), "--id", "1");
        Array.ForEach([1, 2], node => bank.Hosts.MachineOf(node).IsFrozen = false);

        Expect(recover, 1, "Node 1 is running.*Nothing was changed");
        Expect(drain, 1, "no quorum.*Node 1 is running");
        Assert.DoesNotContain("nodes recover", drain.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Lags_must_count_entries_and_not_the_indexes_that_a_restore_has_skipped()
    {
        await using BackedUpBank bank = await new BackedUpBank(snapshotEvery: 1000).StartAsync();
        await bank.DepositAsync(2);
        await WaitAsync(10);
        LogIndex before = (await StatusAsync()).CommitIndex;
        await bank.RestoreAsync();
        LogIndex restored = (await StatusAsync()).CommitIndex;
        await bank.DepositAsync(3);

        StreamStatus status = await StatusAsync();

        Assert.True(Epochs.IsAfterGap(restored));
        Assert.Equal(status.CommitIndex - restored, status.Entries.Count(restored, status.CommitIndex));
        Assert.InRange(status.Entries.Count(before, status.CommitIndex), 4, 20);
        Assert.InRange(status.Entries.Count(LogIndex.Zero, status.CommitIndex), before.Value + 4, before.Value + 20);
        Assert.Equal(1_000_000, (status.Entries with { Last = restored + 1_000_000 }).Count(restored, restored + 1_000_000));

        Task<StreamStatus> StatusAsync() => bank.Hosts.System(1).GetRaftStream(Main).GetStatusAsync();
    }
}
