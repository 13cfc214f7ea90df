using RaftActors.Internal.Network.Frames;
using RaftActors.Protocol;
using RaftActors.Remoting;
using RaftActors.TestKit.Tests.Replicas;
using static RaftActors.TestKit.Tests.Replicas.Clusters;
using static RaftActors.TestKit.Tests.Tables.Diaries;

namespace RaftActors.TestKit.Tests.Tables;

/// <summary>A scheduled command is applied once, and never early.</summary>
[Trait("Tier", "Quick")]
public sealed class TimerSpec
{
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Timers_must_fire_on_time_in_the_order_of_due_time_and_scheduling(int members)
    {
        using LocalCluster cluster = Open(1, members: members);
        DateTimeOffset late = cluster.Remind("late", 9);
        DateTimeOffset early = cluster.Remind("early", 4);
        cluster.Remind("past", -5);

        cluster.RunUntil(() => cluster.Diary(One).Written.Count == 2);
        Assert.InRange(cluster.Date, early, early + Seconds(0.2));
        cluster.Pass(10);

        cluster.AssertLines("past", "early", "late");
        Assert.InRange(cluster.Diary(One).Written[2].Time, late, late + Seconds(0.05));
        cluster.AssertNoAcknowledgedWriteLost();
    }

    [Fact]
    public void Timer_must_be_cancelled_or_replaced_by_its_key_and_not_by_a_rejected_command()
    {
        using LocalCluster cluster = Open(2);
        cluster.Remind("cancelled", 3);
        cluster.Remind("replaced", 3);
        cluster.Remind("kept", 4);
        cluster.Do(new Forget("cancelled"));
        cluster.Do(new Forget("unknown"));
        cluster.Do(new Remind("replaced", new Write("replacement"), Seconds(6)));
        Assert.Throws<CommandRejectedException>(() => cluster.Do(new Remind("kept", new Write("wrong"), Seconds(1), ThenReject: true)));
        cluster.Do(new Remind("rejected when it fires", new Write("no"), Seconds(1)));
        cluster.Pass(10);

        cluster.AssertLines("kept", "replacement");
        LogIndex last = cluster.Status(One).LastEntry.Index;
        cluster.Pass(5);
        Assert.Equal(last, cluster.Status(One).LastEntry.Index);
    }

    [Fact]
    public void Dates_that_were_long_on_their_way_must_not_set_the_time_back()
    {
        using LocalCluster cluster = Open(1, "state-check-interval = 0");
        NodeId leader = cluster.Serving();
        DateTimeOffset arrival = cluster.Date + Seconds(3.5);
        Dictionary<NodeId, PeerFrame> firstAnswers = [];
        cluster.Network.Rewrite = (from, _, frame) =>
            from != leader && FailoverCalls.TypeOf(frame) == PeerFrameType.Replica ? Delay(from, frame) : frame;

        DateTimeOffset stamp = cluster.Remind("now", 0);

        Assert.InRange(stamp, arrival - Seconds(0.1), cluster.Date);

        // Each follower's first answer to the poll arrives late, and the others until then are lost.
        PeerFrame? Delay(NodeId from, PeerFrame frame)
        {
            if (cluster.Date >= arrival)
            {
                return firstAnswers.Remove(from, out PeerFrame? first) ? first : frame;
            }

            firstAnswers.TryAdd(from, frame);
            return null;
        }
    }

    [Fact]
    public void Timer_that_is_cancelled_while_its_entry_is_under_way_must_not_be_applied()
    {
        using LocalCluster cluster = Open(3);
        cluster.Remind("raced", 1);
        NodeId leader = cluster.Serving();
        LogIndex before = cluster.Status(leader).LastEntry.Index;
        cluster.SetNetwork(new LocalNetworkOptions { MinDelay = Seconds(0.1), MaxDelay = Seconds(0.1) });
        cluster.Pass(0.9);
        cluster.Propose(leader, new Forget("raced"));
        cluster.Pass(2);

        Assert.Equal(2, cluster.Status(leader).LastEntry.Index - before);
        cluster.AssertLines();
    }

