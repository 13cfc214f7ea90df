using Akka.Event;
using RaftActors.Internal.Network.Frames;
using RaftActors.Remoting;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Api.Answers;

/// <summary>What clients are told when leaders, peers or frames get lost.</summary>
[Trait("Tier", "Quick")]
public sealed class LeaderLossSpec
{
    [Fact]
    public void Isolated_leader_must_answer_its_clients_and_another_must_take_over()
    {
        using VirtualCluster cluster = new();
        VirtualNode old = cluster.Leader();
        old.Write("before");
        cluster.Isolate(old.Id);

        // Longer than it takes to notice: the answer must come from the loss of leadership, not from the timeout.
        ProposalAnswer answer = old.Propose("lost?", new ProposeOptions { Timeout = TimeSpan.FromMinutes(1) });
        Assert.IsType<OutcomeUnknown>(answer);

        VirtualNode other = cluster.Nodes.First(n => n != old);
        other.Until(s => s.IsReady && !s.Leader.IsNone && s.Leader != old.Id);
        other.Write("after");
        cluster.Heal();
        cluster.Converged();
        Assert.Contains("after", old.Machine.Applied);
    }

    [Fact]
    public void Isolated_member_must_not_serve_linearizable_reads()
    {
        using VirtualCluster cluster = new("client-timeout = 1500ms");
        VirtualNode old = cluster.Leader();
        old.Write("one");
        cluster.Isolate(old.Id);

        ReadFailed failed = Assert.IsType<ReadFailed>(cluster.Wait(old.Stream.ReadBarrierAsync()));
        Assert.True(failed.CanRetry);
        Assert.Equal("1", old.Read("count", ReadConsistency.Stale));
    }

    [Fact]
    public void Proposal_without_a_leader_must_wait_for_one_and_then_be_refused_with_certainty()
    {
        using VirtualCluster cluster = new();
        VirtualNode follower = cluster.Follower();
        cluster.Filter((_, _, _) => false);
        follower.Until(s => s.Leader.IsNone);

        NotLeader answer = Assert.IsType<NotLeader>(
            follower.Propose("nobody", new ProposeOptions { Timeout = TimeSpan.FromMilliseconds(300) }));
        Assert.Equal(NodeId.None, answer.Leader);

        Task<ProposalAnswer> waiting = follower.BeginPropose("somebody", new ProposeOptions { Timeout = TimeSpan.FromSeconds(20) });
        cluster.Heal();
        Assert.IsType<ProposalCommitted>(cluster.Wait(waiting));
        cluster.Converged();
        Assert.All(cluster.Nodes, n => Assert.Equal(["somebody"], n.Machine.Applied));
    }

    [Fact]
    public void Lost_forward_must_end_in_an_unknown_outcome_and_never_in_a_second_entry()
    {
        using VirtualCluster cluster = new();
        VirtualNode follower = cluster.Follower();
        cluster.Filter((_, _, frame) => TypeOf(frame) != PeerFrameType.ForwardReply);

        Assert.IsType<OutcomeUnknown>(follower.Propose("once", new ProposeOptions { Timeout = TimeSpan.FromMilliseconds(700) }));

        cluster.Heal();
        cluster.Converged();
        Assert.All(cluster.Nodes, n => Assert.Equal(["once"], n.Machine.Applied));
    }

    [Fact]
    public void Repeated_frames_must_not_repeat_proposals()
    {
        using VirtualCluster cluster = new();
        VirtualNode follower = cluster.Follower();
        VirtualNode leader = cluster.Leader();
        cluster.Filter((from, to, frame) =>
        {
            if (TypeOf(frame) == PeerFrameType.ForwardPropose)
            {
                cluster[to].Receive(from, frame);
            }

            return true;
        });

        follower.Write("once");
        leader.Write("fence");
        Assert.Equal(["once", "fence"], leader.Machine.Applied);
    }

    [Fact]
    public void Loss_of_many_frames_must_only_cost_time()
    {
        using VirtualCluster cluster = new("client-timeout = 700ms");
        cluster.Leader();
        cluster.Local.SetNetwork(cluster.Local.Network.Options with { Loss = 0.1 });

        List<string> committed = [];
        VirtualNode[] nodes = [.. cluster.Nodes];
        for (int i = 0; i < 40; i++)
        {
            if (nodes[i % 3].Propose($"{i}") is ProposalCommitted)
            {
                committed.Add($"{i}");
            }
        }

        cluster.Heal();
        cluster.Converged();
        string[] applied = [.. nodes[0].Machine.Applied];
        Assert.True(committed.Count > 0, $"{cluster.Local}");
        Assert.Equal(applied.Length, applied.Distinct().Count());
        Assert.All(committed, c => Assert.True(applied.Contains(c), $"{cluster.Local}: {c} is lost"));
        Assert.All(nodes, n => Assert.Equal(applied, n.Machine.Applied));
    }

