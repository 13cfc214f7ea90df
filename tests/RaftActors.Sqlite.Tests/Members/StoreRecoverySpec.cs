using Akka.Event;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.Members;

/// <summary>How a member finds, loses and regains its state on disk.</summary>
public sealed class StoreRecoverySpec
{
    [Fact]
    public async Task Restart_must_continue_from_the_store_without_a_copy_in_the_snapshot_store()
    {
        await using LedgerCluster cluster = await LedgerCluster.StartedAsync(1);
        await cluster.BookAsync(1, 5);
        await cluster.CompactAsync();
        long id = await cluster.Ledger(1).ProposeOnceAsync("once", new Book("a", 10));
        await Assert.ThrowsAsync<CommandRejectedException>(() => cluster.Ledger(1).ProposeAsync(new Book("a", -100)));
        await cluster.StopAsync(1);

        await cluster.StartAsync(1);
        Assert.Equal(15, await cluster.TotalAsync(1));
        Assert.Equal(id, await cluster.Ledger(1).ProposeOnceAsync("once", new Book("a", 10)));
        Assert.Equal(15, await cluster.TotalAsync(1));
        Assert.Equal(0, cluster.SnapshotBytesOf(1));
        Assert.DoesNotContain(cluster.Log, line => line.LogLevel() >= LogLevel.ErrorLevel);
    }

    [Fact]
    public async Task Lagging_member_must_get_a_copy_that_both_sides_delete_afterwards()
    {
        await using LedgerCluster cluster = await LedgerCluster.StartedAsync(3);
        int leader = await cluster.LeaderAsync();
        int lagging = (leader % 3) + 1;
        await cluster.StopAsync(lagging);
        await cluster.BookAsync(leader, 20);
        await cluster.CompactAsync();

        await cluster.StartAsync(lagging);
        Assert.Equal(20, await cluster.TotalAsync(lagging));
        await cluster.LoggedAsync("is installed");
        await Poll.UntilAsync(() => cluster.SnapshotBytesOf(leader) + cluster.SnapshotBytesOf(lagging) == 0);

        await cluster.StopAsync(lagging);
        await cluster.StartAsync(lagging);
        Assert.Equal(20, await cluster.TotalAsync(lagging));
        Assert.False(cluster.HasLogged("no usable snapshot", LogLevel.WarningLevel));
    }

    [Fact]
    public async Task Member_of_a_large_state_that_has_missed_more_than_the_reserve_must_not_need_a_copy()
    {
        const int LargeRows = 20, Rounds = 24, PerRound = 500;
        await using LedgerCluster cluster = new(3) { Settings = "" };
        await cluster.StartAllAsync();
        await cluster.ElectAsync();
        int leader = await cluster.LeaderAsync();
        int lagging = (leader % 3) + 1;
        for (int row = 0; row < LargeRows; row++)
        {
            await BookAsync(new string('a', 1 << 20));
        }

        await cluster.CompactAsync();
        await cluster.StopAsync(lagging);
        for (int round = 0; round < Rounds; round++)
        {
            await Task.WhenAll(Enumerable.Range(0, PerRound).Select(_ => BookAsync("a")));
        }

        await cluster.CompactAsync();
        await cluster.StartAsync(lagging);

        Assert.Equal(LargeRows + (Rounds * PerRound), await cluster.TotalAsync(lagging));
        Assert.False(cluster.HasLogged("is installed"));

        Task BookAsync(string account) => cluster.Ledger(leader).ProposeAsync(new Book(account, 1), TimeSpan.FromMinutes(1));
    }

    [Theory]
    [InlineData("it is missing")]
    [InlineData("it is damaged")]
    [InlineData("it was written beside another journal")]
    [InlineData("before snapshot")]
    public async Task Unusable_store_must_be_recognised_and_fetched_again(string trouble)
    {
        await using LedgerCluster cluster = await LedgerCluster.StartedAsync(3);
        int leader = await cluster.LeaderAsync();
        (int victim, int other) = ((leader % 3) + 1, ((leader + 1) % 3) + 1);
        (string store, string old) = (cluster.StoreOf(victim), cluster.Folder.File("old"));
        await cluster.BookAsync(victim, 1);
        await cluster.StopAsync(victim);
        Copy(store, old);
        await cluster.StartAsync(victim);
        await cluster.BookAsync(leader, 9);
        await cluster.CompactAsync();
        await cluster.StopAsync(victim);

        Directory.Delete(store, recursive: true);
        if (trouble is "it is damaged")
        {
            Directory.CreateDirectory(store);
            await File.WriteAllTextAsync(Path.Combine(store, "state.db"), new string('x', 8192));
        }
        else if (trouble is "before snapshot")
        {
            Copy(old, store);
        }
        else if (trouble is not "it is missing")
        {
            await cluster.StopAsync(other);
            Copy(cluster.StoreOf(other), store);
            await cluster.StartAsync(other);
        }

        await cluster.StartAsync(victim);
        await cluster.WarnedAsync(trouble);
        await cluster.Member(victim).UntilAsync(status => status.IsReady);
        Assert.Equal(10, await cluster.TotalAsync(victim));
        Assert.Equal(trouble.Contains("another", StringComparison.Ordinal), Directory.Exists(Path.Combine(store, "..", "foreign-1")));
    }

    [Fact]
    public async Task Only_voter_must_replay_a_complete_log_into_a_missing_store()
    {
        await using LedgerCluster cluster = await LedgerCluster.StartedAsync(1);
        await cluster.BookAsync(1, 3);
        await cluster.StopAsync(1);
        Directory.Delete(cluster.StoreOf(1), recursive: true);

        await cluster.StartAsync(1);
        Assert.Equal(3, await cluster.TotalAsync(1));
        await cluster.WarnedAsync("it is missing");
    }

    [Fact]
    public async Task Only_voter_must_leave_a_damaged_store_alone_when_nothing_can_replace_it()
    {
        await using LedgerCluster cluster = await LedgerCluster.StartedAsync(1);
        await cluster.BookAsync(1, 5);
        await cluster.CompactAsync();
        await cluster.StopAsync(1);
        string file = Path.Combine(cluster.StoreOf(1), "state.db");
        await File.WriteAllTextAsync(file, new string('x', 8192));

        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => cluster.StartAsync(1));
        Assert.Contains("it is damaged", refusal.ToString(), StringComparison.Ordinal);
        Assert.Equal(new string('x', 8192), await File.ReadAllTextAsync(file));
    }

    [Fact]
    public async Task Rebuild_must_replace_the_store_with_that_of_the_leader()
    {
        await using LedgerCluster cluster = await LedgerCluster.StartedAsync(3);
        int leader = await cluster.LeaderAsync();
        int member = (leader % 3) + 1;
        await cluster.BookAsync(member, 4);
        string witness = Path.Combine(cluster.StoreOf(member), "witness");
        await File.WriteAllTextAsync(witness, "");

        Assert.Equal(RepairOutcome.Done, (await cluster.Member(member).RebuildAsync()).Outcome);
        await Poll.UntilAsync(() => !File.Exists(witness));
        await cluster.Member(member).UntilAsync(status => status.IsReady);
        Assert.Equal(4, await cluster.TotalAsync(member));
    }

    private static void Copy(string from, string to)
    {
        Directory.CreateDirectory(to);
        foreach (string file in Directory.GetFiles(from))
        {
            File.Copy(file, Path.Combine(to, Path.GetFileName(file)));
        }
    }
}
