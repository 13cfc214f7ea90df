using System.Collections.Concurrent;
using System.Text;
using Akka.Actor;
using RaftActors.Internal.Client.Requests;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Members.Node.Writes;

/// <summary>Taking a proposal back: certain while it waits in a queue, too late when a log may have it.</summary>
[Trait("Tier", "Quick")]
public sealed class CancellationSpec
{
    private static readonly ProposeOptions Patient = new() { Timeout = TimeSpan.FromMinutes(1) };

    [Fact]
    public void Proposal_that_waits_for_a_leader_must_be_taken_back_for_certain()
    {
        using VirtualCluster cluster = new(Slow);
        VirtualNode node = cluster.Leader();
        cluster.Isolate(node.Id);
        node.Until(s => s.Leader.IsNone);
        using CancellationTokenSource source = new();
        Task<ProposalAnswer> proposal = node.Stream.ProposeAsync("never"u8.ToArray(), Patient, source.Token);
        node.Until(s => s.Queues.WaitingForLeader == 1);

        source.Cancel();

        ProposalCanceledException e = Assert.Throws<ProposalCanceledException>(() => VirtualCluster.Join(proposal));
        Assert.True(e.IsCertainlyNotProposed);
        Assert.True(proposal.IsCanceled);
        Assert.Equal(source.Token, e.CancellationToken);
        node.Until(s => s.Queues is { WaitingForLeader: 0, OpenRequests: 0 });
        cluster.Heal();
        cluster.Leader().Write("later");
        cluster.Converged();
        Assert.All(cluster.Nodes, n => Assert.Equal(["later"], n.Machine.Applied));
    }

    [Fact]
    public void Proposal_in_the_log_must_take_its_course()
    {
        using VirtualCluster cluster = new(members: 1);
        VirtualNode node = cluster.Nodes.Single();
        node.Write("one");
        node.BlockStateMachine();
        using CancellationTokenSource source = new();
        Task<ProposalAnswer> proposal = node.Stream.ProposeAsync("two"u8.ToArray(), Patient, source.Token);
        node.Until(s => s.CommitIndex > s.AppliedIndex);

        source.Cancel();

        Assert.False(Assert.Throws<ProposalCanceledException>(() => VirtualCluster.Join(proposal)).IsCertainlyNotProposed);
        node.UnblockStateMachine();
        node.Until(s => s is { Queues.OpenRequests: 0 } && s.AppliedIndex == s.CommitIndex);
        Assert.Equal(["one", "two"], node.Machine.Applied);
    }

    [Fact]
    public void Proposal_with_a_token_that_has_fired_must_not_go_anywhere()
    {
        using VirtualCluster cluster = new(members: 1);
        VirtualNode node = cluster.Nodes.Single();
        Task<ProposalAnswer> proposal = node.Stream.ProposeAsync("never"u8.ToArray(), null, new CancellationToken(canceled: true));
        Assert.True(Assert.Throws<ProposalCanceledException>(() => VirtualCluster.Join(proposal)).IsCertainlyNotProposed);
        Assert.True(proposal.IsCanceled);
        node.Write("one");
        Assert.Equal(["one"], node.Machine.Applied);
    }

    [Fact]
    public async Task Proposal_that_was_taken_must_not_be_cancelled_until_it_is_certain_that_no_log_has_it()
    {
        LocalProposal proposal = new(default, ProposeOptions.Default);
        Assert.True(proposal.State.TryAppend());
        Assert.False(proposal.Cancel());
        Assert.False(proposal.Task.IsCompleted);

        proposal.State.OnRefused();
        Assert.True(proposal.AnswerIfWithdrawn());

        Assert.False(proposal.State.TryAppend());
        Assert.Equal(RefusalCode.Cancelled, Assert.IsType<ProposalRefused>(await proposal.Task).Code);
    }

