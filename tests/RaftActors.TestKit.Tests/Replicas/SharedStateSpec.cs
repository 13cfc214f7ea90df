using RaftActors.Protocol;
using RaftActors.TestKit.Tests.Tables;
using static RaftActors.TestKit.Tests.Replicas.Clusters;
using static RaftActors.TestKit.Tests.Replicas.SharedTills;

namespace RaftActors.TestKit.Tests.Replicas;

/// <summary>A new object within a living process reaches the state that the member had, or the member stops and says why.</summary>
[Trait("Tier", "Quick")]
public sealed class SharedStateSpec
{
    private const string LeftOver = "Book.Balance still holds the state of its predecessor";

    private static readonly Pay Bug = new(-7);

    // The singleton of each member's process.
    private readonly Dictionary<NodeId, Book> _books = new() { [One] = new(), [Two] = new(), [Three] = new() };
    private int _instances;

    [Theory]
    [InlineData(typeof(Saved), false, "")]
    [InlineData(typeof(Saved), true, "")]
    [InlineData(typeof(Saved), false, "state-check-interval = 0")]
    [InlineData(typeof(Live), false, "")]
    [InlineData(typeof(Resetting), false, "")]
    [InlineData(typeof(Streamed), true, "")]
    [InlineData(typeof(Metered), false, "")]
    [InlineData(typeof(Declared), false, "")]
    [InlineData(typeof(Declared), true, "")]
    [InlineData(typeof(Logging), false, "")]
    [InlineData(typeof(Invalidating), false, "")]
    [InlineData(typeof(Memoizing), false, "")]
    [InlineData(typeof(Tracing), false, "")]
    [InlineData(typeof(Stamping), false, "")]
    [InlineData(typeof(Cyclic), false, "")]
    public void Undo_must_give_the_balance_before_the_command(Type till, bool hasSnapshot, string settings)
    {
        using LocalCluster cluster = Paid(till, hasSnapshot, settings);
        foreach (long balance in (long[])[300, 400, 500])
        {
            Assert.True(Assert.Throws<ProposalFailedException>(() => cluster.Send(Bug)).IsCertainlyNotApplied);
            AssertServes(cluster, balance);
            cluster.Send(new Pay(100));
            cluster.Pass(6);
        }
    }

    [Theory]
    [InlineData(typeof(Silent), false, LeftOver)]
    [InlineData(typeof(Streamed), false, LeftOver)]
    [InlineData(typeof(Omitting), false, LeftOver)]
    [InlineData(typeof(Listed), false, "Listed.Lines still holds")]
    [InlineData(typeof(Merging), false, "Load adds to that")]
    [InlineData(typeof(Merging), true, "Load adds to that")]
    [InlineData(typeof(Hidden), false, "other results")]
    [InlineData(typeof(Numbered), false, "has not led to the state")]
    [InlineData(typeof(Printing), false, "Book._exact still holds")]
    [InlineData(typeof(Atomic), false, "Book._atomic still holds")]
    [InlineData(typeof(Filtering), false, "Listed.Lines still holds")]
    [InlineData(typeof(Opening), false, "Book.Accounts still holds")]
    [InlineData(typeof(Keyed), false, "the replay has changed it again")]
    [InlineData(typeof(Locating), false, LeftOver)]
    [InlineData(typeof(Moving), false, "Book.Pots still holds")]
    [InlineData(typeof(Nested), false, "Book.Pages still holds")]
    [InlineData(typeof(Tupled), false, "Book.Totals still holds")]
    [InlineData(typeof(Generic), false, "._items still holds")]
    [InlineData(typeof(Serializing), false, LeftOver)]
    [InlineData(typeof(Deferred), false, LeftOver)]
    [InlineData(typeof(Copying), false, "Book.ById still holds")]
    [InlineData(typeof(Deduplicating), false, "Commands change Book.Seen")]
    [InlineData(typeof(Overwriting), false, "Commands change Book.Seen")]
    [InlineData(typeof(Hashed), false, "Commands change Book.Seen")]
    [InlineData(typeof(Swelling), false, "Commands change Book.Seen")]
    public void Undo_that_gives_another_state_must_stop_the_members_until_their_processes_restart(Type till, bool hasSnapshot, string why)
    {
        using LocalCluster cluster = Paid(till, hasSnapshot);
        cluster.BeginPropose(cluster.Serving(), Bug);

        AssertStops(cluster, why);
        RestartProcesses(cluster);
        AssertServes(cluster, 300);
    }