    [Fact]
    public void Leader_that_cannot_commit_must_answer_overloaded_at_its_bound()
    {
        using VirtualCluster cluster = new("max-uncommitted-entries = 5, max-batch-entries = 1");
        VirtualNode leader = cluster.Leader();
        cluster.Isolate(leader.Id);

        ProposalAnswer[] answers = cluster.WaitAll(
            Enumerable.Range(0, 20).Select(i => leader.BeginPropose($"{i}", new ProposeOptions { Timeout = TimeSpan.FromMinutes(1) })));

        // What was taken in ends as unknown when leadership is lost; what was not says so with certainty.
        Assert.Equal(5, answers.Count(a => a is OutcomeUnknown));
        Assert.Equal(15, answers.Count(a => a is Overloaded));
        cluster.Heal();
        cluster.Converged();
        string[] overloaded = [.. answers.Select((a, i) => (a, i)).Where(x => x.a is Overloaded).Select(x => $"{x.i}")];
        Assert.All(cluster.Nodes, n => Assert.Empty(n.Machine.Applied.Intersect(overloaded)));
    }

    [Fact]
    public void Proposals_that_wait_for_a_leader_must_be_bounded()
    {
        using VirtualCluster cluster = new("max-waiting-for-leader = 5");
        VirtualNode follower = cluster.Follower();
        cluster.Filter((_, _, _) => false);
        follower.Until(s => s.Leader.IsNone);

        ProposeOptions options = new() { Timeout = TimeSpan.FromSeconds(20) };
        Task<ProposalAnswer>[] open = [.. Enumerable.Range(0, 20).Select(i => follower.BeginPropose($"{i}", options))];

        // They come to the node in this order, and what is refused is so at once.
        Assert.All(cluster.WaitAll(open[5..]), a => Assert.IsType<NotLeader>(a));
        Assert.Equal(5, follower.Status().Queues.WaitingForLeader);
        cluster.Heal();
        Assert.All(cluster.WaitAll(open[..5]), a => Assert.IsType<ProposalCommitted>(a));
    }

    [Fact]
    public void Stopped_leader_must_answer_what_is_open_and_hand_over()
    {
        using VirtualCluster cluster = new();
        VirtualNode leader = cluster.Leader();
        Task<ProposalAnswer>[] open = [.. Enumerable.Range(0, 300).Select(i => leader.BeginPropose($"{i}"))];

        leader.StopStream();

        ProposalAnswer[] answers = cluster.WaitAll(open);
        Assert.All(answers, a => Assert.True(a is ProposalCommitted or ProposalRefused { Code: RefusalCode.Stopping }, $"{a}"));
        VirtualNode other = cluster.Nodes.First(n => n != leader);
        other.Until(s => s.IsReady && s.Leader != leader.Id);
        other.Write("next");
    }

    [Fact]
    public void State_machine_that_fails_at_the_leader_must_let_another_lead()
    {
        using VirtualCluster cluster = new(system: "akka.loglevel = INFO");
        VirtualNode leader = cluster.Leader();
        leader.Machine.FailOn = "bomb";
        IEnumerable<string> log = leader.Subscribe<Info>().Select(line => $"{line.Message}");

        Assert.IsType<OutcomeUnknown>(leader.Propose("bomb"));

        VirtualNode other = cluster.Nodes.First(n => n != leader);
        other.Until(s => s.IsReady && s.Leader != leader.Id);
        other.Write("on it goes");
        leader.Until(s => s.Health == StreamHealth.Failed);
        Assert.DoesNotContain("on it goes", leader.Machine.Applied);
        string told = log.First(line => line.Contains("its state machine has failed", StringComparison.Ordinal));
        Assert.Contains("Follower in term", told, StringComparison.Ordinal);
    }

    private static PeerFrameType TypeOf(PeerFrame frame)
    {
        Assert.True(PeerFrameHeader.TryReadRoute(frame.Bytes.Span, out PeerFrameHeader header, out _));
        return header.Type;
    }
}
