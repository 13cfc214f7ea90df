using System.Collections.Immutable;
using System.Text;
using Akka.Configuration;
using RaftActors.Internal.Members;
using RaftActors.Internal.Network.Frames;
using RaftActors.Remoting;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Api.Sessions;

/// <summary>Client sessions through the public API. The tests of concurrent callers and of a blocked thread run in real time.</summary>
[Trait("Tier", "Quick")]
public sealed class ClientSessionSpec
{
    [Fact]
    public void Repeated_commands_must_get_the_first_result_through_every_member()
    {
        using VirtualCluster cluster = new();
        VirtualNode follower = cluster.Follower();
        SessionGrant session = OpenByHand(follower);
        ProposalCommitted first = Assert.IsType<ProposalCommitted>(Propose(follower, session, 2, "b"));
        foreach (VirtualNode node in cluster.Nodes)
        {
            ProposalCommitted again = Assert.IsType<ProposalCommitted>(Propose(node, session, 2, "something else"));
            Assert.Equal((first.Index, first.Term, "applied 1: b"), (again.Index, again.Term, Encoding.UTF8.GetString(again.Result.Span)));
        }

        Assert.Equal("applied 2: a", Result(Propose(follower, session, 1, "a")));
        cluster.Converged();
        Assert.All(cluster.Nodes, n => Assert.Equal(["b", "a"], n.Machine.Applied));
    }

    [Fact]
    public void Leader_that_is_lost_in_the_middle_must_not_make_anything_happen_twice_or_not_at_all()
    {
        using VirtualCluster cluster = new();
        VirtualNode client = cluster.Follower();
        RaftSession session = cluster.Wait(client.Stream.OpenSessionAsync(new SessionOptions { MaxPipelined = 20 }));
        List<Task<ProposalAnswer>> answers = [];
        for (int i = 0; i < 400; i++)
        {
            answers.Add(session.ProposeAsync(Encoding.UTF8.GetBytes($"w{i}"), TimeSpan.FromSeconds(60)));
            if (i % 200 == 50)
            {
                cluster.Wait(answers[i - 40]);
                VirtualNode leader = cluster.Leader();
                Assert.Contains(answers, answer => !answer.IsCompleted);
                cluster.Isolate(leader.Id);

                // The client's own member may be the one that is lost: it gets no answer before the network is whole again.
                cluster.Leader(other: leader);
                cluster.Heal();
            }
        }

        Assert.All(cluster.WaitAll(answers), a => Assert.IsType<ProposalCommitted>(a));
        cluster.Converged();
        Assert.All(cluster.Nodes, n => Assert.Equal(Enumerable.Range(0, 400).Select(i => $"w{i}").Order(), n.Machine.Applied.Order()));
    }

    [Fact]
    public void Lost_answers_must_be_asked_for_again()
    {
        using VirtualCluster cluster = new();
        VirtualNode follower = cluster.Follower();
        RaftSession session = cluster.Wait(follower.Stream.OpenSessionAsync());
        int dropped = 0;
        cluster.Filter((_, _, frame) =>
            !(PeerFrameHeader.TryReadRoute(frame.Bytes.Span, out PeerFrameHeader header, out _)
                && header.Type == PeerFrameType.ForwardReply && ++dropped <= 2));
        Assert.Equal("applied 1: once", Result(cluster.Wait(session.ProposeAsync("once"u8.ToArray(), TimeSpan.FromSeconds(30)))));
        Assert.True(dropped > 2);
        cluster.Converged();
        Assert.All(cluster.Nodes, n => Assert.Equal(["once"], n.Machine.Applied));
    }

    [Fact]
    public void Sessions_must_survive_a_snapshot_and_a_restart()
    {
        using VirtualCluster cluster = new("snapshot-reserved-entries = 0", members: 1);
        VirtualNode node = cluster.Leader();
        SessionGrant session = OpenByHand(node);
        Propose(node, session, 1, "a");
        Assert.IsType<SnapshotCompleted>(cluster.Wait(node.Stream.TakeSnapshotAsync()));
        Propose(node, session, 2, "b");

        VirtualNode again = cluster.Restart(node.Id);
        again.Until(s => s.IsReady);
        Assert.Contains("load", again.Machine.Calls);
        Assert.Equal("applied 1: a", Result(Propose(again, session, 1, "a")));
        Assert.Equal("applied 2: b", Result(Propose(again, session, 2, "b")));
        Assert.Equal("applied 3: c", Result(Propose(again, session, 3, "c")));
        Assert.Equal(["a", "b", "c"], again.Machine.Applied);
    }

