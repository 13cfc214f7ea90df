using Akka.Actor;
using Akka.Configuration;
using RaftActors.Internal.Host;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Host;

/// <summary>What becomes of a stream when one of its actors ends or throws.</summary>
[Trait("Tier", "Quick")]
public sealed class SupervisionSpec
{
    private static readonly NodeId Self = new(1);
    private static readonly ProposeOptions Patient = new() { Timeout = TimeSpan.FromMinutes(1) };

    // Shorter than what clients would wait: only an answer may end the wait.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    [Fact]
    public void Node_that_ends_must_be_made_anew_and_its_clients_must_be_answered()
    {
        using VirtualCluster cluster = new(members: 1);
        VirtualNode node = cluster.Nodes.Single();
        node.Write("one");
        RecordingStateMachine first = node.Machine;
        node.BlockStateMachine();
        Task<ProposalAnswer> open = node.BeginPropose("open", new ProposeOptions { Timeout = TimeSpan.FromMinutes(1) });
        node.Until(s => s.CommitIndex > s.AppliedIndex);

        IActorRef actor = node.Child("node");
        node.System.Stop(actor);
        node.UnblockStateMachine();

        Assert.True(cluster.Wait(open) is OutcomeUnknown or ProposalCommitted);
        node.Until(s => s.IsReady && s.AppliedIndex == s.LastEntry.Index);
        Assert.NotSame(first, node.Machine);
        Assert.Equal("2", node.Read("count"));
        node.Write("two");
    }

    [Fact]
    public void Node_that_throws_must_be_made_anew()
    {
        using VirtualCluster cluster = new(members: 1);
        VirtualNode node = cluster.Nodes.Single();
        node.Write("one");

        // No node asked for this write, so confirming it breaks an invariant of the core.
        node.Child("node").Tell(new RaftInput.Durable(new JournalMark(long.MaxValue)));

        node.Until(s => s.Role == Role.Leader && s.Term.Value > 1 && s.IsReady);
        Assert.Equal("1", node.Read("count"));
        node.Write("two");
    }

    [Fact]
    public void Node_that_is_made_anew_must_be_in_read_only_mode_still()
    {
        using VirtualCluster cluster = new(members: 1);
        VirtualNode node = cluster.Nodes.Single();
        node.Write("one");
        cluster.Wait(node.Stream.EnterReadOnlyModeAsync());

        node.Child("node").Tell(new RaftInput.Durable(new JournalMark(long.MaxValue)));

        node.Until(s => s.Role == Role.Leader && s.Term.Value > 1 && s.IsReady && s.IsReadOnly);
        Assert.Equal(RefusalCode.ReadOnly, Assert.IsType<ProposalRefused>(node.Propose("two")).Code);
        Assert.Equal("1", node.Read("count"));
        cluster.Wait(node.Stream.LeaveReadOnlyModeAsync());
        node.Write("two");
    }

    [Theory]
    [InlineData("node/election")]
    [InlineData("node/replicator-2")]
    public void Rebuildable_child_that_throws_must_be_restarted_without_harm(string path)
    {
        using VirtualCluster cluster = new();
        VirtualNode node = cluster.Leader();
        if (path.EndsWith("-2", StringComparison.Ordinal) && node.Id == new NodeId(2))
        {
            path = "node/replicator-3";
        }

        node.Write("one");
        for (int i = 0; i < 3; i++)
        {
            node.Child(path).Tell(Kill.Instance);
            node.Write($"after {i}");
        }

        cluster.Converged();
        Assert.Equal(StreamHealth.Healthy, node.Status().Health);

        // Its timers must be alive: without heartbeats the others would elect somebody else.
        cluster.Stop(node.Id);
        cluster.Leader().Write("last");
    }

    [Fact]
    public void Election_actor_of_a_follower_must_have_its_timer_again_after_a_restart()
    {
        using VirtualCluster cluster = new();
        VirtualNode leader = cluster.Leader();
        foreach (VirtualNode node in cluster.Nodes.Where(n => n != leader))
        {
            node.Child("node/election").Tell(Kill.Instance);
        }

        cluster.Stop(leader.Id);
        cluster.Leader().Write("elected");
    }

