using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using RaftActors.Internal.Members.Snapshots;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Api.Streams;

/// <summary>A stream with one member: the whole path of a write without a network.</summary>
[Trait("Tier", "Quick")]
public sealed class SingleNodeSpec
{
    private static readonly NodeId Self = new(1);

    [Fact]
    public void Write_must_be_applied_and_answered_with_its_result()
    {
        using VirtualCluster cluster = new(members: 1);
        VirtualNode node = cluster.Nodes.Single();

        ProposalCommitted first = node.Write("one");
        ProposalCommitted second = node.Write("two");

        Assert.Equal("applied 1: one", Encoding.UTF8.GetString(first.Result.Span));
        Assert.Equal("applied 2: two", Encoding.UTF8.GetString(second.Result.Span));
        Assert.Equal(first.Index.Next, second.Index);
        Assert.Equal(["one", "two"], node.Machine.Applied);
    }

    [Fact]
    public void Read_must_see_every_write_acknowledged_before_it()
    {
        using VirtualCluster cluster = new(members: 1);
        VirtualNode node = cluster.Nodes.Single();
        for (int i = 1; i <= 20; i++)
        {
            node.Write($"{i}");
            Assert.Equal($"{i}", node.Read("count"));
        }

        Assert.Equal("20", node.Read("last", ReadConsistency.Lease));
        Assert.Equal("20", node.Read("last", ReadConsistency.Stale));
        ReadCompleted barrier = Assert.IsType<ReadCompleted>(cluster.Wait(node.Stream.ReadBarrierAsync()));
        Assert.Equal(node.Status().AppliedIndex, barrier.AppliedIndex);
    }

    [Fact]
    public void Concurrent_writes_must_share_batches_and_keep_their_answers()
    {
        using VirtualCluster cluster = new(members: 1);
        VirtualNode node = cluster.Nodes.Single();
        node.Write("first");
        ProposalAnswer[] answers = cluster.WaitAll(Enumerable.Range(0, 2000).Select(i => node.BeginPropose($"w{i}")));

        Assert.All(answers, (answer, i) =>
            Assert.EndsWith($": w{i}", Encoding.UTF8.GetString(Assert.IsType<ProposalCommitted>(answer).Result.Span), StringComparison.Ordinal));
        Assert.Equal(2000, answers.Cast<ProposalCommitted>().Select(a => a.Index).Distinct().Count());
    }

    /// <summary>Small events are joined while they are read; whoever wonders about a slow start wants to know how many there were.</summary>
    [Fact]
    public async Task Restarted_stream_must_say_how_many_events_its_journal_has()
    {
        const int Writes = 30;
        StreamId stream = TestConfig.NewStream();
        await using (TestNode node = await StartAsync(stream))
        {
            for (int i = 0; i < Writes; i++)
            {
                await node.Write($"{i}");
            }
        }

        using ActorSystem system = ActorSystem.Create(
            "tests", ConfigurationFactory.ParseString("akka { loglevel = INFO, loggers = [], stdout-loglevel = OFF }").WithFallback(TestConfig.Fast));
        Task<string> line = Logged.FirstWith(system, "journal events in ");
        await using TestNode again = await TestNode.StartAsync(system, stream, Self, [new Member(Self, MemberKind.Voter, "localhost:1")]);
        Match said = Regex.Match(await line, @"recovered (\d+) journal events in \d+ ms");
        Assert.True(said.Success && int.Parse(said.Groups[1].Value, CultureInfo.InvariantCulture) >= Writes, await line);
    }

    [Fact]
    public void Restarted_stream_must_recover_what_was_acknowledged()
    {
        using VirtualCluster cluster = new(members: 1);
        VirtualNode node = cluster.Nodes.Single();
        node.Write("one");
        LogIndex last = node.Write("two").Index;
        ulong hash = node.Status().StateHash;

        VirtualNode again = cluster.Restart(node.Id);

        Assert.Equal(hash, again.Until(s => s.AppliedIndex >= last).StateHash);
        Assert.Equal("2", again.Read("count"));
        again.Write("three");
        Assert.Equal(["one", "two", "three"], again.Machine.Applied);
    }