    [Theory]
    [InlineData(11UL)]
    [InlineData(12UL)]
    [InlineData(13UL)]
    [Trait("Tier", "Full")]
    public void Every_timer_must_fire_once_and_never_early_under_crashes_partitions_and_snapshots(ulong seed)
    {
        using LocalCluster cluster = Open(seed, $"snapshot-every-entries = 15, state-check-interval = 1s, {NoReserve}");
        Random random = new((int)seed);
        Dictionary<string, DateTimeOffset> due =
            Enumerable.Range(0, 120).ToDictionary(i => $"t{i}", i => cluster.Remind($"t{i}", 3 + (i * 0.25)));
        for (int round = 0; round < 8; round++)
        {
            // Right after the leader has appended a timer's entry, or at any moment.
            NodeId leader = cluster.Serving();
            int fired = cluster.Diary(leader).Written.Count;
            cluster.TryRunUntil(() => cluster.Diary(leader).Written.Count > fired, Seconds(1));
            cluster.Pass(0.246 + (random.NextDouble() * 0.006));
            if (random.Next(2) == 0)
            {
                cluster.Crash(leader, loseUnconfirmed: true);
                cluster.Pass(4);
                cluster.Restart(leader);
            }
            else
            {
                cluster.Isolate(leader);
                cluster.Pass(4);
                cluster.HealNetwork();
            }

            Assert.All(cluster.Diary(cluster.Serving()).Texts, text => Assert.True(due[text] <= cluster.Date));
        }

        cluster.Pass(10);
        cluster.AssertLines([.. due.Keys]);
        Assert.All(cluster.Diary(One).Written, line => Assert.True(line.Time >= due[line.Text]));
        cluster.UntilAll(s => s.Health == StreamHealth.Healthy && s.VerifiedIndex == s.CommitIndex);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Timers_must_survive_an_outage_of_all_members(bool hasSnapshot)
    {
        using LocalCluster cluster = Open(4, NoReserve);
        cluster.Remind("before", 0);
        cluster.Remind("during", 600);
        DateTimeOffset due = cluster.Remind("after", 3630);
        cluster.Pass(1);
        if (hasSnapshot)
        {
            cluster.SnapshotAll();
        }

        cluster.RestartAll(downSeconds: 3600);
        Assert.InRange(cluster.Do(new Forget("nothing")), cluster.Date - Seconds(0.1), cluster.Date);
        cluster.Pass(1);
        cluster.AssertLines("before", "during");

        cluster.Advance(due - cluster.Date + Seconds(0.1));
        cluster.AssertLines("before", "during", "after");
    }

    [Fact]
    public void Member_that_got_its_timers_with_a_snapshot_must_fire_them_and_drop_its_own()
    {
        using LocalCluster cluster = Open(5, NoReserve);
        cluster.Remind("cancelled", 20);
        cluster.AssertAllAppliedEqual();
        NodeId absent = cluster.Follower();
        cluster.Isolate(absent);
        cluster.Do(new Forget("cancelled"));
        cluster.Remind("installed", 20);
        cluster.Pass(3);
        Assert.All(cluster.Members.Except([absent]), m => Assert.IsType<SnapshotCompleted>(cluster.TakeSnapshot(m)));
        cluster.HealNetwork();
        cluster.UntilAny(s => s.Node == absent && s.IsReady && s.SnapshotIndex > LogIndex.Zero);
        Assert.IsType<LeadershipTransferred>(cluster.TransferLeadership(absent));
        cluster.Pass(20);

        cluster.AssertLines("installed");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Timer_must_wake_a_quiesced_stream_also_when_its_leader_has_died(bool leaderDies)
    {
        using LocalCluster cluster = Open(6, "quiesce-after = 2s");
        DateTimeOffset due = cluster.Remind("alarm", 150);
        NodeId leader = cluster.Serving(), follower = cluster.Follower();
        LogIndex last = cluster.Status(leader).LastEntry.Index;
        cluster.Pass(10);
        MessageDrop appends = cluster.Drop<AppendEntries>();
        cluster.Pass(100);
        Assert.Equal(0, appends.Count);
        Assert.Equal(last, cluster.Status(leader).LastEntry.Index);
        cluster.HealNetwork();
        if (leaderDies)
        {
            cluster.Crash(leader);
        }

        cluster.RunUntil(() => cluster.Diary(follower).Written.Count == 1);
        Assert.InRange(cluster.Date, due, due + Seconds(0.2));
    }

    [Fact]
    public void Read_only_mode_must_delay_timers()
    {
        using LocalCluster cluster = Open(7);
        cluster.Remind("delayed", 1);
        NodeId leader = cluster.Serving();
        cluster.EnterReadOnlyMode(leader);
        cluster.Pass(3);
        cluster.AssertLines();

        cluster.LeaveReadOnlyMode(leader);
        cluster.Pass(1);
        cluster.AssertLines("delayed");
    }

    [Fact]
    public void Full_table_must_reject_new_timers_and_let_pending_ones_be_replaced_and_repeat()
    {
        using LocalCluster cluster = Open(8, "max-timer-bytes = 1KiB");
        cluster.Do(new Repeat(3, Seconds(1)));
        cluster.Do(new Flood(0, 20, Seconds(5)));

        Assert.Contains("max-timer-bytes", Assert.Throws<CommandRejectedException>(() => cluster.Remind("more", 1)).Message);
        cluster.Remind("t0", 3);
        cluster.Pass(6);
        cluster.Remind("more", 0);
        cluster.Pass(1);

        cluster.AssertLines("repeat 3", "repeat 2", "repeat 1", "t0", "more");
        Assert.Equal(19, cluster.Diary(One).Counted);
    }

    [Fact]
    public void Timer_that_cannot_be_stored_must_reject_the_command_and_stop_nothing()
    {
        using LocalCluster cluster = Open(9);
        (Remind Command, string Reason)[] cases =
        [
            (new(string.Empty, new Count(), default), "must not be empty"),
            (new(null!, new Count(), default), "must not be empty"),
            (new(new string('ü', 129), new Count(), default), "256 bytes"),
            (new("\ud800", new Count(), default), "surrogate"),
            (new("k", null!, default), "null"),
            (new("k", new Write(new string('x', 40_000)), default), "the limit is 32768"),
            (new("k", new Future(), default), "requires state machine version 7"),
        ];
        Assert.All(cases, c => Assert.Contains(c.Reason, Assert.Throws<CommandRejectedException>(() => cluster.Do(c.Command)).Message));

        cluster.Do(new Remind("never", new Write("never"), TimeSpan.MaxValue));
        cluster.Do(new Remind(new string('ü', 128), new Write("long ago"), TimeSpan.MinValue));
        cluster.Pass(1);
        cluster.AssertLines("long ago");
    }

    [Fact]
    public void Skipped_timer_must_not_fire_again()
    {
        using LocalCluster cluster = Open(10, StopOnException);
        cluster.Remind("poison", 2);
        cluster.Remind("next", 2);
        LogIndex entry = cluster.Status(cluster.Serving()).LastEntry.Index.Next;
        cluster.UntilAll(s => s.Health == StreamHealth.Failed);

        RepairAnswer answer = cluster.Skip(entry);
        Assert.True(answer.Outcome == RepairOutcome.Done, answer.Reason);
        Assert.Contains("fired by the timer 'poison'", answer.Entry);
        cluster.Pass(10);

        cluster.UntilAll(s => s.Health == StreamHealth.Healthy);
        cluster.AssertLines("next");
    }

    [Fact]
    public void Member_whose_timers_differ_must_be_found_diverged()
    {
        using LocalCluster cluster = Open(14, "state-check-interval = 1s");
        NodeId odd = cluster.Follower();
        cluster.Diary(odd).ExtraDelay = Seconds(1);
        cluster.Remind("far", 10_000);

        cluster.Until(odd, StreamHealth.Diverged);
        cluster.Rebuild(odd);
        cluster.UntilAll(s => s.Health == StreamHealth.Healthy && s.VerifiedIndex == s.CommitIndex);
    }

    [Fact]
    public void Application_must_adopt_time_with_a_new_version_and_be_told_if_it_forgets_that()
    {
        Func<object> deployed = () => new Untimed();
        using LocalCluster cluster = Start(16, _ => deployed());
        Assert.Equal(0, cluster.Send(new Stamp()));

        deployed = () => new Timed(0);
        cluster.Redeploy(One);
        Assert.Contains("Raise StateMachineVersion", cluster.Until(One, StreamHealth.Failed).HealthReason);

        deployed = () => new Timed(1);
        cluster.Redeploy(One);
        cluster.TransferLeadership(One);
        Assert.Equal(0, cluster.Send(new Stamp()));
        cluster.Redeploy(Two, Three);
        cluster.UntilAll(s => s.EffectiveVersion == 1);
        Assert.Equal(2000, cluster.Send(new Stamp()));
    }

    [Fact]
    public Task State_machine_check_must_supply_a_context() => StateMachineCheck.RunStrictAsync<IDiaryCommand, object?>(
        () => new Diary(),
        [new Write("a"), new Remind("k", new Write("b"), Seconds(1)), new Repeat(2, Seconds(1)), new Count()],
        [new Lines()]);

    [Fact]
    [Trait("Tier", "Extended")]
    [Trait("Tier", "Full")]
    public void A_million_pending_timers_must_cost_no_more_turns_than_one_and_all_fire()
    {
        (long withOne, _) = Idle(1, 1);
        (long withMillion, int fired) = Idle(100, 10_000);

        Assert.InRange(withMillion, 1, withOne + 5);
        Assert.Equal(1_000_000, fired);

        static (long Turns, int Fired) Idle(int commands, int timers)
        {
            using LocalCluster cluster = new(new LocalClusterOptions
            {
                TypedStateMachine = _ => new Diary(),
                Members = 1,
                Seed = 17,
                Settings = "snapshot-every-entries = 0",
                Observer = _ => new Silent(),
            });
            for (int i = 0; i < commands; i++)
            {
                cluster.Do(new Flood(i * timers, timers, Seconds(400)));
            }

            cluster.SnapshotAll();
            cluster.RestartAll();
            cluster.Pass(10);
            long before = cluster.Steps;
            cluster.Pass(300);
            long turns = cluster.Steps - before;
            Assert.Equal(0, cluster.Diary(One).Counted);
            cluster.Pass(150);
            return (turns, cluster.Diary(One).Counted);
        }
    }

    private sealed record Stamp;

    private sealed class Silent : IStreamObserver;

    private sealed class Untimed : IStateMachine<Stamp, long>
    {
        public long Apply(Stamp command) => 0;
    }

    private sealed class Timed(int version) : ITimedStateMachine<Stamp, long>
    {
        public int StateMachineVersion => version;

        public long Apply(Stamp command, IApplyContext context) => context.Version < version ? 0 : context.Now.Year;
    }
}