    [Fact]
    public async Task Cancelling_at_any_moment_must_be_certain_or_harmless()
    {
        int seed = TestSeed.Fresh();
        Random random = new(seed);
        await using TestCluster cluster = await TestCluster.StartInMemoryAsync();
        TestNode leader = await cluster.Leader();
        TestNode follower = await cluster.Follower();
        ConcurrentDictionary<string, bool?> outcomes = new();
        List<Task> all = [];
        for (int i = 0; i < 500; i++)
        {
            string text = $"p{i}";
            CancellationTokenSource source = new();
            Task<ProposalAnswer> proposal = (i % 3 == 0 ? follower : leader).Stream.ProposeAsync(Encoding.UTF8.GetBytes(text), Patient, source.Token);
            Thread.SpinWait(random.Next(3) switch { 0 => 0, 1 => random.Next(2_000), _ => random.Next(20_000) });
            await source.CancelAsync();
            all.Add(Judge(text, proposal, source));
        }

        async Task Judge(string text, Task<ProposalAnswer> proposal, CancellationTokenSource source)
        {
            try
            {
                outcomes[text] = await proposal is ProposalCommitted ? true : null;
            }
            catch (ProposalCanceledException e)
            {
                outcomes[text] = e.IsCertainlyNotProposed ? false : null;
            }

            source.Dispose();
        }

        await Task.WhenAll(all).WaitAsync(TimeSpan.FromSeconds(30));
        await leader.Write("end");
        await cluster.Converged();
        await leader.Until(s => s.Queues is { OpenRequests: 0, Waiters: 0, WaitingForLeader: 0 });
        await follower.Until(s => s.Queues is { OpenRequests: 0, Forwarded: 0, WaitingForLeader: 0 });
        foreach (TestNode node in cluster.Nodes)
        {
            Dictionary<string, int> applied = node.Machine.Applied.GroupBy(t => t).ToDictionary(g => g.Key, g => g.Count());
            foreach ((string text, bool? outcome) in outcomes)
            {
                int times = applied.GetValueOrDefault(text);
                Assert.True(outcome switch { true => times == 1, false => times == 0, null => times <= 1 }, $"{text} is applied {times} times, outcome {outcome}, seed {seed}");
            }
        }

        Assert.Contains(outcomes.Values, o => o == false);
    }

    [Fact]
    public void Actors_must_be_able_to_take_back_what_waits_and_only_their_own()
    {
        using VirtualCluster cluster = new(Slow);
        VirtualNode node = cluster.Leader();
        node.Write("one");
        cluster.Isolate(node.Id);
        node.Until(s => s.Leader.IsNone);
        ConcurrentQueue<object> heard = new();
        ConcurrentQueue<object> other = new();
        IActorRef client = node.System.ActorOf(Props.Create(() => new Client(node.Stream.Ref, heard)));
        IActorRef stranger = node.System.ActorOf(Props.Create(() => new Client(node.Stream.Ref, other)));
        client.Tell(new Propose("mine"u8.ToArray(), Timeout: TimeSpan.FromMinutes(1)) { CancellationId = 7 });
        client.Tell(new Propose("kept"u8.ToArray(), Timeout: TimeSpan.FromMinutes(1)) { CancellationId = 8 });
        node.Until(s => s.Queues.WaitingForLeader == 2);

        stranger.Tell(new CancelProposal(7));
        stranger.Tell(new CancelProposal(8));
        client.Tell(new CancelProposal(7));
        client.Tell(new CancelProposal(99));

        node.Until(s => s.Queues is { WaitingForLeader: 1, OpenRequests: 1 });
        Assert.Equal(RefusalCode.Cancelled, Assert.IsType<ProposalRefused>(Assert.Single(heard)).Code);
        Assert.Empty(other);
        cluster.Heal();
        node.Until(_ => heard.Count == 2);
        Assert.IsType<ProposalCommitted>(heard.Last());

        // The number is free again.
        client.Tell(new Propose("again"u8.ToArray()) { CancellationId = 8 });
        node.Until(_ => heard.Count == 3);
        client.Tell(new CancelProposal(8));
        node.Write("last");
        cluster.Converged();
        Assert.Equal(["one", "kept", "again", "last"], node.Machine.Applied);
        Assert.Equal(3, heard.Count);
    }

    // Two longest election timeouts must be enough for a look at what waits.
    private const string Slow = "client-timeout = 60s";

    private sealed class Client(IActorRef stream, ConcurrentQueue<object> heard) : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            if (message is Propose or CancelProposal)
            {
                stream.Tell(message);
            }
            else
            {
                heard.Enqueue(message);
            }
        }
    }
}