    [Fact]
    public void Stopped_leader_must_tell_nothing_to_actors_that_it_has_stopped()
    {
        // No timer comes in between: what is told just before the stop is another matter.
        using VirtualCluster cluster = new("election-timeout-min = 25s\nelection-timeout-max = 29s\nheartbeat-interval = 8s", members: 1);
        VirtualNode node = cluster.Nodes.Single();
        cluster.Wait(node.Stream.TriggerElectionAsync());
        node.Write("one");

        // A new stream is still persisting its identity when the first write is answered.
        cluster.Advance(TimeSpan.FromMilliseconds(100));
        IEnumerable<DeadLetter> letters = node.Subscribe<DeadLetter>();

        node.StopStream();
        cluster.Advance(TimeSpan.Zero);

        Assert.DoesNotContain(letters, letter => letter.Message is Effect or StopTransfers);
    }

    [Fact]
    public void Stream_must_be_stoppable_and_startable_in_one_system()
    {
        using VirtualCluster cluster = new(members: 1);
        VirtualNode node = cluster.Nodes.Single();
        node.Write("one");
        RaftStreams streams = node.Streams;

        node.StopStream();

        Assert.Contains("shutdown", node.Machine.Calls);
        Assert.Empty(streams.Streams);
        Assert.Throws<StreamNotFoundException>(() => streams.GetStream(node.Stream.Id));
        Assert.Equal(RefusalCode.Stopping, Assert.IsType<ProposalRefused>(node.Propose("late")).Code);
        Assert.IsType<ReadFailed>(cluster.Wait(node.Stream.ReadBarrierAsync()));

        node.StartStream();
        node.Write("two");
        Assert.Equal("2", node.Read("count"));
    }

    [Fact]
    public async Task Stream_must_be_startable_after_its_dispatcher_had_nobody_left()
    {
        // A dispatcher ends its threads so long after its last actor has gone, and for good.
        Config hasty = ConfigurationFactory.ParseString("""raft-actors.dispatchers.user-code.shutdown-timeout = 0s""");
        await using TestNode node = await TestNode.StartAsync(TestConfig.NewStream(), Self, [new Member(Self, MemberKind.Voter, "localhost:1")], hasty);
        RaftStreams streams = RaftStreams.Get(node.System);
        for (int i = 1; i <= 5; i++)
        {
            await streams.StopStreamAsync(node.Stream.Id);
            TestNode again = await TestNode.StartAsync(node.System, node.Stream.Id, Self, node.Stream.Definition.Members);
            await again.Write($"{i}");
            Assert.Equal($"{i}", await again.Read("count"));
        }
    }

    [Fact]
    public void Second_start_of_a_running_stream_must_be_refused()
    {
        using VirtualCluster cluster = new(members: 1);
        VirtualNode node = cluster.Nodes.Single();

        StreamStartException e = Assert.Throws<StreamStartException>(node.StartStream);
        Assert.Contains("is already running", e.Message, StringComparison.Ordinal);
        node.Write("unharmed");
    }

    [Fact]
    public void Committed_entry_must_be_readable_by_index()
    {
        using VirtualCluster cluster = new(members: 1);
        VirtualNode node = cluster.Nodes.Single();
        LogIndex index = (Assert.IsType<ProposalCommitted>(node.Propose("hello", new ProposeOptions { Key = 77 }))).Index;

        CommittedEntryFound found = Assert.IsType<CommittedEntryFound>(cluster.Wait(node.Stream.ReadCommittedAsync(index)));
        Assert.Equal(("hello", 77UL, EntryKind.Normal), (Encoding.UTF8.GetString(found.Data.Span), found.Key, found.Kind));
        Assert.Equal(
            EntryKind.NoOp, Assert.IsType<CommittedEntryFound>(cluster.Wait(node.Stream.ReadCommittedAsync(new LogIndex(1)))).Kind);
        Assert.IsType<CommittedEntryNotYet>(cluster.Wait(node.Stream.ReadCommittedAsync(index.Next)));
    }

