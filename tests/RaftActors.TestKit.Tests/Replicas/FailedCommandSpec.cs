using RaftActors.Internal.Client.Codecs;
using RaftActors.Protocol;
using RaftActors.TestKit.Tests.Tables;
using static RaftActors.TestKit.Tests.Replicas.Clusters;

namespace RaftActors.TestKit.Tests.Replicas;

/// <summary>A typed command that throws costs only its caller, and nothing that was acknowledged is dropped for it.</summary>
[Trait("Tier", "Quick")]
public sealed class FailedCommandSpec
{
    private static readonly Ring Bug = new("bug", new Ring("its timer"));

    // What each member runs from its next start on.
    private readonly Dictionary<NodeId, Func<string, Exception?>> _builds = [];
    private int _version = 1;

    [Theory]
    [InlineData(1, false, false, "")]
    [InlineData(3, false, false, "in-memory-tail-entries = 1")]
    [InlineData(3, true, false, "")]
    [InlineData(3, true, true, Diaries.NoReserve)]
    public void It_must_leave_no_change_event_or_timer_on_any_member_or_build(int members, bool saves, bool compacts, string settings)
    {
        using LocalCluster cluster = Open(1, settings, members, saves);
        cluster.Do(new Ring("a"));
        if (compacts)
        {
            cluster.SnapshotAll();
        }

        cluster.Do(new Ring("b"));
        Term term = cluster.Status(cluster.Serving()).Term;
        Assert.All(cluster.Members, member => AssertFails(cluster, member, Bug));
        Assert.Equal(3, cluster.Do(new Ring("c")));
        cluster.Pass(5);
        AssertTexts(cluster, "a", "b", "c");
        Assert.Equal(term, cluster.Status(cluster.Serving()).Term);
        Assert.All(cluster.Members, m => Assert.DoesNotContain(new Rung("bug"), cluster.Events(m)));
        cluster.AssertNoAcknowledgedWriteLost();

        Deploy(Fixed, [.. cluster.Members, new NodeId((uint)members + 1)]);
        cluster.RestartAll();
        Assert.IsType<MembershipCommitted>(cluster.AddMember(cluster.StartNode()));
        AssertTexts(cluster, "a", "b", "c");
    }

