using RaftActors.Protocol;
using RaftActors.Tests.Shared;
using static RaftActors.TestKit.Tests.Replicas.Clusters;
using static RaftActors.TestKit.Tests.Replicas.Wallets;

namespace RaftActors.TestKit.Tests.Replicas;

/// <summary>A build that gives old entries other results never serves, and is cured by a rollback.</summary>
[Trait("Tier", "Quick")]
public sealed class ReplaySpec
{
    private readonly Dictionary<NodeId, Func<Wallet>> _deployed = [];

    [Theory]
    [Trait("Tier", "Full")]
    [InlineData("plain", 1, false)]
    [InlineData("plain", 3, true)]
    [InlineData("saved", 1, true)]
    [InlineData("saved", 3, false)]
    [InlineData("hashed", 1, false)]
    [InlineData("hashed", 3, true)]
    [InlineData("streamed", 1, true)]
    [InlineData("streamed", 3, false)]
    public void Replay_with_other_results_must_stop_the_first_member_until_it_is_rolled_back(string kind, int members, bool isKilled)
    {
        using LocalCluster cluster = Filled(() => Build(kind, Rounded), members);
        cluster.Pass(!isKilled ? 0 : members == 1 ? 1.1 : 11);

        Deploy(cluster, One, () => Build(kind, Exact, version: 1), isKilled);

        string reason = AssertNeverReady(cluster, One);
        Assert.Contains("has not led to the state that this member had", reason, StringComparison.Ordinal);
        Assert.Contains("history-revision", reason, StringComparison.Ordinal);
        Assert.IsType<SnapshotFailed>(cluster.TakeSnapshot(One));
        Assert.All(cluster.Members, m => Assert.Equal(0, cluster.Status(m).EffectiveVersion));

        Deploy(cluster, One, () => Build(kind, Exact, version: 1), isKilled);
        AssertNeverReady(cluster, One);
        Deploy(cluster, One, () => Build(kind, Rounded), isKilled);
        AssertServed(cluster, 0);
    }

    [Theory]
    [InlineData("plain")]
    [InlineData("saved")]
    public void Entries_after_the_checkpoint_must_be_compared_before_a_killed_member_is_ready_or_takes_a_snapshot(string kind)
    {
        using LocalCluster cluster = Filled(() => Build(kind, Rounded), settings: "snapshot-every-entries = 20");
        NodeId first = cluster.Follower();
        cluster.Crash(first);
        _deployed[first] = () => kind == "plain" ? new After.Wallet(Exact) : new After.Saved(Exact);
        Array.ForEach([.. Enumerable.Repeat(0.1, 30)], amount => cluster.Propose<Receipt>(cluster.Serving(), new Book(amount)));

        cluster.Restart(first);

        Assert.Contains("roll that back", AssertNeverReady(cluster, first), StringComparison.Ordinal);
        Assert.Equal(LogIndex.Zero, cluster.Status(first).SnapshotIndex);
        Deploy(cluster, first, () => Build(kind, Rounded));
        AssertServed(cluster, 3);
    }

    [Fact]
    public void Replay_that_stands_still_for_minutes_must_be_checked_before_a_snapshot_is_taken()
    {
        using LocalCluster cluster = Filled(() => new Saved(Rounded), settings: "snapshot-every-entries = 20");
        NodeId first = cluster.Follower();
        cluster.Crash(first);
        _deployed[first] = () => new After.Saved(Exact);
        Array.ForEach([.. Enumerable.Repeat(0.1, 30)], amount => cluster.Propose<Receipt>(cluster.Serving(), new Book(amount)));
        cluster.Restart(first);
        var member = cluster.MemberOf(first);
        cluster.RunUntil(() => member.Stream?.Link.Status.HoldsNode == true);

        member.Run!.Block(member.Stream!);
        cluster.Pass(120);
        member.Run.Unblock();

        AssertNeverReady(cluster, first);
        Assert.Equal(LogIndex.Zero, cluster.Status(first).SnapshotIndex);
        Deploy(cluster, first, () => new Saved(Rounded));
        AssertServed(cluster, 3);
    }