    [Fact]
    public void Oversized_value_must_be_refused_with_the_limit()
    {
        using VirtualCluster cluster = new("max-entry-size = 1000", members: 1);
        VirtualNode node = cluster.Nodes.Single();

        ProposalRefused refused = Assert.IsType<ProposalRefused>(node.Propose(new string('x', 1001)));
        Assert.Equal(RefusalCode.EntryTooLarge, refused.Code);
        Assert.Contains("1000", refused.Reason, StringComparison.Ordinal);
        node.Write(new string('x', 1000));
    }

    [Fact]
    public void Proposal_for_another_term_must_be_refused()
    {
        using VirtualCluster cluster = new(members: 1);
        VirtualNode node = cluster.Nodes.Single();
        Term term = node.Write("one").Term;

        Assert.IsType<ProposalCommitted>(node.Propose("same", new ProposeOptions { ExpectedTerm = term }));
        Assert.Equal(
            RefusalCode.TermChanged,
            Assert.IsType<ProposalRefused>(node.Propose("other", new ProposeOptions { ExpectedTerm = term.Next })).Code);
        Assert.Equal(
            RefusalCode.Invalid,
            Assert.IsType<ProposalRefused>(node.Propose("never", new ProposeOptions { Timeout = TimeSpan.Zero })).Code);
    }

    [Fact]
    public void Actors_must_be_able_to_propose_and_query_by_message()
    {
        using VirtualCluster cluster = new(members: 1);
        VirtualNode node = cluster.Nodes.Single();

        ProposalAnswer answer = node.Ask<ProposalAnswer>(new Propose("by message"u8.ToArray()));
        Assert.IsType<ProposalCommitted>(answer);
        ReadAnswer read = node.Ask<ReadAnswer>(new Query("last"u8.ToArray()));
        Assert.Equal("by message", Encoding.UTF8.GetString(Assert.IsType<ReadCompleted>(read).Result.Span));
    }

    [Fact]
    public void Failing_query_must_concern_only_whoever_asked()
    {
        using VirtualCluster cluster = new(members: 1);
        VirtualNode node = cluster.Nodes.Single();
        node.Write("one");

        ReadFailed failed = Assert.IsType<ReadFailed>(cluster.Wait(node.Stream.QueryAsync("nonsense"u8.ToArray())));
        Assert.Contains("no such query", failed.Reason, StringComparison.Ordinal);
        Assert.Equal("1", node.Read("count"));
    }

    [Fact]
    public async Task Slow_state_machine_must_not_delay_consensus_and_waiters_must_be_answered_in_time()
    {
        await using TestNode node = await StartAsync();
        await node.Write("one");
        node.Machine.Gate.Reset();
        try
        {
            Task<ProposalAnswer> stuck = node.Propose("stuck", new ProposeOptions { Timeout = TimeSpan.FromSeconds(2) });
            StreamStatus status = await node.Until(s => s.CommitIndex > s.AppliedIndex);
            Assert.Equal(Role.Leader, status.Role);
            Assert.IsType<OutcomeUnknown>(await stuck);
        }
        finally
        {
            node.Machine.Gate.Set();
        }

        await node.Until(s => s.AppliedIndex == s.CommitIndex);
        Assert.Equal(["one", "stuck"], node.Machine.Applied);
    }

