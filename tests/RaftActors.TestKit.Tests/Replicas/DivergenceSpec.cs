using RaftActors.Protocol;
using static RaftActors.TestKit.Tests.Replicas.Clusters;

namespace RaftActors.TestKit.Tests.Replicas;

/// <summary>Members compare their states by themselves, and one that differs is rebuilt from the others.</summary>
[Trait("Tier", "Quick")]
public sealed class DivergenceSpec
{
    private static readonly LocalNetworkOptions Lossy = new() { Loss = 0.05, Duplication = 0.1, MaxDelay = TimeSpan.FromMilliseconds(10) };

    [Theory]
    [InlineData(1UL, false)]
    [InlineData(2UL, true)]
    public void Member_that_differs_must_stop_serving_and_leading_until_it_is_rebuilt(ulong seed, bool leads)
    {
        using LocalCluster cluster = Filled(seed);
        NodeId odd = leads ? cluster.Serving() : cluster.Follower();
        cluster.Ledger(odd).Balance = 0;
        cluster.TakeSnapshot(odd);

        StreamStatus status = cluster.Until(odd, StreamHealth.Diverged);
        Assert.False(status.IsReady);
        Assert.Contains("raftactors rebuild", status.HealthReason, StringComparison.Ordinal);
        Assert.Contains(cluster.Trace.Lines, line => line.Contains("has diverged", StringComparison.Ordinal));
        Assert.NotEqual(odd, cluster.Serving());
        Assert.Throws<QueryFailedException>(() => cluster.Query<long>(odd, "balance"));

        cluster.Redeploy(odd);
        cluster.Until(odd, StreamHealth.Diverged);
        cluster.Rebuild(odd);
        cluster.AssertBalance(100);

        cluster.Redeploy(odd);
        cluster.UntilAll(s => s.VerifiedIndex == s.CommitIndex);
        cluster.AssertBalance(100);
    }

    [Theory]
    [InlineData(3UL)]
    [InlineData(4UL)]
    [InlineData(5UL)]
    public void Divergence_must_be_found_and_repaired_under_load_on_a_lossy_network(ulong seed)
    {
        using LocalCluster cluster = Filled(seed, "snapshot-block-bytes = 4KiB, state-check-interval = 1s");
        NodeId odd = cluster.Follower();
        cluster.Ledger(odd).Balance++;
        cluster.SetNetwork(Lossy);

        WriteUntil(cluster, () => cluster.Status(odd).Health == StreamHealth.Diverged);
        ClusterCall<RepairAnswer> rebuild = cluster.BeginRebuild(odd);
        WriteUntil(cluster, () => rebuild.IsCompleted);

        Assert.Equal(RepairOutcome.Done, rebuild.Answer!.Outcome);
        cluster.Pass(5);
        cluster.AssertBalance(cluster.Ledger(cluster.Serving()).Balance);
        cluster.AssertNoAcknowledgedWriteLost();
    }

    [Fact]
    public void Rebuild_must_be_repeatable_after_a_crash_in_the_middle()
    {
        List<int> saves = [];
        InterruptRepair(run =>
        {
            using LocalCluster cluster = Filled(6, "snapshot-block-bytes = 4KiB");
            NodeId odd = cluster.Follower();
            cluster.Ledger(odd).Balance++;
            cluster.TakeSnapshot(odd);
            long start = cluster.Trace.Count;
            run(cluster, cluster.BeginRebuild(odd));
            saves.Add(cluster.Trace.Lines.TakeLast((int)(cluster.Trace.Count - start))
                .Count(line => line.Contains("snapshot store: save", StringComparison.Ordinal)));
            cluster.Redeploy(odd);

            cluster.Rebuild(odd);

            cluster.AssertBalance(100);
        });

        // A crash has left a partial copy: the first half of the saves is the leader's snapshot, and the second the member's copy of it.
        Assert.Contains(saves, count => count > saves.Max() / 2 && count < saves.Max());
    }

    [Fact]
    public void Without_a_majority_all_must_say_so_and_the_operator_chooses_the_state()
    {
        using LocalCluster cluster = Filled(7);
        NodeId leader = cluster.Serving();
        NodeId[] others = [.. cluster.Members.Except([leader])];
        cluster.Ledger(others[0]).Balance = 1;
        cluster.Ledger(others[1]).Balance = 2;

        cluster.UntilAll(s => s is { Health: StreamHealth.Disputed, IsReady: true });
        Assert.Equal(RepairOutcome.Refused, cluster.Wait(cluster.BeginRebuild(leader)).Outcome);
        cluster.Rebuild(others[0]);
        cluster.Until(others[1], StreamHealth.Diverged);
        cluster.Rebuild(others[1]);

        cluster.AssertBalance(100);
    }