    [Fact]
    public void Members_whose_replays_are_wrong_must_not_confirm_each_other_or_outvote_the_old_build()
    {
        using LocalCluster cluster = Filled(() => new Saved(Rounded));
        Deploy(cluster, One, () => new Saved(Exact, 1));
        Deploy(cluster, Two, () => new Saved(Exact, 1));
        AssertNeverReady(cluster, One);
        AssertNeverReady(cluster, Two);
        Assert.Equal(Three, cluster.Serving());
        Assert.Equal(0, cluster.Query<decimal>(Three, "balance"));

        Deploy(cluster, Three, () => new Saved(Exact, 1));
        AssertNeverReady(cluster, Three);

        Assert.All(cluster.Members, m => Assert.Equal(0, cluster.Status(m).EffectiveVersion));
        Assert.All(cluster.Members, m => Deploy(cluster, m, () => new Saved(Rounded)));
        AssertServed(cluster, 0);
    }

    [Fact]
    public void Member_whose_checkpoint_was_wrong_must_be_cleared_by_the_majority()
    {
        using LocalCluster cluster = Filled(() => new Saved(Rounded));
        NodeId odd = cluster.Follower();
        cluster.TypedStateMachine<Wallet>(odd).Balance++;

        Deploy(cluster, odd, () => new Saved(Rounded));

        AssertServed(cluster, 0);
        Assert.Contains(cluster.Trace.Lines, line => line.Contains("has not led to the state", StringComparison.Ordinal));
    }