    [Theory]
    [InlineData(typeof(Overwriting))]
    [InlineData(typeof(OverwritingSaved))]
    [InlineData(typeof(OverwritingHashed))]
    public void Command_that_overwrites_the_state_must_not_hide_a_difference_in_the_last_payment(Type till)
    {
        using LocalCluster cluster = Start(1, id => Activator.CreateInstance(till, _books[id])!, members: 1);
        foreach (long amount in Enumerable.Repeat(0, 400).Append(100))
        {
            cluster.Send(new Pay(amount));
        }

        cluster.BeginPropose(One, Bug);

        AssertStops(cluster, "Commands change Book.Seen");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Load_that_forgets_the_state_must_stop_an_undo_from_a_snapshot_or_a_copy(bool hasSnapshot)
    {
        using LocalCluster cluster = Paid(typeof(Forgetful), hasSnapshot);
        if (!hasSnapshot)
        {
            Assert.Throws<ProposalFailedException>(() => cluster.Send(Bug));
            AssertServes(cluster, 300);
        }

        cluster.BeginPropose(cluster.Serving(), Bug);

        AssertStops(cluster, "Save and Load must cover all of it");
    }

    [Theory]
    [InlineData(typeof(SavedStatic), null)]
    [InlineData(typeof(Static<SharedStateSpec>), "Balance still holds")]
    [InlineData(typeof(StaticIds), "Commands change StaticIds._last")]
    public void Static_field_must_count_like_a_singleton(Type till, string? why)
    {
        using LocalCluster cluster = Start(1, _ => Activator.CreateInstance(till)!, members: 1);
        cluster.Send(new Pay(300));
        cluster.Wait(cluster.BeginPropose(One, Bug));

        AssertRestoredUnless(cluster, why);
    }

    [Theory]
    [InlineData(typeof(Saved), null)]
    [InlineData(typeof(Metered), null)]
    [InlineData(typeof(Silent), LeftOver)]
    [InlineData(typeof(Streamed), LeftOver)]
    [InlineData(typeof(Hidden), "other results")]
    [InlineData(typeof(Numbered), "has not led to the state")]
    [InlineData(typeof(Declared), null)]
    [InlineData(typeof(Keyed), "the replay has changed it again")]
    [InlineData(typeof(Deduplicating), "Commands change Book.Seen")]
    [InlineData(typeof(Overwriting), "Commands change Book.Seen")]
    [InlineData(typeof(Hashed), "Commands change Book.Seen")]
    public void Restart_after_a_skip_must_give_the_balance_or_stop(Type till, string? why)
    {
        using LocalCluster cluster = Paid(till, settings: StopOnException);
        LogIndex entry = cluster.Status(cluster.Serving()).LastEntry.Index.Next;
        cluster.BeginPropose(cluster.Serving(), Bug);
        cluster.UntilAll(status => status.Health == StreamHealth.Failed);

        Assert.Equal(RepairOutcome.Done, cluster.Skip(entry).Outcome);

        cluster.Pass(10);
        AssertRestoredUnless(cluster, why);
    }

    [Theory]
    [InlineData(typeof(Saved), true, 300)]
    [InlineData(typeof(Saved), false, 600)]
    [InlineData(typeof(Resetting), false, 600)]
    public void Migration_must_be_kept_or_undone_while_queries_arrive(Type till, bool fails, long balance)
    {
        using LocalCluster cluster = Paid(till);
        RestartProcesses(cluster, version: 1, fails);
        byte[] query = cluster.CodecOf(One).EncodeQuery("balance");
        cluster.RunUntil(() => _books.Values.Any(book => book.Balance == 600));
        int before = _instances;

        // Only a migration that stays open for a while gets a second instance.
        cluster.Members.ToList().ForEach(member => cluster.DelayJournal(member, TimeSpan.FromSeconds(0.6)));
        cluster.Pass(0.5);
        cluster.Members.ToList().ForEach(member => cluster.BeginQuery(member, query, ReadConsistency.Stale));
        cluster.Pass(3);

        Assert.Equal(till == typeof(Saved), _instances > before);
        Assert.All(cluster.Members, member => Assert.Equal(balance, cluster.Query<long>(member, "balance")));
    }

    [Fact]
    public void Member_that_still_migrates_must_not_answer_from_before_a_later_write()
    {
        using LocalCluster cluster = Start(1, member => new Unshared(_books[member].Version));
        cluster.Send(new Pay(300));
        RestartProcesses(cluster, version: 1);
        cluster.UntilAll(status => status.AppliedIndex > LogIndex.Zero);
        cluster.RunUntil(() => cluster.Members.All(member => cluster.TypedStateMachine<Unshared>(member).Save() == 600));
        NodeId leader = cluster.WaitForLeader();
        NodeId slow = cluster.Members.First(member => member != leader);
        cluster.DelayJournal(slow, TimeSpan.FromSeconds(2));
        cluster.Pass(0.5);

        cluster.Propose<long>(leader, new Pay(1));

        Assert.Equal(0, cluster.Status(slow).EffectiveVersion);
        Assert.Equal(601, cluster.Query<long>(slow, "balance"));
    }

    [Fact]
    public void Member_that_is_known_not_to_repeat_its_results_must_keep_serving()
    {
        using LocalCluster cluster = Start(1, id => new Numbered(_books[id]), members: 1);
        cluster.Send(new Pay(300));
        cluster.Stop(One);
        cluster.Restart(One);
        cluster.Until(One, StreamHealth.Disputed);

        Assert.True(Assert.Throws<ProposalFailedException>(() => cluster.Send(Bug)).IsCertainlyNotApplied);

        Assert.Equal(300, cluster.Query<long>(One, "balance"));
    }

    [Theory]
    [InlineData(typeof(Saved))]
    [InlineData(typeof(Silent))]
    public async Task Check_must_find_a_shared_state_that_no_result_shows(Type till)
    {
        StateMachineCheckException found = await Assert.ThrowsAsync<StateMachineCheckException>(() => StateMachineCheck.RunStrictAsync(
            () => (IStateMachine<Pay, long>)Activator.CreateInstance(till, _books[One])!, [new Pay(100)], ["balance"]));

        Assert.Contains("has changed another", found.Message, StringComparison.Ordinal);
    }

    private static void AssertRestoredUnless(LocalCluster cluster, string? why)
    {
        if (why is null)
        {
            AssertServes(cluster, 300);
        }
        else
        {
            AssertStops(cluster, why);
        }
    }

    private static void AssertServes(LocalCluster cluster, long balance)
    {
        cluster.UntilAll(status => status.Health == StreamHealth.Healthy);
        Assert.All(cluster.Members, member => Assert.Equal(balance, cluster.Query<long>(member, "balance")));
    }

    private static void AssertStops(LocalCluster cluster, string why) => Assert.All(
        cluster.Members, m => Assert.Contains(why, cluster.Until(m, StreamHealth.Failed).FailureReason, StringComparison.Ordinal));

    private void RestartProcesses(LocalCluster cluster, int version = 0, bool failsMigration = false)
    {
        foreach (NodeId member in cluster.Members)
        {
            cluster.Crash(member);
            _books[member] = new() { Version = version, FailsMigration = failsMigration };
        }

        cluster.Members.ToList().ForEach(cluster.Restart);
    }

    private LocalCluster Paid(Type till, bool hasSnapshot = false, string settings = "")
    {
        LocalCluster cluster = Start(1, Create, settings);
        cluster.Send(new Pay(100));
        cluster.Send(new Pay(100));
        if (hasSnapshot)
        {
            cluster.SnapshotAll();
        }

        cluster.Send(new Pay(100));
        AssertServes(cluster, 300);
        return cluster;

        object Create(NodeId member)
        {
            _instances++;
            return Activator.CreateInstance(till, _books[member])!;
        }
    }
}