    [Fact]
    public void Serials_below_the_window_and_closed_sessions_must_be_refused_and_not_applied()
    {
        using VirtualCluster cluster = new("max-session-results = 2, max-session-result-bytes = 20", members: 1);
        VirtualNode node = cluster.Leader();
        SessionGrant session = OpenByHand(node);
        Assert.Equal(2, session.MaxResults);
        Assert.Equal(1, node.Status().Sessions);
        foreach (ulong serial in new ulong[] { 1, 2, 3 })
        {
            Propose(node, session, serial, $"w{serial}");
        }

        Assert.Equal(RefusalCode.SessionSerialTooOld, Refusal(Propose(node, session, 1, "w1")));
        Assert.Equal("applied 2: w2", Result(Propose(node, session, 2, "w2")));
        for (int i = 0; i < 4; i++)
        {
            cluster.Advance(ResultCache.Retention / 3);
            Assert.IsType<ProposalCommitted>(node.Ask<ProposalAnswer>(new KeepSessionAlive(session.SessionId)));
        }

        Assert.Equal(RefusalCode.SessionResultForgotten, Refusal(Propose(node, session, 2, "w2")));
        Assert.Equal("applied 3: w3", Result(Propose(node, session, 3, "w3")));
        Assert.IsType<ProposalCommitted>(node.Ask<ProposalAnswer>(new KeepSessionAlive(session.SessionId)));
        Assert.IsType<ProposalCommitted>(node.Ask<ProposalAnswer>(new CloseSession(session.SessionId)));
        Assert.Equal(RefusalCode.SessionExpired, Refusal(node.Ask<ProposalAnswer>(new CloseSession(session.SessionId))));
        Assert.Equal(RefusalCode.SessionExpired, Refusal(node.Ask<ProposalAnswer>(new KeepSessionAlive(session.SessionId))));
        Assert.Equal(RefusalCode.SessionExpired, Refusal(Propose(node, session, 4, "w4")));
        Assert.Equal(["w1", "w2", "w3"], node.Machine.Applied);
        Assert.Equal(0, node.Status().Sessions);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Expired_session_that_is_not_disposed_must_release_its_actor(bool isUsed)
    {
        using VirtualCluster cluster = new("max-sessions = 1", members: 1);
        VirtualNode node = cluster.Leader();
        RaftSession evicted = cluster.Wait(node.Stream.OpenSessionAsync());
        Assert.NotNull(node.Child("session-1"));
        cluster.Wait(node.Stream.OpenSessionAsync());
        if (isUsed)
        {
            Assert.Equal(RefusalCode.SessionExpired, Refusal(cluster.Wait(evicted.ProposeAsync("a"u8.ToArray()))));
        }

        cluster.Until(() => evicted.IsOver);
        Assert.Equal(RefusalCode.SessionExpired, Refusal(cluster.Wait(evicted.ProposeAsync("b"u8.ToArray()))));
        cluster.Advance(TimeSpan.FromSeconds(1));
        Assert.Throws<InvalidOperationException>(() => node.Child("session-1"));
        Assert.Equal(RefusalCode.SessionExpired, Refusal(cluster.Wait(evicted.ProposeAsync("c"u8.ToArray()))));
        cluster.Wait(evicted.CloseAsync());
        Assert.Equal(0, node.Status().Queues.OpenRequests);
    }

    [Fact]
    public void Impossible_requests_must_be_refused_before_they_cost_anything()
    {
        using VirtualCluster cluster = new(members: 1);
        VirtualNode node = cluster.Leader();
        Assert.Equal(RefusalCode.Invalid, Refusal(node.Propose("x", new ProposeOptions { Session = new SessionSerial(1, 0) })));
        Assert.Equal(RefusalCode.Invalid, Refusal(node.Propose("x", new ProposeOptions { Session = new SessionSerial(0, 1) })));
        Assert.Equal(RefusalCode.Invalid, Refusal(node.Ask<ProposalAnswer>(new OpenSession(TimeSpan.Zero))));
        Assert.Equal(RefusalCode.Invalid, Refusal(node.Ask<ProposalAnswer>(new OpenSession(TimeSpan.FromDays(31)))));
        Assert.Equal(RefusalCode.Invalid, Refusal(node.Ask<ProposalAnswer>(new CloseSession(0))));
        Assert.Throws<ArgumentOutOfRangeException>(
            () => cluster.Wait(node.Stream.OpenSessionAsync(new SessionOptions { MaxPipelined = 0 })));
        Assert.Throws<ArgumentOutOfRangeException>(
            () => cluster.Wait(node.Stream.OpenSessionAsync(new SessionOptions { Timeout = TimeSpan.Zero })));
        RaftSession session = cluster.Wait(node.Stream.OpenSessionAsync());
        Assert.Equal(RefusalCode.Invalid, Refusal(cluster.Wait(session.ProposeAsync(default, TimeSpan.Zero))));
        Assert.Equal(RefusalCode.EntryTooLarge, Refusal(cluster.Wait(session.ProposeAsync(new byte[8 << 20]))));
        SessionNotOpenedException gone = Assert.Throws<SessionNotOpenedException>(
            () => cluster.Wait(node.Stream.ResumeSessionAsync(session.Grant with { SessionId = 99 }, 1)));
        Assert.Equal(RefusalCode.SessionExpired, Refusal(gone.LastAnswer!));
    }

    [Fact]
    public async Task One_session_may_serve_many_threads_and_more_commands_than_it_remembers()
    {
        await using TestNode node = await StartSingle("max-session-results = 8");
        await using RaftSession session = await node.Stream.OpenSessionAsync();
        ProposalAnswer[] answers = await Task.WhenAll(Enumerable.Range(0, 500).Select(i => Task.Run(() => session.ProposeAsync(Encoding.UTF8.GetBytes($"w{i}"), TimeSpan.FromSeconds(30)))));
        Assert.Equal(500, answers.Select(Result).Distinct().Count());
        Assert.Equal(500, node.Machine.Applied.Distinct().Count());
        Assert.Equal(500, node.Machine.Applied.Count);
    }

    [Fact]
    public void Cancelled_commands_must_say_whether_they_may_have_been_applied()
    {
        using VirtualCluster cluster = new(members: 1);
        VirtualNode node = cluster.Leader();
        RaftSession session = cluster.Wait(node.Stream.OpenSessionAsync(new SessionOptions { MaxPipelined = 1 }));
        node.BlockStateMachine();
        using CancellationTokenSource cancel = new();
        Task<ProposalAnswer> first = session.ProposeAsync("first"u8.ToArray(), cancellationToken: cancel.Token);
        Task<ProposalAnswer> second = session.ProposeAsync("second"u8.ToArray(), cancellationToken: cancel.Token);
        node.Until(s => s.CommitIndex > s.AppliedIndex);
        cancel.Cancel();
        Assert.False(Assert.Throws<ProposalCanceledException>(() => VirtualCluster.Join(first)).IsCertainlyNotProposed);
        Assert.True(Assert.Throws<ProposalCanceledException>(() => VirtualCluster.Join(second)).IsCertainlyNotProposed);
        Task<ProposalAnswer> late = session.ProposeAsync(default, cancellationToken: cancel.Token);
        Assert.True(Assert.Throws<ProposalCanceledException>(() => VirtualCluster.Join(late)).IsCertainlyNotProposed);
        Assert.True(first.IsCanceled && second.IsCanceled);
        node.UnblockStateMachine();
        Assert.Equal("applied 2: third", Result(cluster.Wait(session.ProposeAsync("third"u8.ToArray(), TimeSpan.FromSeconds(30)))));
        Assert.Equal(["first", "third"], node.Machine.Applied);
    }

    [Fact]
    public async Task Stop_of_the_stream_must_answer_everybody()
    {
        await using TestNode node = await StartSingle("stop-timeout = 300ms");
        RaftSession session = await node.Stream.OpenSessionAsync(new SessionOptions { MaxPipelined = 1 });
        node.Machine.Gate.Reset();
        Task<ProposalAnswer> first = session.ProposeAsync("first"u8.ToArray(), TimeSpan.FromMinutes(10));
        Task<ProposalAnswer> second = session.ProposeAsync("second"u8.ToArray(), TimeSpan.FromMinutes(10));
        await node.Until(s => s.CommitIndex > s.AppliedIndex);
        Task stop = RaftStreams.Get(node.System).StopStreamAsync(node.Stream.Id);
        Assert.IsType<OutcomeUnknown>(await first);
        Assert.Equal(RefusalCode.Stopping, Assert.IsType<ProposalRefused>(await second).Code);

        // The answers have not waited for the state machine.
        Assert.Empty(node.Machine.Applied);
        node.Machine.Gate.Set();
        await stop;
        Assert.IsType<ProposalRefused>(await session.ProposeAsync("late"u8.ToArray()));
        await session.CloseAsync();
        await Assert.ThrowsAsync<SessionNotOpenedException>(() => node.Stream.OpenSessionAsync());
    }

    [Fact]
    public void Failed_state_machine_must_not_make_a_command_certain_that_is_not()
    {
        using VirtualCluster cluster = new(members: 1);
        VirtualNode node = cluster.Leader();
        RaftSession session = cluster.Wait(node.Stream.OpenSessionAsync());
        node.Machine.FailOn = "boom";
        Assert.IsType<OutcomeUnknown>(cluster.Wait(session.ProposeAsync("boom"u8.ToArray(), TimeSpan.FromSeconds(1))));
    }

    private static (StreamId Stream, ImmutableArray<Member> Members) Single() => (TestConfig.NewStream(), [new Member(new NodeId(1), MemberKind.Voter, "127.0.0.1:1")]);

    private static async Task<TestNode> StartSingle(string settings = "")
    {
        (StreamId stream, ImmutableArray<Member> members) = Single();
        TestNode node = await TestNode.StartAsync(stream, members[0].Id, members, Config.Empty, ConfigurationFactory.ParseString(settings));
        await node.Until(s => s.IsReady);
        return node;
    }

    private static SessionGrant OpenByHand(VirtualNode node) => SessionGrant.Of(node.Ask<ProposalAnswer>(new OpenSession()))!;

    private static ProposalAnswer Propose(VirtualNode node, SessionGrant session, ulong serial, string text) =>
        node.Propose(text, new ProposeOptions { Session = new SessionSerial(session.SessionId, serial) });

    private static string Result(ProposalAnswer answer) => Encoding.UTF8.GetString(Assert.IsType<ProposalCommitted>(answer).Result.Span);

    private static RefusalCode Refusal(ProposalAnswer answer) => Assert.IsType<ProposalRefused>(answer).Code;
}