    [Theory]
    [InlineData("")]
    [InlineData("apply-window-entries = 2, max-batch-entries = 2")]
    public void Commands_around_it_must_get_their_results_also_with_a_member_down(string settings)
    {
        using LocalCluster cluster = Open(2, settings);
        (NodeId leader, NodeId down) = (cluster.Serving(), cluster.Follower());
        cluster.Crash(down);
        string[] texts = ["a", "bug", "bug", "b", "bug", "c", "d", "bug"];

        ClusterCall<ProposalAnswer>[] calls = [.. texts.Select(text => cluster.BeginPropose(leader, new Ring(text)))];

        Assert.Equal(texts.Select(text => text == "bug"), calls.Select(call => HasFailed(cluster.Wait(call))));
        TimeSpan before = cluster.Now;
        AssertFails(cluster, leader, Bug);
        Assert.InRange(cluster.Now - before, TimeSpan.Zero, TimeSpan.FromMilliseconds(50));
        Deploy(Fixed, down);
        cluster.Restart(down);
        AssertTexts(cluster, "a", "b", "c", "d");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void It_must_be_undone_without_a_newest_snapshot_that_is_damaged(int snapshots)
    {
        using LocalCluster cluster = Open(11);
        string[] texts = [.. Enumerable.Range(1, snapshots).Select(number => $"{number}")];
        foreach (string text in texts)
        {
            cluster.Do(new Ring(text));
            cluster.SnapshotAll();
        }

        NodeId damaged = cluster.Follower();
        cluster.Crash(damaged);
        cluster.RotSnapshot(damaged);
        cluster.Restart(damaged);
        cluster.Until(damaged, StreamHealth.Healthy);
        AssertFails(cluster, damaged, Bug);

        AssertTexts(cluster, texts);
        Assert.DoesNotContain(cluster.Trace.Lines, line => line.Contains("could not be undone", StringComparison.Ordinal));
    }

    [Fact]
    public void Restored_state_must_be_the_one_before_it_whatever_the_log_holds()
    {
        using LocalCluster cluster = Open(3, "max-timer-bytes = 1");
        NodeId leader = cluster.Serving();
        cluster.Propose(leader, new IdempotentCommand("key", new Ring("once", new Ring("fired"))));
        cluster.Propose(leader, new IdempotentCommand("key", new Ring("once", new Ring("fired"))));
        Assert.Throws<CommandRejectedException>(() => cluster.Do(new Ring("no")));
        Assert.Throws<CommandRejectedException>(() => cluster.Do(new Ring("full", new Ring("never"))));
        _version = 2;
        cluster.Redeploy(cluster.Members);
        cluster.UntilAll(status => status.EffectiveVersion == 2);
        cluster.Do(new Ring("last"));
        Till before = TillOf(cluster, cluster.Serving());
        string[] lines = [.. before.Lines];

        AssertFails(cluster, cluster.Serving(), new Ring("bug"));

        AssertTexts(cluster, "once", "no", "full", "fired", "last");
        Assert.Equal(lines, TillOf(cluster, cluster.Serving()).Lines);
        Assert.Equal(["start", "stop", "shutdown"], before.Callbacks);
        Assert.Equal(["start"], TillOf(cluster, cluster.Serving()).Callbacks);
    }

    [Fact]
    public void Next_failure_must_replay_only_the_commands_since_the_last()
    {
        using LocalCluster cluster = Open(4);
        Assert.All(Enumerable.Range(1, 5), count => Assert.Equal(count, cluster.Do(new Ring("a"))));
        AssertFails(cluster, One, Bug);
        cluster.Do(new Ring("b"));
        AssertFails(cluster, One, Bug);

        AssertTexts(cluster, "a", "a", "a", "a", "a", "b");
        Assert.All(cluster.Members, member => Assert.Equal(1, TillOf(cluster, member).Calls));
    }

    [Fact]
    public void Timer_must_fail_once_in_a_process_and_a_key_must_keep_its_failure()
    {
        int runs = 0;
        Deploy(text => Buggy(text) is { } e && ++runs > 0 ? e : null, One);
        using LocalCluster cluster = Open(5);
        cluster.Do(new Ring("a", Bug));
        cluster.Do(new Ring("b", new Ring("fired")));
        cluster.Pass(10);
        AssertFails(cluster, One, new IdempotentCommand("key", Bug));

        // The counter is shared between the objects, so the check of each undo runs the command once more.
        Assert.Equal(2 + 2, runs);
        cluster.RestartAll();
        AssertFails(cluster, Two, new IdempotentCommand("key", Bug));
        cluster.Pass(10);

        Assert.Equal(3 + 3, runs);
        Assert.All(cluster.Members, member => Assert.Equal(["a", "b", "fired"], TillOf(cluster, member).Texts));
    }

    [Fact]
    public void Fix_that_rejects_it_must_be_deployed_and_rolled_back_while_it_keeps_coming()
    {
        using LocalCluster cluster = Open(11);
        cluster.Do(new Ring("a"));
        foreach (NodeId upgraded in (NodeId[])[One, Two])
        {
            Deploy(text => text == "check" ? new CommandRejectedException("invalid") : null, upgraded);
            cluster.Redeploy(upgraded);
            Till running = TillOf(cluster, upgraded);
            cluster.TransferLeadership(Three);
            AssertFails(cluster, One, Bug);
            cluster.TransferLeadership(upgraded);
            Assert.Throws<CommandRejectedException>(() => cluster.Do(Bug));
            cluster.Pass(1);
            AssertTexts(cluster, "a");
            Assert.Same(running, TillOf(cluster, upgraded));
        }

        _builds.Clear();
        cluster.RestartAll();
        AssertTexts(cluster, "a");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Build_that_throws_on_an_old_entry_must_stop_and_be_rolled_back(int members)
    {
        using LocalCluster cluster = Open(6, members: members);
        cluster.Do(new Ring("a"));
        Deploy(_ => new InvalidOperationException("regression"), [.. cluster.Members]);
        cluster.Members.ToList().ForEach(member => cluster.Crash(member));
        cluster.Members.ToList().ForEach(cluster.Restart);
        cluster.UntilAll(status => status.Health == StreamHealth.Failed);
        cluster.Pass(70);
        Assert.All(cluster.Members, member => Assert.Contains("may have been acknowledged", cluster.Status(member).HealthReason));

        _builds.Clear();
        cluster.RestartAll();
        AssertTexts(cluster, "a");
    }

    [Theory]
    [InlineData(true, typeof(InvalidOperationException))]
    [InlineData(false, typeof(InvalidOperationException))]
    [InlineData(true, typeof(OutOfMemoryException))]
    [InlineData(false, typeof(FileNotFoundException))]
    public void Exception_on_one_member_must_be_that_members_failure(bool leads, Type exception)
    {
        NodeId odd = NodeId.None;
        Array.ForEach([One, Two, Three], id => Deploy(_ => id == odd ? (Exception)Activator.CreateInstance(exception)! : null, id));
        using LocalCluster cluster = Open(7);
        odd = leads ? cluster.Serving() : cluster.Follower();
        cluster.BeginPropose(cluster.Serving(), new Ring("a"));

        Assert.Contains("another member has applied it", cluster.Until(odd, StreamHealth.Failed).HealthReason);
        Assert.Equal(2, cluster.Do(new Ring("b")));
    }

    [Theory]
    [Trait("Tier", "Full")]
    [InlineData("zone", "TimeZoneNotFoundException")]
    [InlineData("protobuf", "InvalidProtocolBufferException")]
    [InlineData("capacity", "OutOfMemoryException")]
    [InlineData("type", "TypeLoadException")]
    [InlineData("constructor", "MissingMethodException")]
    public void Bad_input_must_fail_alone_whatever_it_throws(string input, string exception)
    {
        Deploy(text => Record.Exception(() => Parse(text)), One, Two, Three);
        using LocalCluster cluster = Open(12);
        cluster.Do(new Ring("a"));

        ProposalFailedException failed = Assert.Throws<ProposalFailedException>(() => cluster.Propose(cluster.Follower(), new Ring(input)));

        Assert.Contains($"the command threw {exception}", failed.Message);
        Assert.True(failed.IsCertainlyNotApplied);
        Assert.Equal(2, cluster.Do(new Ring("b")));
        AssertTexts(cluster, "a", "b");

        static object? Parse(string text) => text switch
        {
            "zone" => TimeZoneInfo.FindSystemTimeZoneById("Europe/Berln"),
            "protobuf" => Google.Protobuf.WellKnownTypes.StringValue.Parser.ParseFrom([0x0A, 0x05, 0x61]),
            "capacity" => new List<long>(int.MaxValue),
            "type" => Type.GetType("Shop.Unknown", throwOnError: true),
            "constructor" => Activator.CreateInstance<Uri>(),
            _ => null,
        };
    }

    [Fact]
    public void Setting_must_stop_the_members()
    {
        Deploy(_ => new InvalidOperationException("oops"), One, Two, Three);
        using LocalCluster cluster = Open(8, StopOnException);

        Assert.IsType<OutcomeUnknown>(cluster.Wait(cluster.BeginPropose(cluster.Serving(), new Ring("a"))));

        cluster.Pass(10);
        cluster.UntilAll(status => status.Health == StreamHealth.Failed);
        _builds.Clear();
        cluster.RestartAll();
        AssertTexts(cluster, "a");
    }

    [Theory]
    [Trait("Tier", "Full")]
    [InlineData("transfer")]
    [InlineData("stop")]
    [InlineData("partition")]
    [InlineData("crash")]
    public void Change_of_leader_at_any_step_must_need_an_operator_only_after_a_crash(string fault)
    {
        using LocalCluster cluster = Open(9);
        int skips = 0;
        for (int steps = 0, isOver = 0; isOver == 0; steps += 5)
        {
            NodeId leader = cluster.Serving();
            LogIndex entry = cluster.Status(leader).LastEntry.Index.Next;
            ClusterCall<ProposalAnswer> call = cluster.BeginPropose(leader, Bug);
            long end = cluster.Steps + steps;
            cluster.RunUntil(() => cluster.Steps >= end);
            isOver = call.IsCompleted ? 1 : 0;
            Action inject = fault switch
            {
                "transfer" => () => cluster.TransferLeadership(at: leader),
                "stop" => () => cluster.Stop(leader),
                "partition" => () => cluster.Isolate(leader),
                _ => () => cluster.Crash(leader),
            };
            inject();
            cluster.Pass(8);
            cluster.HealNetwork();
            cluster.Members.Except(cluster.Running).ToList().ForEach(cluster.Restart);
            cluster.Pass(4);
            if (fault == "crash" && cluster.Status(leader).Health == StreamHealth.Failed)
            {
                skips++;
                Assert.Equal(RepairOutcome.Done, cluster.Skip(entry).Outcome);
            }

            AssertTexts(cluster);
        }

        Assert.Equal(fault == "crash", skips > 0);
    }

    [Fact]
    public void Factory_that_returns_one_object_must_not_have_the_log_applied_twice()
    {
        Till only = new(Buggy);
        using LocalCluster cluster = Start(10, _ => only, members: 1);
        cluster.Do(new Ring("a"));
        cluster.BeginPropose(One, Bug);

        Assert.Contains("returned the same object", cluster.Until(One, StreamHealth.Failed).HealthReason);
        Assert.Equal(2, only.Calls);
    }

    private static Exception? Buggy(string text) => text == "bug" ? new InvalidOperationException("oops") : null;

    private static Exception? Fixed(string text) => null;

    private static Till TillOf(LocalCluster cluster, NodeId member) => cluster.TypedStateMachine<Till>(member);

    private static bool HasFailed(ProposalAnswer answer) =>
        ObjectCodec.IsCommandFailure(Assert.IsType<ProposalCommitted>(answer).Result.Span);

    private static void AssertFails(LocalCluster cluster, NodeId member, object command)
    {
        ProposalFailedException failed = Assert.Throws<ProposalFailedException>(() => cluster.Propose(member, command));
        Assert.Equal(new ProposalRefused(RefusalCode.CommandFailed, "the command threw InvalidOperationException: oops"), failed.Answer);
        Assert.True(failed.IsCertainlyNotApplied);
    }

    private static void AssertTexts(LocalCluster cluster, params string[] expected)
    {
        cluster.UntilAll(status => status.Health == StreamHealth.Healthy);
        cluster.AssertAllAppliedEqual();
        Assert.Equal(expected, TillOf(cluster, cluster.Running[0]).Texts);
        Assert.All(cluster.Running, member => Assert.Equal(TillOf(cluster, cluster.Running[0]).Lines, TillOf(cluster, member).Lines));
    }

    private void Deploy(Func<string, Exception?> build, params NodeId[] members) => Array.ForEach(members, id => _builds[id] = build);

    private LocalCluster Open(ulong seed, string settings = "", int members = 3, bool saves = true)
    {
        LocalCluster cluster = Start(seed, id => Create(_builds.GetValueOrDefault(id, Buggy)), settings, members);
        cluster.UntilAll(status => status.EffectiveVersion == 1);
        return cluster;

        Till Create(Func<string, Exception?> build) => saves ? new SavedTill(build, _version) : new Till(build, _version);
    }
}