    [Fact]
    public void Journal_actor_that_ends_must_fail_the_stream()
    {
        using VirtualCluster cluster = new(members: 1);
        VirtualNode node = cluster.Nodes.Single();
        node.Write("one");

        node.System.Stop(node.Child("node/log"));

        StreamStatus status = MustFail(node, RefusalCode.StreamFailed);
        Assert.Contains("journal", status.FailureReason, StringComparison.Ordinal);
    }

    [Fact]
    public void State_machine_actor_that_ends_must_put_the_stream_into_its_error_state()
    {
        using VirtualCluster cluster = new(members: 1);
        VirtualNode node = cluster.Nodes.Single();
        node.Write("one");

        node.System.Stop(node.Child("node/fsm-caller"));

        MustFail(node, RefusalCode.StateMachineFailed);
    }

    [Fact]
    public void Journal_actor_that_throws_must_fail_the_stream_and_a_new_start_must_recover()
    {
        using VirtualCluster cluster = new(members: 1);
        VirtualNode node = cluster.Nodes.Single();
        node.Write("one");
        node.BlockStateMachine();
        Task<ProposalAnswer> open = node.BeginPropose("two", Patient);
        node.Until(s => s.CommitIndex > s.AppliedIndex);

        node.Child("node/log").Tell(Kill.Instance);

        node.Until(s => s.Health == StreamHealth.Failed);
        node.UnblockStateMachine();
        Assert.True(cluster.Wait(open) is OutcomeUnknown or ProposalCommitted);
        node.StartStream();
        node.Until(s => s.IsReady && s.AppliedIndex == s.LastEntry.Index);
        Assert.Equal(["one", "two"], node.Machine.Applied);
    }

    [Fact]
    public void State_machine_actor_that_throws_must_answer_whoever_waits_and_leave_the_member_a_voter()
    {
        using VirtualCluster cluster = new("client-timeout = 1m");
        VirtualNode leader = cluster.Leader();
        leader.Write("one");
        leader.BlockStateMachine();
        Task<ProposalAnswer> write = leader.BeginPropose("two", Patient);
        leader.Until(s => s.CommitIndex > s.AppliedIndex);
        Task<ReadAnswer> read = leader.Stream.ReadBarrierAsync();
        Task<SnapshotAnswer> snapshot = leader.Stream.TakeSnapshotAsync();

        leader.System.ActorSelection($"/user/raft/stream-{cluster.Stream}/node/fsm-caller").Tell(Kill.Instance);
        leader.UnblockStateMachine();

        Assert.True(cluster.Wait(write) is OutcomeUnknown or ProposalCommitted);
        cluster.Wait(read);
        cluster.Wait(snapshot);
        leader.Until(s => s.Health == StreamHealth.Failed);
        VirtualNode next = cluster.Leader(other: leader);
        cluster.Stop(cluster.Nodes.First(n => n != leader && n != next).Id);
        next.Write("three");
    }

    [Fact]
    public void Callback_that_throws_must_put_the_stream_into_its_error_state()
    {
        using VirtualCluster cluster = new(members: 1, prepare: m => m.FailOnLeaderStart = true);
        VirtualNode node = cluster.Nodes.Single();
        StreamStatus status = MustFail(node, RefusalCode.StateMachineFailed);
        Assert.Contains("told to fail", status.FailureReason, StringComparison.Ordinal);
    }

    [Fact]
    public void Snapshot_actor_that_throws_must_be_restarted_and_whoever_waits_be_told()
    {
        using VirtualCluster cluster = new(members: 1);
        VirtualNode node = cluster.Nodes.Single();
        node.Write("one");
        TaskCompletionSource gate = new();
        node.Machine.SaveGate = gate.Task;
        Task<SnapshotAnswer> snapshot = node.Stream.TakeSnapshotAsync();

        // Behind the request, in the node's own order.
        node.Status();
        node.Child("node/snapshots").Tell(Kill.Instance);

        Assert.IsType<SnapshotFailed>(cluster.Wait(snapshot));
        gate.SetResult();
        node.Write("two");
        Assert.Equal(StreamHealth.Healthy, node.Status().Health);
    }