    [Theory]
    [Trait("Tier", "Full")]
    [InlineData("saved", "renamed")]
    [InlineData("saved", "retyped")]
    [InlineData("saved", "reduced")]
    [InlineData("saved", "hashed")]
    [InlineData("plain", "saved")]
    [InlineData("hashed", "hashed otherwise")]
    [InlineData("summed", "summed otherwise")]
    [InlineData("numbered", "renumbered")]
    [InlineData("totalled", "totalled otherwise")]
    [InlineData("listed", "listed copy")]
    [InlineData("listed copy", "listed")]
    [InlineData("pouched", "pouched wider")]
    public void Other_shape_or_hash_function_must_raise_no_alarm_and_hide_no_changed_result(string before, string after)
    {
        using LocalCluster cluster = Filled(() => Build(before, Rounded));
        Deploy(cluster, One, () => Build(after, Exact));
        AssertNeverReady(cluster, One);

        foreach (NodeId member in cluster.Members)
        {
            Deploy(cluster, member, () => Build(after, Rounded));
            cluster.Until(member, StreamHealth.Healthy);
            cluster.Propose<Receipt>(cluster.Serving(), new Book(1));
            cluster.Pass(11);
            Assert.All(cluster.Members, m => Assert.Equal(StreamHealth.Healthy, cluster.Status(m).Health));
        }

        Deploy(cluster, One, () => Build(after, Rounded));
        AssertServed(cluster, 3);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void Members_of_two_builds_must_be_compared_unless_only_one_copies_a_list(bool didCopy, bool isSameSave)
    {
        using LocalCluster cluster = Filled(() => new Before.Lister(didCopy));

        Deploy(cluster, One, () => new After.Lister(copies: isSameSave == didCopy));
        cluster.Until(One, StreamHealth.Healthy);
        cluster.TypedStateMachine<Wallet>(One).Balance += isSameSave ? 1 : 0;
        cluster.Propose<Receipt>(cluster.Serving(), new Book(1));
        cluster.Pass(25);

        Assert.Equal(isSameSave ? StreamHealth.Diverged : StreamHealth.Healthy, cluster.Status(One).Health);
    }

    [Fact]
    public void State_must_be_checked_through_renames_and_added_members_although_no_result_differs()
    {
        using LocalCluster cluster = Filled(() => new Saved(Rounded), members: 1);
        cluster.TypedStateMachine<Wallet>(One).Balance++;

        Deploy(cluster, One, () => new Renamed.Saved(Rounded));

        AssertNeverReady(cluster, One);
        Assert.Equal(RepairOutcome.Refused, cluster.Wait(cluster.BeginRebuild(One)).Outcome);
    }

    [Fact]
    public void State_machine_that_is_not_deterministic_must_be_reported_and_keep_serving()
    {
        int calls = 0;
        using LocalCluster cluster = Filled(() => new Saved(Rounded), members: 1);

        for (int life = 0; life < 2; life++)
        {
            Deploy(cluster, One, () => new Saved(_ => ++calls));
            StreamStatus status = cluster.UntilAny(s => s is { Health: StreamHealth.Disputed, IsReady: true });
            Assert.Contains("although code and runtime were the same", status.HealthReason, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void Single_node_whose_state_is_changed_outside_of_Apply_must_serve_after_a_restart_and_after_deployments()
    {
        using LocalCluster cluster = Filled(() => new Saved(Rounded), members: 1);
        Func<Wallet>[] builds = [() => new Saved(Rounded), () => new After.Saved(Rounded), () => new Saved(Rounded, 1)];

        foreach (Func<Wallet> build in builds)
        {
            cluster.TypedStateMachine<Wallet>(One).Balance++;
            cluster.Propose<Receipt>(One, new Book(1));
            Deploy(cluster, One, build);
            AssertDisputed(cluster, One);
        }
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(3, false)]
    [InlineData(3, true)]
    public void State_machine_that_skips_what_its_database_has_must_serve_after_restarts_and_deployments(int members, bool isKilled)
    {
        Dictionary<NodeId, Dictionary<double, decimal>> databases = new() { [One] = [], [Two] = [], [Three] = [] };
        using LocalCluster cluster = Start(1, id => _deployed.GetValueOrDefault(id, () => new Before.Mirror(databases[id]))(), "", members);
        int amount = 0;
        Array.ForEach([++amount, ++amount], one => cluster.Propose<Receipt>(cluster.Serving(), new Book(one)));
        AssertServed(cluster, 3);

        foreach (bool isNew in (bool[])[false, true, false])
        {
            foreach (NodeId member in cluster.Members)
            {
                Deploy(cluster, member, () => isNew ? new After.Mirror(databases[member]) : new Before.Mirror(databases[member]), isKilled);
                AssertDisputed(cluster, member);
                cluster.Propose<Receipt>(cluster.Serving(), new Book(++amount));
                cluster.Pass(11);
                Assert.All(cluster.Members, m => Assert.True(cluster.Status(m).IsReady, cluster.Status(m).HealthReason));
            }
        }
    }

    [Fact]
    public void State_machine_that_skips_what_its_database_has_must_not_be_outvoted_by_other_platforms_without_a_checkpoint()
    {
        Dictionary<NodeId, Dictionary<double, decimal>> databases = new() { [One] = [], [Two] = [], [Three] = [] };
        using LocalCluster cluster = Start(
            1, id => Activator.CreateInstance(OtherPlatform.Publish(typeof(Before.Mirror), id == One ? "arm64" : "x64"), databases[id])!);
        Array.ForEach([1, 2], amount => cluster.Propose<Receipt>(cluster.Serving(), new Book(amount)));
        AssertServed(cluster, 3);

        cluster.Crash(One);
        cluster.Restart(One);

        StreamStatus status = cluster.Until(One, StreamHealth.Disputed);
        Assert.True(status.IsReady);
        Assert.Contains("the members' results up to index", status.HealthReason, StringComparison.Ordinal);
    }

    [Fact]
    public void Rollback_must_let_a_state_machine_that_is_not_deterministic_serve_again()
    {
        int calls = 0;
        using LocalCluster cluster = Filled(() => new Saved(Rounded), members: 1);
        Deploy(cluster, One, () => new Renamed.Saved(_ => ++calls));
        AssertNeverReady(cluster, One);

        Deploy(cluster, One, () => new Saved(_ => ++calls));

        cluster.UntilAny(s => s is { Health: StreamHealth.Disputed, IsReady: true });
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Command_that_gains_the_result_type_of_another_must_raise_no_alarm(int members)
    {
        HashSet<NodeId> deployed = [];
        using LocalCluster cluster = Start(1, id => new Teller(answersAll: deployed.Contains(id)), members: members);
        cluster.Propose(cluster.Serving(), new Deposit(10));
        cluster.Propose(cluster.Serving(), new Divide(2));
        cluster.Pass(1);

        foreach (NodeId member in cluster.Members)
        {
            cluster.Stop(member);
            deployed.Add(member);
            cluster.Restart(member);
            cluster.Until(member, StreamHealth.Healthy);
        }
    }

    [Theory]
    [InlineData(false, "hashes its state in another way")]
    [InlineData(true, "it cannot be hashed")]
    public void Comparison_that_stays_off_must_degrade_the_member_and_say_why(bool throws, string reason)
    {
        using LocalCluster cluster = Filled(() => new Hashed(Rounded), settings: "state-check-interval = 1s");
        cluster.Propose<Receipt>(cluster.Serving(), new Book(1));

        Deploy(cluster, One, () => throws ? new Unhashable() : new HashedOtherwise(Rounded));

        cluster.Until(One, StreamHealth.Healthy);
        StreamStatus status = cluster.Until(One, StreamHealth.Degraded);
        Assert.True(status.IsReady);
        Assert.Contains(reason, status.HealthReason, StringComparison.Ordinal);
        Assert.All([Two, Three], m => Assert.Equal(StreamHealth.Healthy, cluster.Status(m).Health));
    }

    [Fact]
    public void Only_running_member_with_a_state_must_name_the_one_that_is_down()
    {
        using LocalCluster cluster = new(new LocalClusterOptions
        {
            TypedStateMachine = _ => new Saved(Rounded),
            Kind = id => id == Three ? MemberKind.LogOnly : MemberKind.Voter,
            Seed = 1,
            Settings = "state-check-interval = 1s",
        });
        NodeId leader = cluster.Serving(), other = leader == One ? Two : One;
        cluster.Pass(3);
        cluster.Crash(leader);
        cluster.Propose<Receipt>(cluster.Serving(), new Book(1));

        cluster.Pass(30);

        Assert.Contains($"Look at member {leader}", cluster.Status(other).HealthReason, StringComparison.Ordinal);
    }

    private static Wallet Build(string kind, Func<double, decimal> convert, int version = 0) => kind switch
    {
        "plain" => new Wallet(convert, version),
        "saved" => new Saved(convert, version),
        "hashed" => new Hashed(convert, version),
        "streamed" => new Streamed(convert, version),
        "hashed otherwise" => new HashedOtherwise(convert),
        "summed" => new Summed(convert),
        "summed otherwise" => new SummedOtherwise(convert),
        "renamed" => new Renamed.Saved(convert),
        "retyped" => new Retyped.Saved(convert),
        "numbered" => new Numbered.Sided(convert),
        "renumbered" => new Renumbered.Sided(convert),
        "totalled" => new Totalled(convert),
        "totalled otherwise" => new TotalledOtherwise(convert),
        "listed" => new Listed(convert),
        "listed copy" => new ListedCopy(convert),
        "pouched" => new Pouched(convert),
        "pouched wider" => new PouchedWider(convert),
        _ => new Reduced.Saved(convert),
    };

    private static string AssertNeverReady(LocalCluster cluster, NodeId member)
    {
        for (TimeSpan begin = cluster.Now; cluster.Now - begin < TimeSpan.FromSeconds(15);)
        {
            Assert.False(cluster.Status(member).IsReady);
            cluster.Pass(cluster.Now - begin < TimeSpan.FromSeconds(3) ? 0.02 : 1);
        }

        Assert.Equal(StreamHealth.Diverged, cluster.Status(member).Health);
        return cluster.Status(member).HealthReason!;
    }

    private static void AssertDisputed(LocalCluster cluster, NodeId member)
    {
        StreamStatus status = cluster.Until(member, StreamHealth.Disputed);
        Assert.True(status.IsReady);
        Assert.Contains("outside of Apply", status.HealthReason, StringComparison.Ordinal);
        Assert.Contains("state-check-interval = 0", status.HealthReason, StringComparison.Ordinal);
    }

    private static void AssertServed(LocalCluster cluster, decimal balance)
    {
        cluster.UntilAll(s => s.Health == StreamHealth.Healthy);
        Assert.All(cluster.Members, m => Assert.Equal(balance, cluster.Query<decimal>(m, "balance")));
    }

    private LocalCluster Filled(Func<Wallet> build, int members = 3, string settings = "")
    {
        LocalCluster cluster = Start(1, id => _deployed.GetValueOrDefault(id, build)(), settings, members);
        Array.ForEach([100, -19.99, -80.01], amount => cluster.Propose<Receipt>(cluster.Serving(), new Book(amount)));
        AssertServed(cluster, 0);
        return cluster;
    }

    private void Deploy(LocalCluster cluster, NodeId member, Func<Wallet> build, bool isKilled = false)
    {
        if (isKilled)
        {
            cluster.Crash(member);
        }
        else
        {
            cluster.Stop(member);
        }

        _deployed[member] = build;
        cluster.Restart(member);
    }

    private sealed class Teller(bool answersAll) : IStateMachine<LedgerCommand, object?>
    {
        private long _balance;

        public object? Apply(LedgerCommand command)
        {
            _balance = command is Deposit deposit ? _balance + deposit.Amount : _balance / ((Divide)command).By;
            return command is Deposit || answersAll ? _balance : null;
        }
    }

    private sealed class Unhashable() : Saved(Rounded), IStateMachine<Book, Receipt>
    {
        public ulong StateHash() => throw new InvalidOperationException("This hash has a bug.");
    }
}