    [Fact]
    public void Failing_state_machine_must_stop_applying_and_say_so()
    {
        using VirtualCluster cluster = new(members: 1, prepare: m => m.FailOn = "bomb");
        VirtualNode node = cluster.Nodes.Single();
        node.Write("one");

        Assert.IsType<OutcomeUnknown>(node.Propose("bomb"));

        StreamStatus status = node.Until(s => s.Health == StreamHealth.Failed);
        Assert.Contains("told to fail", status.FailureReason, StringComparison.Ordinal);
        Assert.False(status.IsReady);
        Assert.Equal(RefusalCode.StateMachineFailed, Assert.IsType<ProposalRefused>(node.Propose("after")).Code);
        Assert.False(Assert.IsType<ReadFailed>(cluster.Wait(node.Stream.ReadBarrierAsync())).CanRetry);
        Assert.Equal(["one"], node.Machine.Applied);
        Assert.Single(node.Machine.Calls, "error");
    }

    [Fact]
    public async Task State_machine_that_cannot_be_made_must_fail_the_start()
    {
        StreamStartException e = await Assert.ThrowsAsync<StreamStartException>(() => StartAsync(prepare: _ => throw new InvalidOperationException("no disk")));
        Assert.Contains("no disk", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Too_many_open_requests_must_be_answered_as_overload()
    {
        using VirtualCluster cluster = new("max-open-requests = 10", members: 1);
        VirtualNode node = cluster.Nodes.Single();
        node.Write("one");
        node.BlockStateMachine();
        Task<ProposalAnswer>[] open = [.. Enumerable.Range(0, 12).Select(i => node.BeginPropose($"w{i}"))];

        Assert.IsType<Overloaded>(cluster.Wait(open[10]));
        Assert.IsType<Overloaded>(cluster.Wait(open[11]));
        node.UnblockStateMachine();
        Assert.All(cluster.WaitAll(open[..10]), a => Assert.IsType<ProposalCommitted>(a));
    }

    [Fact]
    public void Leader_that_steps_down_must_tell_its_state_machine()
    {
        using VirtualCluster cluster = new(members: 1);
        VirtualNode node = cluster.Nodes.Single();
        Term term = node.Write("one").Term;
        Assert.Contains("leader-start", node.Machine.Calls);

        cluster.Wait(node.Stream.StepDownAsync());

        node.Until(s => s.Role == Role.Leader && s.Term > term && s.IsReady);
        Assert.Equal(["leader-start", "leader-stop", "leader-start"], node.Machine.Calls);
        node.Write("two");
    }

    [Fact]
    public void Leader_that_steps_down_must_not_campaign_while_elections_are_tuned_to_manual()
    {
        using VirtualCluster cluster = new(members: 1);
        VirtualNode node = cluster.Leader();
        cluster.Wait(node.Stream.TuneAsync(new RaftTuning { ManualElection = true }));

        cluster.Wait(node.Stream.StepDownAsync());
        cluster.Advance(TimeSpan.FromMinutes(1));

        Assert.Equal(Role.Follower, node.Status().Role);
        cluster.Wait(node.Stream.TuneAsync(new RaftTuning { ManualElection = false }));
        node.Until(s => s.Role == Role.Leader);
    }

    [Fact]
    public async Task System_shutdown_must_answer_everybody()
    {
        TestNode node = await StartAsync();
        await node.Write("one");
        Task<ProposalAnswer>[] open = [.. Enumerable.Range(0, 200).Select(i => node.Propose($"w{i}"))];

        await node.System.Terminate();

        foreach (ProposalAnswer answer in await Task.WhenAll(open).WaitAsync(TimeSpan.FromSeconds(30)))
        {
            Assert.True(answer is ProposalCommitted or OutcomeUnknown or ProposalRefused, $"{answer}");
        }

        Assert.IsType<ProposalRefused>(await node.Propose("late").WaitAsync(TimeSpan.FromSeconds(20)));
    }

    private static Task<TestNode> StartAsync(StreamId? stream = null, Action<RecordingStateMachine>? prepare = null) => TestNode.StartAsync(
        stream ?? TestConfig.NewStream(),
        Self,
        [new Member(Self, MemberKind.Voter, "localhost:1")],
        Config.Empty,
        prepare: prepare);
}