    [Theory]
    [InlineData("node/election")]
    [InlineData("node/replicator-2")]
    [InlineData("node/snapshots")]
    public void Child_that_throws_too_often_must_have_its_node_made_anew(string path)
    {
        using VirtualCluster cluster = new();
        cluster.Leader();
        VirtualNode node = cluster[new NodeId(1)];
        RecordingStateMachine first = node.Machine;
        IActorRef child = node.Child(path);
        for (int i = 0; i < 12; i++)
        {
            child.Tell(Kill.Instance);
        }

        node.Until(_ => node.Machine != first);
        cluster.Leader().Write("after");
        cluster.Converged();
        Assert.Equal(StreamHealth.Healthy, node.Status().Health);
    }

    [Fact]
    public void Supervisor_of_all_streams_that_throws_must_keep_them()
    {
        using VirtualCluster cluster = new(members: 1);
        VirtualNode node = cluster.Nodes.Single();
        node.Write("one");
        RecordingStateMachine first = node.Machine;

        // No stream: what the supervisor does with it throws.
        TaskCompletionSource started = new();
        node.System.ActorSelection("/user/raft").Tell(new AddStream(null!, started), ActorRefs.NoSender);

        Assert.Throws<RaftActorsException>(() => cluster.Wait(started.Task));
        node.Write("two");
        Assert.Same(first, node.Machine);
        node.StopStream();
        Assert.Empty(node.Streams.Streams);
    }

    [Fact]
    public async Task Supervisor_of_all_streams_that_was_killed_must_leave_nobody_waiting()
    {
        await using TestNode node = await StartAsync();
        await node.Write("one");
        node.Machine.Gate.Reset();
        Task<ProposalAnswer> open = node.Propose("two", Patient);
        await node.Until(s => s.CommitIndex > s.AppliedIndex);
        RaftStreams streams = RaftStreams.Get(node.System);

        streams.Supervisor.Tell(Kill.Instance);
        Task stop = streams.StopStreamAsync(node.Stream.Id);

        node.Machine.Gate.Set();
        Assert.True(await open.WaitAsync(Patience) is OutcomeUnknown or ProposalCommitted);
        await Task.WhenAny(stop).WaitAsync(Patience);
        await Assert.ThrowsAnyAsync<RaftActorsException>(() => streams.StopStreamAsync(node.Stream.Id).WaitAsync(Patience));
        await Assert.ThrowsAnyAsync<RaftActorsException>(() => TestNode.StartAsync(node.System, TestConfig.NewStream(), Self, node.Stream.Definition.Members).WaitAsync(Patience));
        Assert.IsType<ProposalRefused>(await node.Propose("three", Patient).WaitAsync(Patience));
    }

    [Fact]
    public void Stream_that_was_killed_must_be_startable_again()
    {
        using VirtualCluster cluster = new(members: 1);
        VirtualNode node = cluster.Nodes.Single();
        node.Write("one");
        node.Stream.Ref.Tell(Kill.Instance);
        node.Until(s => s.Health == StreamHealth.Stopped);

        node.StartStream();
        node.Write("two");
        Assert.Equal(["one", "two"], node.Machine.Applied);
    }

    [Fact]
    public void Requests_to_a_stream_that_was_killed_must_be_answered()
    {
        using VirtualCluster cluster = new(members: 1);
        VirtualNode node = cluster.Nodes.Single();
        node.Write("one");
        Task<ProposalAnswer>[] open = [.. Enumerable.Range(0, 100).Select(i => node.BeginPropose($"{i}", Patient))];

        node.Stream.Ref.Tell(Kill.Instance);
        Task<ProposalAnswer>[] late = [.. Enumerable.Range(0, 100).Select(i => node.BeginPropose($"late {i}", Patient))];

        cluster.WaitAll(open.Concat(late));
    }

    /// <summary>The stream fails, and says so to anyone who proposes.</summary>
    private static StreamStatus MustFail(VirtualNode node, RefusalCode code)
    {
        StreamStatus status = node.Until(s => s.Health == StreamHealth.Failed);
        Assert.Equal(code, Assert.IsType<ProposalRefused>(node.Propose("x")).Code);
        return status;
    }

    private static Task<TestNode> StartAsync() => TestNode.StartAsync(
        TestConfig.NewStream(),
        Self,
        [new Member(Self, MemberKind.Voter, "localhost:1")],
        ConfigurationFactory.ParseString("akka.loglevel = OFF"));
}