    [Fact]
    public void Setting_must_let_writes_go_on_without_a_majority()
    {
        using LocalCluster cluster = Filled(7, "read-only-when-disputed = off");
        NodeId[] others = [.. cluster.Members.Except([cluster.Serving()])];
        Array.ForEach(others, member => cluster.Ledger(member).Balance = member.Value);

        cluster.UntilAll(s => s is { Health: StreamHealth.Disputed, IsReady: true });

        Assert.Equal(101, cluster.Send(new Deposit(1)));
    }

    [Fact]
    public void Two_that_differ_must_be_disputed_until_the_third_returns()
    {
        using LocalCluster cluster = Filled(8);
        NodeId absent = cluster.Follower();
        cluster.Crash(absent);
        NodeId odd = cluster.Follower();
        cluster.Ledger(odd).Balance = 1;
        cluster.UntilAll(s => s.Health == StreamHealth.Disputed);

        cluster.Restart(absent);

        cluster.UntilAll(s => s.Health == (s.Node == odd ? StreamHealth.Diverged : StreamHealth.Healthy));
        Assert.Equal(101, cluster.Send(new Deposit(1)));
    }

    [Fact]
    public void Member_without_snapshots_must_be_rebuilt_from_its_log()
    {
        using LocalCluster cluster = Start(9, _ => new Ledger());
        cluster.Send(new Deposit(100));
        NodeId odd = cluster.Follower();
        cluster.Ledger(odd).Balance += 5;
        cluster.Until(odd, StreamHealth.Diverged);

        cluster.Rebuild(odd);

        cluster.AssertBalance(100);
    }

    [Fact]
    public void Deployment_that_changes_the_hash_must_raise_no_alarm()
    {
        HashSet<NodeId> deployed = [];
        using LocalCluster cluster = Start(10, id => deployed.Contains(id) ? new OtherHash() : new SavedLedger());
        foreach (NodeId member in cluster.Members)
        {
            cluster.Send(new Deposit(1));
            deployed.Add(member);
            cluster.Redeploy(member);
            cluster.Pass(25);
            Assert.All(cluster.Members, m => Assert.Equal(StreamHealth.Healthy, cluster.Status(m).Health));
        }

        cluster.UntilAll(s => s.VerifiedIndex == s.CommitIndex);
    }

    [Theory]
    [InlineData(11UL)]
    [InlineData(12UL)]
    public void Crashes_snapshots_and_lag_must_raise_no_alarm(ulong seed)
    {
        const string Settings = "state-check-interval = 200ms, snapshot-every-entries = 25, snapshot-reserved-entries = 2";
        using LocalCluster cluster = Filled(seed, Settings);
        cluster.SetNetwork(Lossy);
        foreach (NodeId member in cluster.Members)
        {
            TimeSpan begin = cluster.Now;
            cluster.Crash(member, loseUnconfirmed: true);
            WriteUntil(cluster, () => cluster.Now - begin > TimeSpan.FromSeconds(3));
            cluster.Restart(member);
            WriteUntil(cluster, () => cluster.Status(member).VerifiedIndex > LogIndex.Zero);
            Assert.DoesNotContain(cluster.Members, m => cluster.Status(m).Health is StreamHealth.Diverged or StreamHealth.Disputed);
        }
    }

    [Theory]
    [InlineData("", 2)]
    [InlineData("state-check-interval = 0s", 0)]
    public void Idle_stream_must_be_hashed_rarely_and_get_no_entries(string settings, int hashes)
    {
        using LocalCluster cluster = Filled(13, settings);
        EntryId last = cluster.Status(One).LastEntry;
        int before = cluster.Ledger(One).Hashes;

        cluster.Pass(330);

        Assert.Equal(hashes, cluster.Ledger(One).Hashes - before);
        Assert.Equal(last, cluster.Status(One).LastEntry);
    }

    [Fact]
    public void Expensive_hash_must_take_at_most_half_a_percent_of_the_time()
    {
        using LocalCluster cluster = Filled(14, "state-check-interval = 1s");
        cluster.Network.Rewrite = (_, _, frame) => Frames.WithHashCost(frame, TimeSpan.FromMilliseconds(100));
        int before = cluster.Ledger(One).Hashes;

        for (int second = 0; second < 60; second++)
        {
            cluster.BeginPropose(One, new Deposit(1));
            cluster.Pass(1);
        }

        Assert.Equal(3, cluster.Ledger(One).Hashes - before);
    }

    private static LocalCluster Filled(ulong seed, string settings = "")
    {
        LocalCluster cluster = Start(seed, _ => new SavedLedger(), settings);
        cluster.Send(new Deposit(100));
        cluster.AssertBalance(100);
        return cluster;
    }

    private static void WriteUntil(LocalCluster cluster, Func<bool> condition)
    {
        for (int i = 0; !condition(); i++)
        {
            Assert.True(i < 3000, $"not in time: {cluster}");
            cluster.BeginPropose(cluster.Running[i % cluster.Running.Count], new Deposit(1));
            cluster.Pass(0.015);
        }
    }

    private sealed class OtherHash : SavedLedger
    {
        public override ulong StateHash() => ~base.StateHash();
    }
}
